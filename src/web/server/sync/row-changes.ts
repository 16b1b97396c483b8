import { each } from '../../../query/facade.js';
import { equalPlain, type Steps } from '../../../core/facade.js';
import type { Row } from '../access/policy.js';
import type { Output } from '../resources/output.js';
import type { Scheduler } from '../resources/scheduler.js';
import type { TableEncoder } from './row-encoder.js';
import type { RowsVersion } from './row-set.js';
import type { TableVersion } from './table-rows.js';

/** A row that is encoded only when it is sent. */
interface HeldRow {
  readonly row: Row;
  readonly encoder: TableEncoder;
}

/** By the client's name of the table. */
type RowsByTable = Map<string, HeldRow[]>;

/** The writes that bring a client's rows up to date. */
export interface RowChanges {
  readonly put: RowsByTable;
  readonly deleted: RowsByTable;
}

/** Compares the union of `old` with the union of `now`. For a set that is in both, it visits only the changed rows. */
export function* rowChanges(
  scheduler: Scheduler,
  old: readonly RowsVersion[],
  now: readonly RowsVersion[],
): Steps<RowChanges> {
  const changes: RowChanges = { put: new Map(), deleted: new Map() };
  const tables = new Set([...now, ...old].flatMap((version) => version.tables.map(({ encoder }) => encoder.table)));
  for (const table of tables) yield* addChanges(scheduler, changes, versionsOf(table, old), versionsOf(table, now));
  return changes;
}

function versionsOf(table: string, sets: readonly RowsVersion[]): TableVersion[] {
  return sets.flatMap(({ tables }) => tables.filter(({ encoder }) => encoder.table === table));
}

function* addChanges(
  scheduler: Scheduler,
  changes: RowChanges,
  old: readonly TableVersion[],
  now: readonly TableVersion[],
): Steps<void> {
  // Has only the ids of changed rows, to save memory: most rows of a resuming client are unchanged.
  const found = new Set<unknown>();
  for (const ids of candidatesOf(old, now)) {
    yield* each(scheduler, ids, (id) => {
      const before = find(old, id);
      const after = find(now, id);
      if ((after === undefined ? before === undefined : isSame(before, after)) || found.has(id)) return;
      found.add(id);
      if (after === undefined) add(changes.deleted, before!);
      else add(changes.put, after);
    });
  }
}

function candidatesOf(old: readonly TableVersion[], now: readonly TableVersion[]): Iterable<unknown>[] {
  const dropped = new Map(old.map((version) => [version.rows, version]));
  const candidates = [...new Set(now)].flatMap((version) => {
    const earlier = dropped.get(version.rows);
    dropped.delete(version.rows);
    return earlier === version ? [] : [earlier?.idsChangedUntil(version) ?? version.ids()];
  });
  return [...candidates, ...Array.from(dropped.values(), (version) => version.ids())];
}

/** Looks up a row in each version in turn, so that a connection needs no merged copy of shared rows. */
function find(versions: readonly TableVersion[], id: unknown): HeldRow | undefined {
  for (const version of versions) {
    const row = version.get(id);
    if (row !== undefined) return { row, encoder: version.encoder };
  }
  return undefined;
}

function isSame(a: HeldRow | undefined, b: HeldRow): boolean {
  if (a === undefined) return false;
  if (a.row === b.row && a.encoder.form === b.encoder.form) return true;
  return equalPlain(a.encoder.visibleOf(a.row), b.encoder.visibleOf(b.row));
}

function add(rows: RowsByTable, held: HeldRow): void {
  const { table } = held.encoder;
  if (rows.get(table)?.push(held) === undefined) rows.set(table, [held]);
}

/** Writes the members `put` and `delete` of an update, each with a leading comma, unless it is empty. */
export function* writeRowChanges(scheduler: Scheduler, output: Output, { put, deleted }: RowChanges): Steps<void> {
  function* writeMember(name: string, tables: RowsByTable, jsonOf: (held: HeldRow) => string): Steps<void> {
    let start = `,"${name}":{`;
    for (const [table, rows] of tables) {
      output.write(`${start}${JSON.stringify(table)}:[`);
      yield* each(scheduler, rows.entries(), ([i, held]) => output.write((i === 0 ? '' : ',') + jsonOf(held)));
      start = '],';
    }
    if (tables.size > 0) output.write(']}');
  }
  yield* writeMember('put', put, ({ row, encoder }) => encoder.textOf(row));
  yield* writeMember('delete', deleted, ({ row, encoder }) => encoder.keyOf(row));
}

export function checksumOf(versions: readonly RowsVersion[]): number {
  return versions.reduce((sum, { checksum }) => (sum + checksum) | 0, 0);
}
