import { each } from '../../../query/facade.js';
import { equalPlain, type Steps } from '../../../core/facade.js';
import type { Output } from '../resources/output.js';
import type { Scheduler } from '../resources/scheduler.js';
import type { HeldRow, RowsVersion } from './row-set.js';

/** By the client's name of the table. */
type RowsByTable = Map<string, HeldRow[]>;

/** What turns the rows that a client has into others. */
export interface RowChanges {
  readonly put: RowsByTable;
  readonly deleted: RowsByTable;
}

/** Compares the union of some sets with the union of others. A set that is among both costs only what has changed. */
export function* rowChanges(
  scheduler: Scheduler,
  old: readonly RowsVersion[],
  now: readonly RowsVersion[],
): Steps<RowChanges> {
  const changes: RowChanges = { put: new Map(), deleted: new Map() };
  // Only those that differ: most rows of a client that resumes have not changed.
  const found = new Set<string>();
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
  return changes;
}

function candidatesOf(old: readonly RowsVersion[], now: readonly RowsVersion[]): Iterable<string>[] {
  const dropped = new Map(old.map((version) => [version.rows, version]));
  const candidates = [...new Set(now)].flatMap((version) => {
    const earlier = dropped.get(version.rows);
    dropped.delete(version.rows);
    return earlier === version ? [] : [earlier?.idsChangedUntil(version) ?? version.ids()];
  });
  return [...candidates, ...Array.from(dropped.values(), (version) => version.ids())];
}

/** Looks in each set, so that a connection needs no copy of the rows that it shares with others. */
function find(versions: readonly RowsVersion[], id: string): HeldRow | undefined {
  for (const version of versions) {
    const held = version.get(id);
    if (held !== undefined) return held;
  }
  return undefined;
}

function isSame(a: HeldRow | undefined, b: HeldRow): boolean {
  return a?.hash === b.hash && (a.row === b.row || equalPlain(a.encoder.visibleOf(a.row), b.encoder.visibleOf(b.row)));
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
