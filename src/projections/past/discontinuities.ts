// The changes of a batch continue from the rows that its writer had, which need not be those of the state before it:
//
// - A release that cannot read the stored rows of a projection ignores them. Its rebuild records neither their deletion
//   nor their old values.
// - A release that lacks a field discards its values, and no batch records that.
// - A release that lacks the table can save its rows in a form that the next one cannot read.
// - This release ignores the changes that it cannot read.
//
// A replay across such a batch gives wrong rows. See src/history/README.md#the-recorded-past.

import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { rootIdentityOf } from '../../codecs/schema-history/resolved-definition.js';
import type { AnyBatch, AnyChange } from '../../log/batch.js';
import type { Discontinuity } from '../../log/history/archive.js';
import { projectionStatus } from '../../log/system-catalog/projection-versions.js';
import { isCounter } from '../../log/system-catalog/timers.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { TableShape } from './table-shape.js';

type TableOfProjection = Pick<Discontinuity, 'projection' | 'table'>;

interface TrackedTable extends TableOfProjection {
  /** The last shape that the table had. */
  stored?: TableShape;
  /** The last shape that this release can read. */
  readable?: TableShape;
  /** The last shape that the release after it could not read. */
  ignored?: TableShape;
  /** True if the writer of `stored` has ignored the rows of the `readable` shape before it. */
  ignoresReadable?: boolean;
  /** True if the newest schema has the table. */
  isStored: boolean;
  /** True from the start of a partial log until an ordinary batch has the table: the schema may just have changed. */
  isStartUnknown: boolean;
  /** A change of the shape whose rebuild has not been seen yet. Upgrades and other rebuilds can come first. */
  pending?: Discontinuity | undefined;
}

