import {
  runSteps,
  settled,
  type Abort,
  type ChangeKind,
  type EventSchemas,
  type Explanation,
  type Meta,
} from '../../core/facade.js';
import {
  internalsOf,
  PAST,
  workOnPast,
  type AsyncEventStream,
  type EventStream,
  type StoreStats,
} from '../../store/facade.js';

/** How many batches a search reads between two checks of its time limit. */
export const BATCHES_AT_ONCE = 64;

export type Row = Readonly<Record<string, unknown>>;

/**
 * What the inspector reads: the methods that every store has, whatever its tables. A data folder is read through such a
 * store, too, opened with `readOnly`.
 */
export interface Source {
  readonly lineage: string;
  readonly head: number;
  readonly retainedFrom: number;
  readonly lastErasure: number;
  batch(offset: number): AnyBatch | Promise<AnyBatch>;
  stream(name: string): SourceStream;
  history(
    table: string,
    key: unknown,
    range: { readonly from: number; readonly signal: Abort },
  ): Promise<readonly AnyRowChange[]>;
  stats(): StoreStats;
  waitFor(offset: number, options: { readonly signal: AbortSignal }): Promise<void>;
  /** Only in stores that can be written. */
  undo?(batch: number, options: { readonly meta: Meta }): unknown;
}

/** An event stream of either kind of store. */
export type SourceStream = EventStream<EventSchemas> | AsyncEventStream<EventSchemas>;

/** A view, with its tables under their names. */
export interface Moment {
  readonly offset: number;
  readonly lineage: string;
}

/** A table in a view. */
export interface AnyTable {
  readonly size: number;
  get(key: unknown): Row | undefined;
  page(index: string, range: AnyPageRange): { readonly rows: readonly Row[]; readonly next?: { readonly key: string } };
  explain(index: string): Explanation;
}

interface AnyPageRange {
  readonly limit: number;
  readonly reverse: boolean;
  readonly after?: { readonly lineage: string; readonly offset: number; readonly key: string };
}

export interface AnyChange {
  readonly table: string;
  readonly key: unknown;
  readonly kind: ChangeKind;
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

export interface AnyEvent {
  readonly type: string;
  readonly data: unknown;
  readonly stream?: string | undefined;
}

/** The metadata of a batch. */
export interface BatchHead {
  readonly offset: number;
  readonly at: number;
  readonly id: string | undefined;
  readonly hasGeneratedId?: true;
  readonly meta: Meta;
}

export interface AnyBatch extends BatchHead {
  readonly changes: readonly AnyChange[];
  readonly events: readonly AnyEvent[];
  readonly sequences?: Readonly<Record<string, number>> | undefined;
}

export interface AnyRowChange extends BatchHead {
  readonly kind: ChangeKind;
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

/**
 * Calls `read` with the state at an offset or a time. Whenever a part of the state has to be loaded, an exception
 * interrupts `read`, and it runs again, so it must have no side effects. It must not await another `readAt`, since
 * reads that load state wait for each other.
 */
export function readAt<A>(source: Source, point: number | Date, read: (moment: Moment) => A | Promise<A>): Promise<A> {
  const work = (view: object) => settled(read(view as Moment));
  return runSteps(workOnPast(source as never, point, work, { label: 'inspector' }));
}

/** By table: the offset before which its states are recomputed. Empty if the past is read as it was recorded. */
export function boundariesOf(source: Source): ReadonlyMap<string, number> {
  return internalsOf(source)[PAST]?.().boundaries() ?? new Map();
}

export function boundaryOf(source: Source, table: string): number {
  return boundariesOf(source).get(table) ?? 0;
}

/** The recorded batches between two offsets, both inclusive. */
export async function batchesIn(source: Source, from: number, to: number): Promise<readonly AnyBatch[]> {
  const past = internalsOf(source)[PAST]?.();
  if (past !== undefined) return past.batches(from, to);
  return Array.fromAsync({ length: to - from + 1 }, (_, i) => source.batch(from + i));
}

export async function batchAt(source: Source, offset: number): Promise<AnyBatch> {
  return (await batchesIn(source, offset, offset))[0]!;
}

/** The next batches of a search that goes forwards, up to `last`. */
export function batchesFrom(source: Source, first: number, last: number): Promise<readonly AnyBatch[]> {
  return batchesIn(source, first, Math.min(last, first + BATCHES_AT_ONCE - 1));
}

/** The number of rows by table. A table that cannot be read at this offset is left out. */
export function sizesIn(moment: Moment, tables: readonly string[]): readonly (readonly [string, number])[] {
  return tables.flatMap((name) => {
    try {
      return [[name, tableIn(moment, name).size]];
    } catch {
      return [];
    }
  });
}

/** A table that the store has. */
export function tableIn(moment: Moment, name: string): AnyTable {
  return (moment as unknown as Readonly<Record<string, AnyTable>>)[name]!;
}
