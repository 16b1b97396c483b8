import { equalPlain } from '../entries/internal.js';
import type { MirrorTable } from '../protocol/mirror-table.js';
import type { QueryData } from '../entries/query.js';

export type Row = Readonly<Record<string, unknown>>;
type Method = (...args: readonly unknown[]) => unknown;

/** What the client knows of a table. */
export interface LocalTable extends MirrorTable {
  readonly name: string;
  readonly hidden: readonly string[];
  /** Writes a row without checking it. */
  readonly putTrusted: (writer: object, row: Row) => void;
}

/**
 * Runs a command with a `tx` that allows only what gives the server's answer here, too.
 *
 * @param synced the queries whose rows the client holds
 * @throws if the command needs the server, even if it catches that error
 */
export function runLocally(
  tx: { readonly at: number },
  tables: ReadonlyMap<string, LocalTable>,
  synced: readonly QueryData[],
  body: (tx: object) => unknown,
): void {
  let needsServer: Error | undefined;
  const giveUp = (): never => {
    throw (needsServer = new Error('this command runs only on the server'));
  };
  const local = { at: tx.at, nextId: giveUp, random: giveUp, stream: giveUp, emit: ignoreEvent };
  for (const [name, table] of tables) {
    const get = (): object => guardTable(Reflect.get(tx, name) as object, table, synced, giveUp);
    Object.defineProperty(local, name, { get });
  }
  body(local);
  if (needsServer !== undefined) throw needsServer;
}

/** Clients do not get events. */
function ignoreEvent(type: string, data: unknown): object {
  return { type, data };
}

function guardTable(writer: object, table: LocalTable, synced: readonly QueryData[], giveUp: () => never): object {
  const call = (method: string, ...args: readonly unknown[]): unknown =>
    (Reflect.get(writer, method) as Method).apply(writer, [...args]);
  const guard = (row: unknown): unknown => guardRow(row as Row | undefined, table.hidden, giveUp);
  /** Gives up unless the client holds all rows whose keys in an index begin with these values. */
  const needRows = (index?: unknown, prefix: unknown = []): void => {
    const values = Array.isArray(prefix) ? (prefix as unknown[]) : [prefix];
    const fixed = new Map(
      table
        .fieldsOf(index)
        .slice(0, values.length)
        .map((field, i) => [field, values[i]]),
    );
    if (!synced.some((query) => hasAllRows(query, table.name, fixed))) giveUp();
  };
  const needRange = (args: readonly unknown[]): void => {
    const [index, range] = typeof args[0] === 'string' ? args : [undefined, ...args];
    const { prefix, filter } = (range ?? {}) as Row;
    if (filter !== undefined && table.hidden.length > 0) giveUp();
    needRows(index, prefix);
  };
  const get = (key: unknown): unknown => guard(call('get', key)) ?? needRows(undefined, key);
  const methods: Readonly<Record<string, Method>> = {
    get,
    has: (key) => get(key) !== undefined,
    getOrThrow: (key) => guard(call('getOrThrow', key)),
    find: (index, ...key) => guard(call('find', index, ...key)) ?? needRows(index, key),
    findOrThrow: (...args) => guard(call('findOrThrow', ...args)),
    scan: (...args) => (needRange(args), Array.from(call('scan', ...args) as Iterable<Row>, guard)),
    first: (...args) => (needRange(args), guard(call('first', ...args))),
    last: (...args) => (needRange(args), guard(call('last', ...args))),
    count: (...args) => (needRange(args), call('count', ...args)),
    deleteRange: (...args) => (needRange(args), call('deleteRange', ...args)),
    delete: (key) => get(key) !== undefined && call('delete', key),
    insert: (row) => call('insert', row),
    put: (row) => call('put', row),
    update: (key, change) => {
      if (table.hidden.length === 0) return call('update', key, change);
      // The schema would miss the hidden fields.
      const before = call('getOrThrow', key) as Row;
      const after =
        typeof change === 'function' ? (change as Method)(guard(before)) : { ...before, ...(change as Row) };
      const fields = Object.entries(after as Row);
      const row = Object.fromEntries(
        fields.filter(([name, value]) => value !== undefined && !table.hidden.includes(name)),
      );
      table.putTrusted(writer, row);
      return guard(row);
    },
  };
  return new Proxy(writer, {
    get(_, name) {
      if (typeof name === 'string' && Object.hasOwn(methods, name)) return methods[name];
      // Anything else, such as `size` or a query, may read the whole table.
      if (table.hidden.length > 0) giveUp();
      needRows();
      const member: unknown = Reflect.get(writer, name);
      return typeof member === 'function' ? (member as Method).bind(writer) : member;
    },
  });
}

/** A copy of a row that notices reads of its hidden fields. A spread leaves them out. */
function guardRow(row: Row | undefined, hidden: readonly string[], giveUp: () => never): Row | undefined {
  if (row === undefined || hidden.length === 0) return row;
  const copy = { ...row };
  for (const field of hidden) Object.defineProperty(copy, field, { get: giveUp, enumerable: false });
  return copy;
}

/** True if a query finds every row of a table whose fields have these values. */
function hasAllRows(
  { from, where = {}, limit, after }: QueryData,
  table: string,
  fixed: ReadonlyMap<string, unknown>,
): boolean {
  if (from !== table || limit !== undefined || after !== undefined) return false;
  return Object.entries(where as Row).every(
    ([field, value]) => fixed.has(field) && equalPlain(fixed.get(field), value),
  );
}
