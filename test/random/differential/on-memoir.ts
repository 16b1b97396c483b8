import { createStore, MemoirError, type Store, type View } from '../../../src/entries/index.js';
import type { History, Query, Statement, Step } from './history.js';
import { forms, tables, type Row, type TableName } from './schema.js';

/** A table without the types of its keys and indexes. */
interface AnyReader {
  get(key: unknown): Row | undefined;
  find(index: string, ...key: readonly unknown[]): Row | undefined;
  scan(...range: readonly unknown[]): Iterable<Row>;
  first(...range: readonly unknown[]): Row | undefined;
  last(...range: readonly unknown[]): Row | undefined;
  count(...range: readonly unknown[]): number;
  longestPrefix(...key: readonly unknown[]): Row | undefined;
}
interface AnyWriter extends AnyReader {
  insert(row: Row): Row;
  put(row: Row): Row;
  update(key: unknown, patch: unknown): Row;
  delete(key: unknown): boolean;
  deleteRange(...range: readonly unknown[]): number;
}
type Reader = Readonly<Record<TableName, AnyReader>>;
type Writer = Readonly<Record<TableName, AnyWriter>>;
type Db = View<typeof tables>;

/** Thrown by a body to roll back its transaction. */
const ABORT = new Error('abort');

const readerOf = (db: unknown): Reader => db as Reader;
const indexArgs = (index: string): readonly string[] => (index === 'id' ? [] : [index]);
const keyOf = (table: TableName, key: readonly unknown[]): unknown => (table === 'stock' ? key[0] : key);

/** Runs a history on memoir. Returns a result for each step, and one more if `store.check()` fails. */
export function onMemoir({ keep, steps }: History): unknown[] {
  const run = new Run(keep);
  const results = steps.map((step) => run.step(step));
  return [...results, ...run.end()];
}

class Run {
  readonly #store: Store<typeof tables>;
  readonly #keep: number;
  readonly #views: { readonly db: Db; readonly own: boolean }[] = [];
  readonly #iterators: Iterator<Row>[] = [];

  constructor(keep: number) {
    this.#keep = keep;
    this.#store = createStore({ tables, keep: { batches: keep } });
  }

