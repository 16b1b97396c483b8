import {
  createStore,
  equalPlain,
  freezePlain,
  type CoreStore,
  type CoreStoreOptions,
  type Tables,
  type View,
} from '../../../core/facade.js';
import { mirrorTable, type MirrorTable, type Row } from '../../protocol/mirror-table.js';
import type { SyncStart } from '../../protocol/sync.js';
import { idOfAll, Run, type Selection } from '../../../query/facade.js';
import type { Synced } from '../client-types.js';
import { Coverage, readsOf, tablesOf } from './coverage.js';
import { isCovered } from './covered-query.js';
import { runLocally } from './local-transaction.js';
import { OptimisticResult, type ChangedRow } from './optimistic-result.js';
import type { RelatedGroups } from './related-groups.js';
import { groupedParts } from './split-query.js';

/** A row as the server has it. */
export interface ServerRow {
  readonly table: string;
  /** The values of its primary key. */
  readonly key: readonly unknown[];
  /** Undefined if the client must delete the row. */
  readonly row: Row | undefined;
}

/** Rows by `idOfRow`. */
export type ServerRows = Map<string, ServerRow>;

export function idOfRow({ table, key }: Pick<ServerRow, 'table' | 'key'>): string {
  return String(idOfAll([table, ...key]));
}

/** The queries for which the server has sent the rows. */
export interface SyncedQueries {
  readonly selections: readonly Selection[];
  /** The most matching rows that the server sends for each `$has` filter. */
  readonly rowsPerHasFilter: number;
}

interface Writer {
  put(row: Row): unknown;
  delete(key: unknown): boolean;
}

/** The effects of the waiting commands. */
interface Overlay {
  /** The state before these commands. */
  readonly view: View<Tables>;
  readonly coverage: Coverage;
  /** The rows that the waiting commands have changed, by table and `idOfRow`. */
  readonly changes: Map<
    string,
    Map<string, Omit<ServerRow, 'row'> & { before: Row | undefined; after: Row | undefined }>
  >;
}

/** The rows of the server, with the effects of waiting commands on top. */
export class LocalStore {
  readonly store: CoreStore<Tables>;
  readonly #tables: ReadonlyMap<string, MirrorTable>;
  #overlay: Overlay | undefined;
  #isTrusted = false;

  constructor(
    options: CoreStoreOptions<Tables>,
    readonly hidden: SyncStart['hidden'],
  ) {
    const tables = Object.keys(options.tables).map((name) => {
      const fields = Object.hasOwn(hidden, name) ? hidden[name]! : [];
      return mirrorTable(name, options.tables, fields, () => this.#isTrusted);
    });
    this.#tables = new Map(tables.map((one) => [one.name, one]));
    this.store = createStore({
      ...options,
      tables: Object.fromEntries(tables.map(({ name, table }) => [name, table])),
      constraints: 'external',
      // Keep no history, so that a row which the server erases leaves no trace on the client.
      keep: { batches: 0 },
      rowBytesMax: Infinity,
      // Next.js refuses to prerender a page that calls `Date.now`, and nothing here depends on the time.
      clock: () => 0,
    });
  }

  /** The server's rows, without the effects of commands. */
  serverRows(): ServerRows {
    const rows: ServerRows = new Map();
    this.#readServer((view) => {
      for (const { name: table, primaryKey } of this.#tables.values())
        for (const row of view[table]!.scan() as Iterable<Row>) {
          const one = { table, key: primaryKey.map((field) => row[field]), row };
          rows.set(idOfRow(one), one);
        }
    });
    return rows;
  }

  /** The server's version of a row. */
  serverRow({ table, key }: Pick<ServerRow, 'table' | 'key'>): ServerRow {
    const row = this.#readServer((view) => view[table]!.get(this.#asArgument(table, key) as never));
    return { table, key, row: row as Row | undefined };
  }

