// A release that cannot read the stored rows of a projection ignores them. Its rebuild therefore does not start from
// the rows of the previous state, and its batch records neither their deletion nor their old values. A replay across
// such a batch gives wrong rows. So does a replay across batches whose rows this release cannot read.

import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { canReadTable, couldReadTable } from '../../codecs/evolution/incompatibilities.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import type { AnyBatch, AnyChange } from '../../log/batch.js';
import type { Discontinuity } from '../../log/history/archive.js';
import { projectionStatus } from '../../log/system-catalog/projection-versions.js';
import { isCounter } from '../../log/system-catalog/timers.js';
import type { ProjectionDefinition } from '../definition/projection.js';

interface TrackedTable {
  readonly projection: string;
  readonly table: string;
  /** The last schema that had the table. */
  stored?: StoreSchema;
  /** The last schema whose rows this release can read. */
  readable?: StoreSchema;
  /** The last schema whose rows the release after it could not read. */
  ignored?: StoreSchema;
  /** True if the writer of `stored` has ignored the rows of the `readable` schema before it. */
  ignoresReadable?: boolean;
  /** True if the newest schema has the table. */
  isStored: boolean;
  /** True from the start of a partial log until an ordinary batch has the table: the schema may just have changed. */
  isStartUnknown: boolean;
  /** A change of the schema whose rebuild has not been seen yet. Upgrades and other rebuilds can come first. */
  pending?: Discontinuity | undefined;
}

/** Finds the discontinuities in schemas and batches, which it must get in the order of their offsets. */
export class Discontinuities {
  readonly #tables: readonly Pick<TrackedTable, 'projection' | 'table'>[];
  #tracked: readonly TrackedTable[] | undefined;
  #found: Discontinuity[] = [];

  constructor(projections: readonly ProjectionDefinition[]) {
    this.#tables = projections.flatMap(({ name, tables }) =>
      Array.from(tables.keys(), (table) => ({ projection: name, table })),
    );
  }

  /** In ascending order. */
  get all(): readonly Discontinuity[] {
    return this.#found;
  }

  /** False if `addBatch` can be skipped until the next schema. */
  get needsBatches(): boolean {
    return this.#tracked?.some(awaitsRebuild) === true;
  }

  /** True if some order of these schemas has a discontinuity. */
  arePossible(schemas: readonly StoreSchema[], current: CurrentSchema): boolean {
    const mappings = schemas.map((schema) => SchemaMapping.of(schema, current));
    return this.#tables.some(({ table }) => {
      const having = mappings.filter((mapping) => hasTable(mapping, table));
      return having.some((earlier) => having.some((later) => compare(earlier, later, table) !== undefined));
    });
  }

  addSchema(written: StoreSchema, current: CurrentSchema, offset: number): void {
    this.#tracked ??= this.#tables.map((one) => ({ ...one, isStored: false, isStartUnknown: offset > 1 }));
    for (const tracked of this.#tracked) {
      const mapping = SchemaMapping.of(written, current);
      tracked.isStored = hasTable(mapping, tracked.table);
      if (tracked.isStored) this.#addTable(tracked, mapping, offset);
    }
  }

  #addTable(tracked: TrackedTable, later: SchemaMapping, offset: number): void {
    const { projection, table, stored, readable, ignored } = tracked;
    const mappingOf = (schema: StoreSchema) => SchemaMapping.of(schema, later.current);
    const couldRead = (schema: StoreSchema) => couldReadTable(mappingOf(schema), later, table);
    tracked.stored = later.written;
    if (canReadTable(later, table)) tracked.readable = later.written;
    if (stored === undefined) return;
    const change = compare(mappingOf(stored), later, table, ignored !== undefined && couldRead(ignored));
    if (change === undefined) return;
    if (!couldRead(stored)) tracked.ignored = stored;
    // A schema without a record does not say which fields had defaults.
    tracked.ignoresReadable = later.written.record !== undefined && readable !== undefined && !couldRead(readable);
    tracked.pending = { projection, table, offset, ...change };
    this.#found.push(tracked.pending);
  }

  /** The tables that a batch rebuilds without the rows that this release has read so far. Call before `addBatch`. */
  restartedBy({ sequences }: AnyBatch): readonly Discontinuity[] {
    if (sequences === undefined) return [];
    return (this.#tracked ?? []).flatMap(({ projection, pending, ignoresReadable }) =>
      ignoresReadable === true && projectionStatus(sequences, projection) === 'current' ? (pending ?? []) : [],
    );
  }

  addBatch({ offset, changes, sequences = {} }: AnyBatch): void {
    for (const tracked of this.#tracked ?? []) {
      if (!awaitsRebuild(tracked)) continue;
      const { projection, table, pending } = tracked;
      const isRebuild = projectionStatus(sequences, projection) === 'current';
      // If the earlier schema is unknown, suspect a rebuild that looks as if it had started from an empty table.
      if (isRebuild && (pending === undefined ? onlyInserts(changes, table) : pending.offset < offset))
        this.#found.push({ projection, table, offset, startsEmpty: pending?.startsEmpty ?? false });
      if (isRebuild) tracked.pending = undefined;
      if (isRebuild || Object.keys(sequences).every(isCounter)) tracked.isStartUnknown = false;
    }
  }

  /** Forgets the discontinuities after `head`. */
  rollBackTo(head: number): void {
    this.#found = this.#found.filter(({ offset }) => offset <= head);
  }
}

function awaitsRebuild({ isStored, isStartUnknown, pending }: TrackedTable): boolean {
  return isStored && (isStartUnknown || pending !== undefined);
}

function onlyInserts(changes: readonly AnyChange[], name: string): boolean {
  const own = changes.filter(({ table }) => table === name);
  return own.length > 0 && own.every(({ kind }) => kind === 'insert');
}

function hasTable(mapping: SchemaMapping, table: string): boolean {
  return mapping.written.tables.some(({ name }) => mapping.tableOf(name)?.name === table);
}

/**
 * Returns undefined if the changes of a table continue from one schema to the next.
 *
 * @param readsIgnored true if the later writer could read older rows that were ignored since
 */
function compare(
  earlier: SchemaMapping,
  later: SchemaMapping,
  table: string,
  readsIgnored = false,
): Pick<Discontinuity, 'startsEmpty'> | undefined {
  const wasReadable = canReadTable(earlier, table);
  if (!couldReadTable(earlier, later, table)) return { startsEmpty: !wasReadable };
  // After a rollback, the recovery of the writer may itself have replayed across a discontinuity.
  const isRollback = readsIgnored || (later.written.record?.release ?? -1) < (earlier.written.record?.release ?? -1);
  const isBroken = wasReadable !== canReadTable(later, table) || (isRollback && !couldReadTable(later, earlier, table));
  return isBroken ? { startsEmpty: false } : undefined;
}
