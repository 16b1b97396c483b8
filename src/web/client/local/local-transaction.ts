import { ignoreRejection, isPlainObject, isThenable } from '../../../core/facade.js';
import type { MirrorTable, Row } from '../../protocol/mirror-table.js';
import { compileOrder } from '../../../query/facade.js';
import type { Coverage, Range } from './coverage.js';
import { TIMER_ROWS, TIMER_STATEMENTS, type TimerStatements } from '../../../commands/timers/timer-statements.js';

type Method = (...args: readonly unknown[]) => unknown;
type GiveUp = (reason: string) => never;

/** Clients leave timers to the server. */
const IGNORED_TIMERS: TimerStatements = { schedule() {}, unschedule() {}, retry() {} };

/** Ends the local run of a command. The message says why. */
export class NeedsServer extends Error {}

/**
 * Runs a command optimistically. Its `tx` allows only operations that give the same result as on the server.
 *
 * @param at when the command was made
 * @returns the command's result, so that the transaction refuses what the server would
 * @throws `NeedsServer`, even if the command catches that error
 */
export function runLocally(
  tx: object,
  at: number,
  tables: ReadonlyMap<string, MirrorTable>,
  coverage: Coverage,
  body: (tx: object) => unknown,
): unknown {
  let result: unknown;
  let needsServer: NeedsServer | undefined;
  const giveUp: GiveUp = (reason) => {
    throw (needsServer ??= new NeedsServer(reason));
  };
  const local: Record<string, unknown> = { at, emit: ignoreEvent, [TIMER_STATEMENTS]: IGNORED_TIMERS };
  if (!tables.has(TIMER_ROWS)) Object.defineProperty(local, TIMER_ROWS, { get: () => giveUp('it reads timers') });
  for (const name of ['nextId', 'random', 'stream']) local[name] = () => giveUp(`it calls tx.${name}`);
  for (const [name, table] of tables) {
    const get = (): object => new GuardedTable(tx, table, coverage, giveUp).proxy();
    Object.defineProperty(local, name, { get });
  }
  try {
    result = body(local);
    if (isThenable(result)) ignoreRejection(result);
    if (isThenable(result)) giveUp('its handler returns a promise');
  } catch (error) {
    throw needsServer ?? error;
  }
  if (needsServer !== undefined) throw needsServer;
  return result;
}

/** Clients do not get events. */
function ignoreEvent(type: string, data: unknown): object {
  return { type, data };
}

/** A table in the `tx` of a local run. */
class GuardedTable {
  readonly #tx: object;
  readonly #writer: object;
  readonly #table: MirrorTable;
  readonly #coverage: Coverage;
  readonly #giveUp: GiveUp;

  constructor(tx: object, table: MirrorTable, coverage: Coverage, giveUp: GiveUp) {
    this.#tx = tx;
    this.#writer = Reflect.get(tx, table.name) as object;
    this.#table = table;
    this.#coverage = coverage;
    this.#giveUp = giveUp;
  }

