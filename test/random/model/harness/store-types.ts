// The definitions of a program are drawn at run time, so its stores are typed by these loose interfaces. The model
// implements `Tx`, too: a statement is written once, and runs on both.
import type { AnyStore, DurableStore, Table } from '../../../../src/entries/index.js';

export type Row = Readonly<Record<string, unknown>>;
export type Tables = Record<string, Table<Row, string, Record<string, readonly string[]>>>;

export interface Reader {
  get(key: string): Row | undefined;
  scan(index?: string): Iterable<Row>;
}

export interface Writer extends Reader {
  insert(row: Row): Row;
  put(row: Row): Row;
  update(key: string, change: Row | ((row: Row) => Row)): Row;
  delete(key: string): boolean;
}

export interface Event {
  readonly type: string;
  readonly data: Row;
  readonly stream?: string | undefined;
  readonly position?: number | undefined;
}

export interface Change {
  readonly table: string;
  readonly key: unknown;
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

export interface Batch {
  readonly offset: number;
  readonly at: number;
  readonly meta: Row;
  readonly changes: readonly Change[];
  readonly events: readonly Event[];
}

/** What `transact` returns. */
export interface Committed {
  readonly offset: number;
  readonly appended?: boolean;
  readonly repeated?: boolean;
  readonly result?: unknown;
}

export type Db = Readonly<Record<string, Reader>>;

export interface Tools {
  emit(type: string, data: Row, options: { readonly stream?: string }): unknown;
  nextId(name: string): number;
  stream(name: string): {
    readonly head: number;
    read(): Iterable<Event>;
    truncate(before: number): void;
    delete(): void;
  };
}

export type Tx = Readonly<Record<string, Writer>> & Tools & { readonly at: number };

type Loosened = 'transact' | 'transactAsync' | 'undo' | 'erase' | 'addIndex' | 'dropIndex' | 'addTable' | 'stream';

/** Any kind of store. A feature calls only what its kinds have. */
export interface Store extends Omit<DurableStore<Tables>, Loosened> {
  transact(body: (tx: Tx) => unknown, options?: object): Committed | Promise<Committed>;
  transactAsync(body: (tx: Tx) => Promise<unknown>, options?: object): Promise<Committed>;
  undo(offset: number, options?: object): Committed | Promise<Committed>;
  erase(row: { table: string; key: string }, options?: object): ReturnType<AnyStore<Tables>['erase']>;
  addIndex(table: string, name: string, definition: object): Promise<unknown>;
  dropIndex(table: string, name: string): unknown;
  addTable(name: string, definition: Table): unknown;
  stream(name: string): {
    readonly head: number;
    readonly floor: number | Promise<number>;
    read(range?: object): Iterable<Event> | AsyncIterable<Event>;
  };
}
