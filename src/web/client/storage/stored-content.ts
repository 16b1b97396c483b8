import type { ServerRow } from '../local/local-store.js';
import type { ServerState } from '../local/server-state.js';
import type { QueuedCommand } from '../queue/command-queue.js';

/** The object stores of a client's database, with the type of their values. */
export interface StoredContent {
  /** Has one such value, with the key `STATE`. The other keys belong to `keepRefusals`. */
  readonly state: StoredState;
  /** By `idOfRow`. */
  readonly rows: ServerRow;
  /** By `client` and `sequence`. */
  readonly commands: StoredCommand;
}

export const NAMES = ['state', 'rows', 'commands'] as const;

export const STATE = 'state';

export function databaseName(name: string | readonly [storage: string, store: string], user: string): string {
  return `memoir.client.${JSON.stringify([name, user])}`;
}

/** True for the results of `databaseName` with this storage and user, with any store or none. */
export function isDatabaseOf(name: string, storage: string, user: string): boolean {
  const hasStorage = name.startsWith(`memoir.client.[[${JSON.stringify(storage)},`);
  return name === databaseName(storage, user) || (hasStorage && name.endsWith(`],${JSON.stringify(user)}]`));
}

/** The name of the lock that a tab holds while it is open. */
export function lockOfTab(database: string, client: string): string {
  return `${database}.${client}`;
}

export interface StoredState extends ServerState {
  /** Absent if memoir 0.3 has written the rows, which may then have gaps. */
  readonly isChecked?: true;
  /** The store that a server has chosen for a client of memoir 0.12 or older without the option `store`. */
  readonly store?: string | undefined;
}

/**
 * Takes the place of a state whose store the server has refused. No store has its lineage, so only a state that arrives
 * later replaces it. No release has its digest of tables, which marks it as deleted.
 */
export const DELETED: StoredState = {
  position: { lineage: '', offset: 0 },
  tables: '',
  owner: '',
  token: '',
  subscriptions: [],
  served: [],
  hidden: {},
  results: {},
  applied: {},
};

export function isDeleted({ tables }: ServerState): boolean {
  return tables === DELETED.tables;
}

export interface StoredCommand extends QueuedCommand {
  /** The command's place in the queue; `Infinity` until it has one. Absent if memoir 0.3 has written it. */
  readonly order?: number;
  /** Has a `store` while the command waits to be moved to the database of that store. */
  readonly madeIn?: { readonly store?: string } | undefined;
}