/** Finds the discontinuities in schemas and batches, which it must get in the order of their offsets. */
export class Discontinuities {
  readonly #tables: readonly TableOfProjection[];
  #tracked: readonly TrackedTable[] | undefined;
  readonly #found: Discontinuity[] = [];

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
  arePossible(schemas: readonly SchemaMapping[]): boolean {
    return this.#tables.some(({ table }) => {
      const shapes = schemas.flatMap((schema) => TableShape.of(schema, table) ?? []);
      if (shapes.some((shape) => shape.mayBeGeneralized) && schemas.some((one) => hasRemoved(one, table))) return true;
      const canEnd = (earlier: TableShape): boolean => shapes.some((later) => compare(earlier, later) !== undefined);
      return shapes.some((shape) => shape.removedFields.length > 0 || canEnd(shape));
    });
  }

  /** @param inMemory given if this process is the writer: what makes the tables wrong from which it continues */
  addSchema(schema: SchemaMapping, offset: number, inMemory?: readonly Discontinuity[]): void {
    const isStartUnknown = inMemory === undefined && offset > 1;
    this.#tracked ??= this.#tables.map((one) => ({ ...one, isStored: false, isStartUnknown }));
    for (const tracked of this.#tracked) {
      const shape = TableShape.of(schema, tracked.table);
      const { projection, table, isStored, stored } = tracked;
      const hasAllRows = isStored && stored!.isReadable && inMemory?.every((one) => one.table !== table) === true;
      if (shape !== undefined) this.#addShape(tracked, shape, offset, hasAllRows);
      else if (isStored && stored!.mayBeGeneralized)
        this.#found.push({ projection, table, offset, allowsForward: true });
      tracked.isStored = shape !== undefined;
    }
  }

  /** @param hasAllRows true if the writer is known to continue from the rows of the previous state */
  #addShape(tracked: TrackedTable, later: TableShape, offset: number, hasAllRows: boolean): void {
    const { projection, table, stored, readable, ignored } = tracked;
    tracked.stored = later;
    if (later.isReadable) tracked.readable = later;
    if (stored === undefined) return;
    const readsIgnored = ignored !== undefined && later.couldRead(ignored);
    const mayBeLost = !tracked.isStored && stored.mayBeGeneralized;
    const change = compare(stored, later, readsIgnored) ?? (mayBeLost ? { allowsForward: false } : undefined);
    if (change === undefined || hasAllRows) return this.#addChangedFields(tracked, stored, later, offset);
    if (!later.couldRead(stored)) tracked.ignored = stored;
    // A schema without a record does not say which fields had defaults.
    tracked.ignoresReadable = later.release !== undefined && readable !== undefined && !later.couldRead(readable);
    tracked.pending = { projection, table, offset, ...change };
    this.#found.push(tracked.pending);
  }

  /** Without a rebuild, two releases can write in turn, and a row keeps its values until it is written again. */
  #addChangedFields(tracked: TrackedTable, earlier: TableShape, later: TableShape, offset: number): void {
    const { projection, table } = tracked;
    const lost = later.missingFields.filter((path) => !earlier.missingFields.includes(path));
    const regained = earlier.removedFields.filter((path) => !later.missingFields.includes(path));
    if (lost.length + regained.length === 0) return;
    if (lost.length > 0) this.#found.push({ projection, table, offset, allowsForward: true, fields: lost });
    tracked.ignoresReadable = false;
    tracked.pending = { projection, table, offset, allowsForward: false, fields: [...lost, ...regained] };
  }

  /** The tables that a batch rebuilds without the rows that this release has read so far. Call before `addBatch`. */
  restartedBy({ sequences }: AnyBatch): readonly TableOfProjection[] {
    if (sequences === undefined) return [];
    return (this.#tracked ?? []).flatMap(({ projection, pending, ignoresReadable }) =>
      ignoresReadable === true && projectionStatus(sequences, projection) === 'current' ? (pending ?? []) : [],
    );
  }

  addBatch(batch: AnyBatch): void {
    const { sequences = {} } = batch;
    for (const tracked of this.#tracked ?? []) {
      if (!awaitsRebuild(tracked)) continue;
      const isRebuild = projectionStatus(sequences, tracked.projection) === 'current';
      if (isRebuild) this.#addRebuild(tracked, batch);
      else if (!Object.keys(sequences).every(isCounter)) continue;
      if (isRebuild || tracked.pending?.fields !== undefined) tracked.pending = undefined;
      tracked.isStartUnknown = false;
    }
  }

  #addRebuild({ projection, table, pending, stored }: TrackedTable, { offset, changes }: AnyBatch): void {
    if (pending !== undefined) {
      // A writer that changes rows has kept those of an earlier release, which a snapshot in between lacks.
      const allowsForward = pending.allowsForward && insertedRows(changes, table) !== undefined;
      const isNew = pending.fields !== undefined || pending.offset < offset || allowsForward !== pending.allowsForward;
      if (isNew) this.#found.push({ ...pending, offset, allowsForward });
      return;
    }
    // The earlier shape is unknown. Suspect a rebuild that may have started from an empty table, or discarded values.
    const suspected = { projection, table, offset, allowsForward: false };
    const fields = stored!.removedFields;
    if (insertedRows(changes, table)) this.#found.push(suspected);
    else if (fields.length > 0) this.#found.push({ ...suspected, fields });
  }
}

/** True if a schema lacks a table that an earlier release had. */
function hasRemoved(schema: SchemaMapping, table: string): boolean {
  const { record } = schema.written;
  const isKnown = record !== undefined && rootIdentityOf(table, 'tables', record) !== undefined;
  return isKnown && TableShape.of(schema, table) === undefined;
}

function awaitsRebuild({ isStored, isStartUnknown, pending }: TrackedTable): boolean {
  return isStored && (isStartUnknown || pending !== undefined);
}

/** The number of rows that are inserted into a table; undefined if the table has other changes, too. */
export function insertedRows(changes: readonly AnyChange[], name: string): number | undefined {
  const own = changes.filter(({ table }) => table === name);
  return own.every(({ kind }) => kind === 'insert') ? own.length : undefined;
}

/**
 * Returns undefined if the later writer has all rows of the earlier one, and no others.
 *
 * @param readsIgnored true if the later writer could read older rows that were ignored since
 */
function compare(
  earlier: TableShape,
  later: TableShape,
  readsIgnored = false,
): Pick<Discontinuity, 'allowsForward'> | undefined {
  if (!later.couldRead(earlier)) return { allowsForward: !earlier.isReadable };
  // After a rollback, the recovery of the writer may itself have replayed across a discontinuity.
  const isRollback = readsIgnored || (later.release ?? -1) < (earlier.release ?? -1);
  const isBroken = earlier.isReadable !== later.isReadable || (isRollback && !earlier.couldRead(later));
  return isBroken ? { allowsForward: false } : undefined;
}