  /** Checks the store with its open views and after closing them. Returns the errors. */
  end(): string[] {
    try {
      this.#store.check();
      for (const { db, own } of this.#views) if (own) db.close();
      this.#store.check();
      return [];
    } catch (error) {
      return [`check: ${String(error)}`];
    }
  }

  step(step: Step): unknown {
    const store = this.#store;
    switch (step.do) {
      case 'transact':
        return this.#transact(step.statements, step.end);
      case 'openView': {
        const own = step.how === 'asOf';
        this.#views.push({ db: own ? store.asOf(store.head) : store.now(), own });
        return null;
      }
      case 'closeView': {
        const [closed] = this.#views.splice(step.nth % Math.max(1, this.#views.length), 1);
        if (closed?.own === true) closed.db.close();
        return null;
      }
      case 'read':
        return this.#on(step, (db) => resultOf(db, step.query));
      case 'dump':
        return this.#on(step, dump);
      case 'openIterator':
        this.#iterators.push(openIterator(readerOf(store.asOf(store.head)), step.query));
        return null;
      case 'next':
        return nextRows(this.#iterators, step.nth, step.rows);
      case 'diff':
        return this.#diff(this.#offsetBefore(step.from), this.#offsetBefore(step.to));
      case 'history':
        return store
          .history(step.table, keyOf(step.table, step.key) as never, { from: store.retainedFrom })
          .filter(({ offset }) => offset > this.#offsetBefore(this.#keep))
          .map(({ offset, kind, before, after }) => ({
            offset,
            change: { table: step.table, key: keyOf(step.table, step.key), kind, before, after },
          }));
    }
  }

  /** The offset before the last `batches` batches, or the oldest one that is retained. */
  #offsetBefore(batches: number): number {
    return Math.max(0, this.#store.head - Math.min(batches, this.#keep));
  }

  #on<A>({ of, nth }: { readonly of: 'openView' | 'past' | 'now'; readonly nth: number }, read: (db: Reader) => A): A {
    if (of === 'openView' && this.#views.length > 0) return read(readerOf(this.#views[nth % this.#views.length]!.db));
    if (of !== 'past') return this.#store.read((db) => read(readerOf(db)));
    const db = this.#store.asOf(this.#offsetBefore(nth));
    try {
      return read(readerOf(db));
    } finally {
      db.close();
    }
  }

  /** The net changes, sorted by table and primary key, since go-memdb has no log that would define an order. */
  #diff(from: number, to: number): unknown {
    const changes = this.#store.diff(from, to);
    const before = new Map<unknown, number>();
    const after = new Map<unknown, number>();
    const recordOrder = (order: Map<unknown, number>, offset: number) => {
      const db = this.#store.asOf(offset);
      for (const row of [...db.stock.scan(), ...db.own.scan()]) order.set(row, order.size);
      db.close();
    };
    recordOrder(before, from);
    recordOrder(after, to);
    const rank = ({ table, before: old, after: now }: (typeof changes)[number]): number =>
      (table === 'stock' ? 0 : 1e6) + (old === undefined ? 1e3 + after.get(now)! : before.get(old)!);
    return changes.toSorted((a, b) => rank(a) - rank(b));
  }

  #transact(statements: readonly Statement[], end: 'commit' | 'abort' | 'dry run'): unknown {
    const store = this.#store;
    const results: unknown[] = [];
    const body = (tx: unknown): void => {
      const iterators: Iterator<Row>[] = [];
      for (const one of statements) results.push(statement(tx as Writer, one, iterators));
      if (end === 'abort') throw ABORT;
    };
    let changes: unknown = null;
    try {
      ({ changes } = end === 'dry run' ? store.with(body) : store.transact(body));
    } catch (error) {
      if (error !== ABORT) throw error;
    }
    return { results, changes, head: store.head, state: store.read((db) => dump(readerOf(db))) };
  }
}

function statement(tx: Writer, one: Statement, iterators: Iterator<Row>[]): unknown {
  try {
    switch (one.do) {
      case 'insert':
        return tx[one.table].insert(one.row);
      case 'put':
        return tx[one.table].put(one.row);
      case 'update': {
        // Only a callback can remove a field.
        const removing = (row: Row) =>
          Object.fromEntries(Object.entries({ ...row, ...one.patch }).filter(([name]) => !one.without.includes(name)));
        return tx[one.table].update(keyOf(one.table, one.key), one.without.length === 0 ? one.patch : removing);
      }
      case 'delete':
        return tx[one.table].delete(keyOf(one.table, one.key));
      case 'deleteRange':
        return tx[one.table].deleteRange(...indexArgs(one.index), one.range);
      case 'read':
        return resultOf(tx, one.query);
      case 'openIterator':
        iterators.push(openIterator(tx, one.query));
        return null;
      case 'next':
        return nextRows(iterators, one.nth, one.rows);
    }
  } catch (error) {
    if (!(error instanceof MemoirError)) throw error;
    const { code, index, row } = error;
    if (!EXPECTED_ERRORS.has(code)) throw error;
    return { error: code, index: index === 'primaryKey' ? 'id' : index, ...(row !== undefined && { row }) };
  }
}

/** Errors that go-memdb's side also returns; any other error fails the test. */
const EXPECTED_ERRORS = new Set<string>(['UniqueViolation', 'MissingValue', 'RowNotFound', 'KeyChanged']);

function resultOf(db: Reader, query: Query): unknown {
  const table = db[query.table];
  const index = indexArgs(query.index);
  switch (query.method) {
    case 'find':
      if (query.index === 'id') return table.get(keyOf(query.table, query.key)) ?? null;
      return table.find(query.index, ...query.key) ?? null;
    case 'first':
      return table.first(...index, { prefix: query.key }) ?? null;
    case 'longestPrefix':
      return table.longestPrefix(...index, query.key) ?? null;
    case 'scan':
      return [...table.scan(...index, query.range)];
    case 'count':
      return table.count(...index, query.range);
    case 'last':
      return table.last(...index, query.range) ?? null;
  }
}

function openIterator(db: Reader, { table, index }: Query): Iterator<Row> {
  return db[table].scan(...indexArgs(index))[Symbol.iterator]();
}

function nextRows(iterators: readonly Iterator<Row>[], nth: number, rows: number): unknown {
  if (iterators.length === 0) return null;
  const read: Row[] = [];
  while (read.length < rows) {
    const next = iterators[nth % iterators.length]!.next();
    if (next.done === true) break;
    read.push(next.value);
  }
  return read;
}

const INDEXES = (['stock', 'own'] as const).flatMap((table) => forms[table].map(({ name }) => ({ table, name })));

/** The primary keys of all rows in the order of each index. */
function dump(db: Reader): string[] {
  return INDEXES.map(({ table, name }) =>
    [`${table}.${name}`, ...[...db[table].scan(...indexArgs(name))].map(({ group, id }) => `${group}/${id}`)].join(' '),
  );
}
