import { getOwn, type Tables } from '../../../core/facade.js';
import { describeTable, digestOfText, type WireTable } from '../../protocol/definitions.js';
import { rowCheck, type CheckRow } from '../../protocol/row-check.js';
import type { SyncStart } from '../../protocol/sync.js';
import type { ServerRows } from '../local/local-store.js';
import type { ServerState } from '../local/server-state.js';
import { ServerError, type Post } from './transport.js';

/** Sends the client's table definitions to the server, and compares them with those of stored rows. */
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

  /** Call when a stream starts, or its subscriptions change. */
  noteStart({ versions = {} }: SyncStart): void {
    // A table may lack the option `version`, so the client also adopts the first version that a server reports for it.
    this.#versions = new Map([...Object.entries(versions), ...this.#versions]);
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

  #fits(table: string, row: unknown, hidden: ServerState['hidden']): boolean {
    const mayLack = (name: string): boolean => Object.hasOwn(hidden, table) && hidden[table]!.includes(name);
    return this.#checks.get(table)?.(row, mayLack) !== false;
  }
}
