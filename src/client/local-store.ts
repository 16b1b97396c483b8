import { createStore, type CoreStore, type CoreStoreOptions, type Tables } from '../entries/core.js';
import { mirrorTable } from '../protocol/mirror-table.js';
import type { SyncStart } from '../protocol/sync.js';
import { idOfAll } from '../entries/internal.js';
import type { QueryData } from '../entries/query.js';
import { runLocally, type LocalTable, type Row } from './local-transaction.js';

/** A row as the server has it. */
export interface ServerRow {
  readonly table: string;
  /** The values of its primary key. */
  readonly key: readonly unknown[];
  /** Undefined if the client is not to hold it. */
  readonly row: Row | undefined;
}

/** Rows by `idOfRow`. */
export type ServerRows = Map<string, ServerRow>;

export function idOfRow({ table, key }: Pick<ServerRow, 'table' | 'key'>): string {
  return String(idOfAll([table, ...key]));
}

interface Writer {
  put(row: Row): unknown;
  delete(key: unknown): boolean;
}

/** The rows of the server, with the effects of waiting commands on top. */
export class LocalStore {
  readonly store: CoreStore<Tables>;
  readonly #tables: ReadonlyMap<string, LocalTable>;
  /** The server's versions of the rows that commands have changed. */
  #overwritten: ServerRows = new Map();
  #isTrusted = false;

  constructor(
    options: CoreStoreOptions<Tables>,
    readonly hidden: SyncStart['hidden'],
  ) {
    const putTrusted = (writer: object, row: Row): void => {
      this.#isTrusted = true;
      try {
        (writer as Writer).put(row);
      } finally {
        this.#isTrusted = false;
      }
    };
    const tables = Object.entries(options.tables).map(([name, table]) => {
      const fields = Object.hasOwn(hidden, name) ? hidden[name]! : [];
      return { ...mirrorTable(name, table, fields, () => this.#isTrusted), name, hidden: fields, putTrusted };
    });
    this.#tables = new Map(tables.map((one) => [one.name, one]));
    this.store = createStore({
      ...options,
      tables: Object.fromEntries(tables.map(({ name, table }) => [name, table])),
      constraints: 'external',
      // Without history, a row that the server has erased is gone here, too.
      keep: { batches: 0 },
      rowBytesMax: Infinity,
    });
  }

  /** The server's rows, without the effects of commands. */
  serverRows(): ServerRows {
    const rows: ServerRows = new Map();
    this.store.read((view) => {
      for (const { name: table, fieldsOf } of this.#tables.values())
        for (const row of view[table]!.scan() as Iterable<Row>) {
          const one = { table, key: fieldsOf(undefined).map((field) => row[field]), row };
          rows.set(idOfRow(one), one);
        }
    });
    for (const [id, one] of this.#overwritten) {
      if (one.row === undefined) rows.delete(id);
      else rows.set(id, one);
    }
    return rows;
  }

  /** Takes back the effects of all commands, and writes rows of the server. */
  rewind(changed: ServerRows): void {
    const rows = this.#overwritten.size === 0 ? changed : new Map([...this.#overwritten, ...changed]);
    if (rows.size === 0) return;
    this.store.transact((tx) => {
      const writers = tx as unknown as Readonly<Record<string, Writer>>;
      // First all deletions: in one update, rows may exchange their unique keys.
      for (const { table, key, row } of rows.values()) {
        const { hasUniqueIndex, isKeyBare } = this.#tables.get(table)!;
        if (row === undefined || hasUniqueIndex) writers[table]!.delete(isKeyBare ? key[0] : key);
      }
      for (const { table, row } of rows.values())
        if (row !== undefined) this.#tables.get(table)!.putTrusted(writers[table]!, row);
    });
    this.#overwritten = new Map();
  }

  /** Shows the effects of a command. If it fails or needs the server, it has none: only the server refuses commands. */
  show(body: (tx: object) => unknown, synced: readonly QueryData[]): void {
    try {
      const { changes } = this.store.transact((tx) => runLocally(tx, this.#tables, synced, body));
      for (const { table, before, after } of changes as readonly { table: string; before?: Row; after?: Row }[]) {
        const key = this.#tables
          .get(table)!
          .fieldsOf(undefined)
          .map((field) => (before ?? after)![field]);
        const one = { table, key, row: before };
        if (!this.#overwritten.has(idOfRow(one))) this.#overwritten.set(idOfRow(one), one);
      }
    } catch {}
  }
}
