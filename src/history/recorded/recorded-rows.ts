// Finds the rows of a projection's table in a state that no replay reaches without an obstacle.
// See src/history/README.md#the-recorded-past.
//
// The changes of a generation continue from what its first writer recovered: a snapshot and the later batches, without
// the rows and fields that this writer could not read. The log does not say which snapshot that was. So each choice is
// tried, and those that contradict the old rows in the generation's changes are dropped. If the rest agree, the log
// determines the rows.

import type { Row } from '../../codecs/definitions/index-definition.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { guardRow } from '../../codecs/values/row-guards.js';
import type { Discontinuity } from '../../log/history/archive.js';
import { rowId } from '../../log/streams/net-changes.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { TableShape } from '../../projections/past/table-shape.js';
import { isUnreadable, type StateSourceParts } from '../loader/state-sources.js';
import { type Generation, generationsUpTo, type RowValues } from './generations.js';

/** A table that a replay has brought to an offset across obstacles. */
export interface ReplayedTable {
  readonly table: string;
  readonly offset: number;
  readonly rows: Iterable<Row>;
  readonly obstacles: readonly Discontinuity[];
}

/** Returns the rows of the table at an offset, if a replay without obstacles reaches them. */
type Replay = (offset: number) => Steps<Iterable<Row> | undefined>;

/** A table's rows by `rowId`. */
type Rows = ReadonlyMap<string, Row>;

/** The different contents that a table may have had; undefined if it may have had any. */
type Possible = readonly Rows[] | undefined;

/** Each possibility is a map of all rows, so their number is limited. */
const POSSIBLE_MAX = 8;

const EMPTY: Possible = [new Map()];

export class RecordedRows {
  readonly #parts: StateSourceParts;
  readonly #replayed: ReplayedTable;
  readonly #replay: Replay;
  readonly #pacer: Pacer;

  constructor(parts: StateSourceParts, replayed: ReplayedTable, replay: Replay, pacer: Pacer) {
    this.#parts = parts;
    this.#replayed = replayed;
    this.#replay = replay;
    this.#pacer = pacer;
  }