  /** The transaction object that the command's handler gets. */
  proxy(): object {
    const methods = this.#methods();
    return new Proxy(this.#writer, {
      get: (writer, member) => {
        if (typeof member === 'string' && Object.hasOwn(methods, member)) return methods[member];
        const value: unknown = Reflect.get(writer, member);
        // Report a huge table, so that the query planner picks an index range, which may be synced, over a full scan.
        if (member === 'statistics') return { ...(value as object), rows: 2 ** 30 };
        // Other members may read any row, so the whole table must be synced. All but `size` may read hidden fields.
        const { name, hidden } = this.#table;
        if (member !== 'size' && hidden.length > 0) this.#giveUp(`it may read hidden fields of ${name}`);
        this.#needAll(this.#rangeOf());
        return typeof value === 'function' ? (value as Method).bind(writer) : value;
      },
    });
  }

  #methods(): Readonly<Record<string, Method>> {
    const get = (key: unknown): unknown => this.#found(this.#call('get', key), undefined, key);
    const find: Method = (index, ...key) => this.#found(this.#call('find', index, ...key), index, key);
    return {
      get,
      find,
      has: (key) => get(key) !== undefined,
      getOrThrow: (key) => get(key) ?? this.#call('getOrThrow', key),
      findOrThrow: (...args) => find(...args) ?? this.#call('findOrThrow', ...args),
      scan: (...args) => Array.from(this.#onRange('scan', args) as Iterable<Row>, this.#guard),
      first: (...args) => this.#atEnd('first', args),
      last: (...args) => this.#atEnd('last', args),
      count: (...args) => this.#onRange('count', args),
      deleteRange: (...args) => this.#onRange('deleteRange', args),
      delete: (key) => get(key) !== undefined && this.#call('delete', key),
      insert: (given) => {
        const row = this.#call('insert', given) as Row;
        this.#coverage.noteInsert(this.#table.name, row);
        return this.#guard(row);
      },
      put: (row) => this.#guard(this.#call('put', row)),
      update: (key, change) => {
        get(key);
        const guarded = (row: Row): Row => ({ ...((change as Method)(this.#guard(row)) as Row) });
        const isGuarded = typeof change === 'function' && this.#table.hidden.length > 0;
        return this.#guard(this.#call('update', key, isGuarded ? guarded : change));
      },
    };
  }

  #call(method: string, ...args: readonly unknown[]): unknown {
    return (Reflect.get(this.#writer, method) as Method).apply(this.#writer, [...args]);
  }

  /** Checks the result of a lookup. "Not found" is reliable only if the range of the key is fully synced. */
  #found(row: unknown, index: unknown, key: unknown): unknown {
    if (row === undefined) this.#needAll(this.#rangeOf(index, key));
    return this.#guard(row);
  }

  #onRange(method: string, given: readonly unknown[]): unknown {
    const { range, args } = this.#readArguments(given);
    this.#needAll(range);
    return this.#call(method, ...args);
  }

  /** Runs `first` or `last`. The range need only be synced up to the row found, as by a query with a limit. */
  #atEnd(method: 'first' | 'last', given: readonly unknown[]): unknown {
    const { index, reverse, range, args } = this.#readArguments(given);
    const order = this.#table.orderOf(index, (method === 'last') !== reverse);
    const reach = this.#coverage.reach({ ...range, order }, this.#tx) ?? this.#notSynced();
    const row = this.#call(method, ...args);
    const isCertain = reach === 'all' || (row !== undefined && compileOrder(order!)(row, reach) <= 0);
    return isCertain ? this.#guard(row) : this.#notSynced();
  }

  #readArguments(given: readonly unknown[]) {
    const [index, options = {}] = (typeof given[0] === 'string' ? given : [undefined, ...given]) as [unknown, Row?];
    const { prefix, reverse, filter } = options;
    const guarded = { ...options, filter: (row: Row) => (filter as Method)(this.#guard(row)) };
    const args = typeof filter === 'function' ? given.with(index === undefined ? 0 : 1, guarded) : given;
    return { index, args, reverse: reverse === true, range: this.#rangeOf(index, prefix) };
  }

  /** The rows whose keys in an index begin with some values. */
  #rangeOf(index?: unknown, prefix: unknown = []): Range {
    const values = Array.isArray(prefix) ? (prefix as unknown[]) : [prefix];
    const fields = this.#table.fieldsOf(index).slice(0, values.length);
    return { table: this.#table.name, fixed: Object.fromEntries(fields.map((field, i) => [field, values[i]])) };
  }

  #needAll(range: Range): void {
    if (this.#coverage.reach(range, this.#tx) !== 'all') this.#notSynced();
  }

  #notSynced(): never {
    return this.#giveUp(`it reads rows of ${this.#table.name} that are not synced`);
  }

  readonly #guard = (row: unknown): unknown => {
    const { name, hidden } = this.#table;
    if (row === undefined || hidden.length === 0) return row;
    return withTraps(row as Row, hidden, (field) => this.#giveUp(`it reads the hidden field ${name}.${field}`));
  };
}

/** Copies a row, with getters that call `onRead` for its hidden fields. Spreading skips them. */
function withTraps(row: Row, hidden: readonly string[], onRead: (field: string) => never): Row {
  const copy = { ...row };
  for (const field of hidden) Object.defineProperty(copy, field, { get: () => onRead(field), enumerable: false });
  // A `topN` nests the rows of its source.
  const nested = hidden.flatMap((field) => (field.startsWith('row.') ? field.slice('row.'.length) : []));
  if (nested.length > 0 && isPlainObject(row['row']))
    copy['row'] = withTraps(row['row'], nested, (field) => onRead(`row.${field}`));
  return copy;
}
