import type { ChangeKind, Explanation, Meta } from '../../core/facade.js';
import type { StoreStats } from '../../store/facade.js';

export type Row = Readonly<Record<string, unknown>>;

/**
 * What the inspector reads: the methods that every store has, whatever its tables. A data folder is read through such a
 * store, too, opened with `readOnly`.
 */
export interface Source {
  readonly lineage: string;
  readonly head: number;
  readonly floor: number;
  readonly retainedFrom: number;
  asOfAsync(point: number | Date, options: { readonly label: string }): Promise<Moment>;
  batch(offset: number): AnyBatch;
  historyAsync(table: string, key: unknown, range: { readonly from: number }): Promise<readonly AnyRowChange[]>;
  stats(): StoreStats;
  waitFor(offset: number, options: { readonly signal: AbortSignal }): Promise<void>;
  /** Only in stores that can be written. */
  undo?(batch: number, options: { readonly meta: Meta }): unknown;
}

/** A view, with its tables under their names. */
export interface Moment {
  readonly offset: number;
  readonly lineage: string;
  close(): void;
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

/** What a batch says about itself. */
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
}

export interface AnyRowChange extends BatchHead {
  readonly kind: ChangeKind;
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

/** Calls `read` with the state after a batch, and closes the view afterwards. */
export async function readAt<A>(source: Source, offset: number, read: (moment: Moment) => A | Promise<A>): Promise<A> {
  const moment = await source.asOfAsync(offset, { label: 'inspector' });
  try {
    return await read(moment);
  } finally {
    moment.close();
  }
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