  /** Takes back the effects of all commands, and writes rows of the server. */
  rewind(changed: ServerRows): void {
    const overwritten = [...(this.#overlay?.changes.values() ?? [])].flatMap((rows) =>
      Array.from(rows, ([id, { table, key, before }]) => [id, { table, key, row: before }] as const),
    );
    const rows = overwritten.length === 0 ? changed : new Map<string, ServerRow>([...overwritten, ...changed]);
    if (rows.size > 0) this.#write(rows);
    this.#overlay?.view.close();
    this.#overlay = undefined;
  }

  /** Applies a command on top of the server's rows. @throws if it fails or needs the server, and changes nothing */
  applyOptimistic(body: (tx: object) => unknown, at: number, synced: () => SyncedQueries): void {
    const { coverage, changes } = (this.#overlay ??= this.#createOverlay(synced()));
    const batch = this.store.transact((tx) => runLocally(tx, at, this.#tables, coverage, body));
    for (const { table, before, after } of batch.changes as readonly (Partial<ChangedRow> & { table: string })[]) {
      const key = this.#tables.get(table)!.primaryKey.map((field) => (before ?? after)![field]);
      const rows = changes.getOrInsertComputed(table, () => new Map());
      rows.getOrInsertComputed(idOfRow({ table, key }), () => ({ table, key, before, after })).after = after;
    }
  }

  /** Returns a synced query's local result, truncated or marked as loading where it may depend on unsynced rows. */
  resultOf(selection: Selection, local: unknown, groups?: RelatedGroups): Synced<unknown> {
    const fill = (run: Run): unknown => groups!.fill(selection, local, run, this.#overlay?.coverage.server ?? run);
    const value = groups ? this.store.read((view) => fill(new Run(view))) : local;
    if (groups) freezePlain(value, true);
    if (!tablesOf(selection).some((table) => this.#overlay?.changes.has(table))) return { value, isLoading: false };
    const { coverage, changes } = this.#overlay!;
    const changesOf = (table: string): Iterable<ChangedRow> => changes.get(table)?.values() ?? [];
    const result = this.store.read((view) => new OptimisticResult(selection, value, view, coverage, changesOf, groups));
    if (!result.isComplete) return { value: result.value, isLoading: true };
    const isStale = result.isShort || (groups && groupedParts(selection).some((part) => this.hasChanged(part)));
    return { value: result.value, isLoading: false, ...(isStale && { isStale }) };
  }

  /** True if waiting commands have changed a table that a selection reads. */
  hasChanged(selection: Selection): boolean {
    const isChange = ({ before, after }: ChangedRow): boolean => !equalPlain(before, after);
    return tablesOf(selection).some((table) => this.#overlay?.changes.get(table)?.values().some(isChange));
  }

  /** True if the rows of the synced queries can answer a selection. */
  covers(selection: Selection, synced: () => SyncedQueries): boolean {
    // A hidden field looks like a missing one. Its name can be a path, such as `row.cost`.
    const namesHidden = readsOf(selection).some(({ table, fields }) =>
      this.#tables.get(table)!.hidden.some((path) => fields.some((field) => `${path}.`.startsWith(`${field}.`))),
    );
    if (namesHidden) return false;
    const { coverage } = (this.#overlay ??= this.#createOverlay(synced()));
    return this.store.read((view) => isCovered(selection, coverage, view));
  }

  #createOverlay({ selections, rowsPerHasFilter }: SyncedQueries): Overlay {
    const view = this.store.now({ label: 'the state of the server' });
    return { view, coverage: new Coverage(view, selections, this.#tables, rowsPerHasFilter), changes: new Map() };
  }

  #write(rows: ServerRows): void {
    this.#isTrusted = true;
    try {
      this.store.transact((tx) => {
        const writers = tx as unknown as Readonly<Record<string, Writer>>;
        // First all deletions: in one update, rows may exchange their unique keys.
        for (const { table, key, row } of rows.values())
          if (row === undefined || this.#tables.get(table)!.hasUniqueIndex)
            writers[table]!.delete(this.#asArgument(table, key));
        for (const { table, row } of rows.values()) if (row !== undefined) writers[table]!.put(row);
      });
    } finally {
      this.#isTrusted = false;
    }
  }

  #readServer<A>(read: (view: View<Tables>) => A): A {
    return this.#overlay === undefined ? this.store.read(read) : read(this.#overlay.view);
  }

  #asArgument(table: string, key: readonly unknown[]): unknown {
    return this.#tables.get(table)!.isKeyBare ? key[0] : key;
  }
}
