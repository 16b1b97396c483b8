import { getOwn, type Tables } from '../../../core/facade.js';
import { describeTable, digestOfText, type WireTable } from '../../protocol/definitions.js';
import { rowCheck, type CheckRow } from '../../protocol/row-check.js';
import type { SyncUpdate } from '../../protocol/sync.js';
import type { QueryData } from '../../../query/facade.js';
import type { ServerRows } from '../local/local-store.js';
import type { ServerState } from '../local/server-state.js';
import { ServerError, type Post } from './transport.js';

/** Sends the client's table definitions to the server, and validates rows from servers that ignore them. */
export class ClientDefinitions {
  /** One digest of all table definitions. */
  readonly digest: string;
  /** The digest of each table. */
  readonly digests: Readonly<Record<string, string>>;
  readonly #tables: ReadonlyMap<string, WireTable>;
  readonly #checks: ReadonlyMap<string, CheckRow>;
  readonly #post: Post;
  /** The tables whose descriptions a server has asked for. */
  readonly #described = new Set<string>();
  #versions: ReadonlyMap<string, number> = new Map();

  constructor(tables: Tables, post: Post) {
    const entries = Object.entries(tables);
    this.#tables = new Map(entries.map(([name, table]) => [name, describeTable(name, table)]));
    this.#checks = new Map(entries.map(([name, table]) => [name, rowCheck(name, table)]));
    this.digest = digestOfText(JSON.stringify([...this.#tables]));
    this.digests = Object.fromEntries(Array.from(this.#tables, ([name, { digest }]) => [name, digest]));
    this.#post = post;
  }

  /** Sends a request that reads tables. */
  readonly post: Post = async (path, body, signal) => {
    const described = new Set(this.#described);
    const tables = Array.from(this.#tables, ([name, table]) => {
      const description = described.has(name) ? table.description : undefined;
      return [name, { ...table, description, version: this.#versions.get(name) }] as const;
    });
    try {
      return await this.#post(path, { ...body, definitions: Object.fromEntries(tables) }, signal);
    } catch (error) {
      if (!(error instanceof ServerError) || error.problem.reason !== 'DefinitionsNeeded') throw error;
      const needed = error.problem.data as readonly string[];
      if (needed.every((name) => described.has(name))) throw error;
      for (const name of needed) this.#described.add(name);
      return this.post(path, body, signal);
    }
  };

  /** Call for each update, with the state after it. @throws `ServerError` if it has a row that does not fit */
  receive({ start, put = {}, results = {} }: SyncUpdate, { versions, hidden, subscriptions }: ServerState): void {
    // A client cannot see `migrate` steps, so it adopts the first version that a server reports for each table.
    if (start !== undefined) this.#versions = new Map([...Object.entries(versions ?? {}), ...this.#versions]);
    // A server that reports versions has checked the rows.
    if (versions !== undefined) return;
    for (const [table, rows] of Object.entries(put)) for (const row of rows) this.#checkRow(table, row, hidden);
    for (const [i, result] of Object.entries(results)) this.checkResult(subscriptions[Number(i)]!.data, result);
  }

  /** The client's tables whose stored rows it can use. Without a digest of each table, the rows are checked. */
  unchangedTables({ tables, digests, hidden }: ServerState, rows: ServerRows): ReadonlySet<string> {
    const names = [...this.#tables.keys()];
    if (tables === this.digest) return new Set(names);
    if (digests !== undefined) return new Set(names.filter((name) => getOwn(digests, name) === this.digests[name]));
    const fitting = new Set(names);
    for (const { table, row } of rows.values()) if (!this.#fits(table, row, hidden)) fitting.delete(table);
    return fitting;
  }

  /** Checks the fields that the rows in a result have, without their related rows. */
  checkResult({ from, groupBy, measures, with: related = {} }: QueryData, result: unknown): void {
    if (groupBy !== undefined || measures !== undefined) return;
    for (const row of result as readonly object[]) {
      const fields = Object.entries(row).filter(([name]) => !Object.hasOwn(related, name));
      this.#checkRow(from, Object.fromEntries(fields), undefined);
    }
  }

  #checkRow(table: string, row: unknown, hidden: ServerState['hidden'] | undefined): void {
    if (!this.#fits(table, row, hidden)) throw rowsDoNotFit();
  }

  /** @param hidden the fields that rows may lack; undefined for all */
  #fits(table: string, row: unknown, hidden: ServerState['hidden'] | undefined): boolean {
    const mayLack = (name: string): boolean =>
      !hidden || (Object.hasOwn(hidden, table) && hidden[table]!.includes(name));
    return this.#checks.get(table)?.(row, mayLack) !== false;
  }
}

export function rowsDoNotFit(): ServerError {
  return new ServerError({
    title: 'Conflict',
    status: 409,
    code: 'SchemaIncompatible',
    reason: 'ClientTooOld',
    detail: "the server's rows do not fit the client's tables: reload the page",
  });
}
