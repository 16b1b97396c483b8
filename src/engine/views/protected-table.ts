import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Watcher } from '../../codecs/values/modified-copies.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import { protectWatched } from '../../codecs/values/protect.js';
import { INSPECT } from './summary.js';
import { scanAsJson, UntypedTableReader } from './table-reader.js';
import type { Page } from './view-types.js';

type Method = (...args: readonly unknown[]) => unknown;

/** The methods that take a range, which may have a `filter`. */
const WITH_RANGE = new Set<unknown>(['scan', 'first', 'last', 'count', 'page', 'deleteRange']);

/** A scan that returns protected rows. */
export class ProtectedScan implements Iterable<Row> {
  readonly #rows: Iterable<Row>;
  readonly #watcher: Watcher;

  constructor(rows: Iterable<Row>, watcher: Watcher) {
    this.#rows = rows;
    this.#watcher = watcher;
  }

  [Symbol.iterator](): ProtectedIterator {
    return new ProtectedIterator(this.#rows[Symbol.iterator](), this.#watcher);
  }

  toJSON(): object {
    return #watcher in this ? scanAsJson(this.#watcher) : {};
  }

  /** Makes `console.log` show the wrapped scan. */
  [INSPECT](): object {
    return #rows in this ? this.#rows : {};
  }
}

export class ProtectedIterator implements IterableIterator<Row> {
  readonly #rows: Iterator<Row>;
  readonly #watcher: Watcher;

  constructor(rows: Iterator<Row>, watcher: Watcher) {
    this.#rows = rows;
    this.#watcher = watcher;
  }

  [Symbol.iterator](): this {
    return this;
  }

  next(): IteratorResult<Row> {
    const step = this.#rows.next();
    return step.done === true ? step : { done: false, value: protectWatched(step.value, this.#watcher) };
  }

  return(): IteratorResult<Row> {
    return this.#rows.return?.() ?? { done: true, value: undefined };
  }
}

/** A subclass of a view or a transaction whose tables hand out protected rows, for development mode. */
export function withProtectedTables<C extends new (...args: never[]) => object>(Base: C, names: Iterable<string>): C {
  class Protected extends (Base as new (...args: never[]) => object) {}
  for (const name of names) {
    Object.defineProperty(Protected.prototype, name, {
      get(this: object): UntypedTableReader {
        return protectTable(Reflect.get(Base.prototype as object, name, this) as UntypedTableReader);
      },
      enumerable: true,
      configurable: true,
    });
  }
  return Object.defineProperty(Protected, 'name', { value: Base.name }) as unknown as C;
}

/** Wraps a table to protect its rows. Rows without Dates or bytes need no wrapper, because they are frozen. */
export function protectTable(table: UntypedTableReader): UntypedTableReader {
  return table.hasMutableValues ? new Proxy(table, { get: protectedMember }) : table;
}

function protectedMember(table: UntypedTableReader, name: string | symbol): unknown {
  const member: unknown = Reflect.get(table, name);
  if (typeof member !== 'function' || name in Object.prototype) return member;
  return (...args: readonly unknown[]): unknown => {
    const watcher = UntypedTableReader.watcherOf(table);
    const given = WITH_RANGE.has(name) ? args.map((one) => withProtectedFilter(one, watcher)) : [...args];
    const result = (member as Method).apply(table, given);
    if (name === 'scan') return new ProtectedScan(result as Iterable<Row>, watcher);
    if (name === 'page') return protectedPage(result as Page<Row>, watcher);
    return name === 'explain' ? result : protectWatched(result, watcher);
  };
}

function protectedPage(page: Page<Row>, watcher: Watcher): Page<Row> {
  return { ...page, rows: page.rows.map((row) => protectWatched(row, watcher)) };
}

function withProtectedFilter(range: unknown, watcher: Watcher): unknown {
  if (!isPlainObject(range) || typeof range['filter'] !== 'function') return range;
  const filter = range['filter'] as (row: Row) => unknown;
  return { ...range, filter: (row: Row) => filter(protectWatched(row, watcher)) };
}
