import type { Row } from '../../codecs/definitions/index-definition.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import { protect } from '../../codecs/values/protect.js';
import { withOwnBytes } from '../../codecs/values/stored-bytes.js';
import { INSPECT } from './summary.js';
import type { UntypedTableReader } from './table-reader.js';
import type { Page } from './view-types.js';
import { fieldMap } from '../../platform/collections/field-map.js';

type Method = (...args: readonly unknown[]) => unknown;
type Protect = <A>(value: A) => A;
type Wrapper = new (table: UntypedTableReader, protectRow: Protect) => object;

/** The methods that take a range, which may have a `filter`. */
const WITH_RANGE = new Set<unknown>(['scan', 'first', 'last', 'count', 'page', 'deleteRange']);

/** A scan that returns protected rows. */
export class ProtectedScan implements Iterable<Row> {
  readonly #rows: Iterable<Row> & { toJSON(): object };
  readonly #protect: Protect;

  constructor(rows: Iterable<Row> & { toJSON(): object }, protectRow: Protect) {
    this.#rows = rows;
    this.#protect = protectRow;
  }

  [Symbol.iterator](): ProtectedIterator {
    return new ProtectedIterator(this.#rows[Symbol.iterator](), this.#protect);
  }

  toJSON(): object {
    const rows = this.#rows.toJSON();
    return Array.isArray(rows) ? rows.map(this.#protect) : rows;
  }

  /** Makes `console.log` show the wrapped scan. */
  [INSPECT](): object {
    return #rows in this ? this.#rows : {};
  }
}

export class ProtectedIterator implements IterableIterator<Row> {
  readonly #rows: Iterator<Row>;
  readonly #protect: Protect;

  constructor(rows: Iterator<Row>, protectRow: Protect) {
    this.#rows = rows;
    this.#protect = protectRow;
  }

  [Symbol.iterator](): this {
    return this;
  }

  next(): IteratorResult<Row> {
    const step = this.#rows.next();
    if (step.done === true) return step;
    const value = this.#protect(step.value);
    return value === step.value ? step : { done: false, value };
  }

  return(): IteratorResult<Row> {
    return this.#rows.return?.() ?? { done: true, value: undefined };
  }
}

/**
 * Returns a table as a program gets it. Rows are frozen, so only a table that may have bytes, or whose rows may
 * lack required keys, needs a wrapper. Under old rules in development mode, so does a table with Dates.
 */
export function protectTable(table: UntypedTableReader): UntypedTableReader {
  const needsCopies = table.hasMutableValues && (table.mayHaveBytes || table.rulesMode === 'development');
  if (!needsCopies && table.addKeys === undefined) return table;
  return (protectedTables.get(table) ?? wrap(table, rowProtector(table))) as UntypedTableReader;
}

/** Returns the function that turns a stored row of a table into the row that a program gets. */
export function rowProtector({ addKeys, rulesMode }: UntypedTableReader): Protect {
  const protectRow = rulesMode === 'development' ? protect : withOwnBytes;
  return addKeys === undefined ? protectRow : (row) => protectRow(addKeys(row));
}

const protectedTables = /* @__PURE__ */ fieldMap<object, object>();

function wrap(table: UntypedTableReader, protectRow: Protect): object {
  const prototype = Object.getPrototypeOf(table) as object;
  const wrapped = new (wrappers.get(prototype) ?? wrapperOf(prototype))(table, protectRow);
  protectedTables.set(table, wrapped);
  return wrapped;
}

/** By the prototype of the wrapped tables. A class is several times as fast as a proxy. */
const wrappers = new Map<object, Wrapper>();

/** Makes a class that forwards all members of a kind of table. */
function wrapperOf(prototype: object): Wrapper {
  class ProtectedTable {
    readonly #table: UntypedTableReader;
    readonly #protect: Protect;

    constructor(table: UntypedTableReader, protectRow: Protect) {
      this.#table = table;
      this.#protect = protectRow;
    }

    /** The most frequent read has a method of its own, which V8 can inline. */
    get(key: unknown): Row | undefined {
      return this.#protect(this.#table.get(key));
    }

    static forward(name: string | symbol, member: PropertyDescriptor): PropertyDescriptor {
      const { get, value } = member as { readonly get?: Method; readonly value: Method };
      const hasRange = WITH_RANGE.has(name);
      const protectResult = RESULTS.get(name) ?? ((result, protectRow) => protectRow(result));
      function read(this: ProtectedTable): unknown {
        return get!.call(this.#table);
      }
      function call(this: ProtectedTable, ...args: readonly unknown[]): unknown {
        const given = hasRange ? args.map((one) => withProtectedFilter(one, this.#protect)) : args;
        return protectResult(value.call(this.#table, ...given) as never, this.#protect);
      }
      return get === undefined ? { value: call } : { get: read };
    }
  }
  const own = ProtectedTable.prototype;
  for (let from = prototype; from !== Object.prototype; from = Object.getPrototypeOf(from) as object) {
    for (const name of Reflect.ownKeys(from)) {
      if (Object.hasOwn(own, name)) continue;
      Object.defineProperty(own, name, ProtectedTable.forward(name, Object.getOwnPropertyDescriptor(from, name)!));
    }
  }
  Object.setPrototypeOf(own, prototype);
  wrappers.set(prototype, ProtectedTable);
  return ProtectedTable;
}

/** For the methods that return objects other than rows. */
const RESULTS = new Map<unknown, (result: never, protectRow: Protect) => unknown>([
  ['scan', (scan, protectRow) => new ProtectedScan(scan, protectRow)],
  ['page', (page: Page<Row>, protectRow) => ({ ...page, rows: page.rows.map(protectRow) })],
  ['explain', (explanation) => explanation],
  [INSPECT, (summary) => summary],
]);

function withProtectedFilter(range: unknown, protectRow: Protect): unknown {
  if (!isPlainObject(range) || typeof range['filter'] !== 'function') return range;
  const filter = range['filter'] as (row: Row) => unknown;
  return { ...range, filter: (row: Row) => filter(protectRow(row)) };
}