  /** The rows that the writer of the state had; undefined if the log does not determine them. */
  *find(): Steps<readonly Row[] | undefined> {
    const { table, offset, rows, obstacles } = this.#replayed;
    const { replays } = this.#parts.projectionPast;
    if (!replays.isRecorded(table, offset)) return undefined;
    try {
      const schema = yield* replays.schemaAt(offset, this.#pacer);
      const shape = schema && TableShape.of(schema, table);
      if (shape?.isReadable !== true) return undefined;
      const { missingFields } = shape;
      const hasOnlyExtraFields = obstacles.every(({ fields }) => fields?.every((one) => missingFields.includes(one)));
      const found = hasOnlyExtraFields ? rows : ((yield* this.#replay(offset)) ?? (yield* this.#deduce()));
      return found && (yield* this.#narrowed(found, shape));
    } catch (error) {
      if (isUnreadable(error)) return undefined;
      throw error;
    }
  }

  *#narrowed(rows: Iterable<Row>, shape: TableShape): Steps<readonly Row[]> {
    const narrow = shape.rowNarrower();
    const result: Row[] = [];
    for (const row of rows) {
      result.push(narrow(row));
      guardRow(result.at(-1), this.#parts.guards);
      if (this.#pacer.isDue()) yield this.#pacer.pause();
    }
    return result;
  }

  *#deduce(): Steps<Iterable<Row> | undefined> {
    const { table, offset } = this.#replayed;
    const generations = yield* generationsUpTo(this.#parts, table, offset, this.#pacer);
    const last = generations.at(-1);
    if (last === undefined || (yield* this.#precedesRebuild(last))) return undefined;
    const shapes = new Map(generations.flatMap(({ shape }) => (shape?.isReadable ? [[shape.id, shape] as const] : [])));
    // By shape: what a release would have recovered before the next generation.
    const recovered = new Map(Array.from(shapes, ([id, shape]) => [id, recoveredBefore(generations[0]!, shape)]));
    const newestSnapshot = yield* this.#newestSnapshot();
    for (const generation of generations.slice(0, -1)) {
      const deduced = yield* this.#rowsAfter(generation, recovered);
      const replayed = deduced?.length === 1 ? undefined : yield* this.#replayTo(generation);
      const end = replayed ?? deduced;
      for (const [id, shape] of shapes) {
        const followed = yield* this.#afterBatches(recovered.get(id), generation, shape);
        const loaded = generation.from > newestSnapshot ? [] : yield* this.#afterSnapshot(end, generation, shape);
        // Where the earlier rows are unknown, later releases have started from the snapshot that the replay has used.
        const both = followed === undefined && replayed ? loaded : yield* union(followed, loaded, this.#pacer);
        recovered.set(id, id === generation.shape?.id ? end : both);
      }
    }
    const possible = yield* this.#rowsAfter(last, recovered);
    return possible?.length === 1 ? possible[0]!.values() : undefined;
  }

  /** True if the wanted state is that of an upgrade, which runs before its release has rebuilt the table. */
  *#precedesRebuild({ to }: Generation): Steps<boolean> {
    const { table, offset } = this.#replayed;
    const later = yield* this.#parts.projectionPast.replays.discontinuitiesBetween([offset, to], this.#pacer, [table]);
    return later.some(({ fields }) => fields === undefined);
  }

  /** Retention never removes the newest snapshot, so no release has started from a later one. */
  *#newestSnapshot(): Steps<number> {
    const { archive } = this.#parts.retained;
    return archive === undefined ? Infinity : Math.max(0, ...(yield* archive.snapshots(this.#pacer)));
  }

  *#rowsAfter({ shape, before, after }: Generation, recovered: ReadonlyMap<string, Possible>): Steps<Possible> {
    if (shape === undefined) return undefined;
    const starts = yield* consistentWith(recovered.get(shape.id), before, this.#pacer);
    return yield* afterReading(starts, after, shape, this.#pacer);
  }

  *#replayTo({ shape, to }: Generation): Steps<Possible> {
    const rows = shape?.isReadable === true ? yield* this.#replay(to) : undefined;
    if (rows === undefined) return undefined;
    const table = this.#parts.engine.tables.get(this.#replayed.table)!;
    const byId = new Map<string, Row>();
    for (const row of rows) {
      byId.set(rowId('', table.keyOf(row)), row);
      if (this.#pacer.isDue()) yield this.#pacer.pause();
    }
    return [byId];
  }

  /** What a release has after it has applied the batches of a generation. */
  *#afterBatches(start: Possible, { shape, after }: Generation, release: TableShape): Steps<Possible> {
    if (shape === undefined || !release.couldRead(shape)) return start;
    return shape.isReadable ? yield* afterReading(start, after, release, this.#pacer) : undefined;
  }

  /** What a release has at the end of a generation, if it has started from one of its snapshots. */
  *#afterSnapshot(end: Possible, { shape }: Generation, release: TableShape): Steps<Possible> {
    if (shape === undefined || !release.couldRead(shape)) return EMPTY;
    if (end === undefined) return undefined;
    const loaded = [];
    for (const rows of end) loaded.push(...(yield* afterReading(EMPTY, rows, release, this.#pacer))!);
    return loaded;
  }
}

/** What a release would have recovered from the batches before the oldest generation. */
function recoveredBefore({ from, shape }: Generation, release: TableShape): Possible {
  const hasIgnoredAll = shape?.isFirst === true && !release.couldRead(shape);
  return from === 1 || hasIgnoredAll ? EMPTY : undefined;
}

/** Keeps the tables that have the given rows. If none has, they were not all that is possible. */
function* consistentWith(tables: Possible, rows: RowValues, pacer: Pacer): Steps<Possible> {
  const kept: Rows[] = [];
  for (const table of tables ?? []) if (yield* hasRows(table, rows, pacer)) kept.push(table);
  return kept.length === 0 ? undefined : kept;
}

/** The tables after a release with this shape has read some rows into each. */
function* afterReading(tables: Possible, rows: Rows | RowValues, shape: TableShape, pacer: Pacer): Steps<Possible> {
  if (tables === undefined || rows.size === 0) return tables;
  const narrow = shape.rowNarrower();
  const copies = tables.map((table) => new Map(table));
  for (const [id, stored] of rows) {
    const row = stored && narrow(stored);
    for (const copy of copies) {
      if (row === undefined) copy.delete(id);
      else copy.set(id, row);
    }
    if (pacer.isDue()) yield pacer.pause();
  }
  return yield* union([], copies, pacer);
}

function* union(some: Possible, others: Possible, pacer: Pacer): Steps<Possible> {
  if (some === undefined || others === undefined) return undefined;
  const all = [...some];
  for (const table of others) if (!(yield* includes(all, table, pacer))) all.push(table);
  return all.length > POSSIBLE_MAX ? undefined : all;
}

function* includes(tables: readonly Rows[], wanted: Rows, pacer: Pacer): Steps<boolean> {
  for (const table of tables) if (table.size === wanted.size && (yield* hasRows(table, wanted, pacer))) return true;
  return false;
}

function* hasRows(table: Rows, rows: Rows | RowValues, pacer: Pacer): Steps<boolean> {
  for (const [id, row] of rows) {
    if (!equalPlain(table.get(id), row)) return false;
    if (pacer.isDue()) yield pacer.pause();
  }
  return true;
}
