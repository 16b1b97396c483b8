import type { Position, Tables } from '../entries/core.js';
import type { SyncResume, SyncStart, SyncUpdate } from '../protocol/sync.js';
import type { Query, QueryData } from '../entries/query.js';
import type { QueuedCommand } from './command-queue.js';
import { idOfRow, type ServerRows } from './local-store.js';

export type Subscribed = Pick<Query, 'key' | 'data'>;

/** What the client knows of the server's state, besides its rows. It is stored with them. */
export interface ServerState extends SyncStart {
  /** Those of the stream that has sent it. */
  readonly subscriptions: readonly Subscribed[];
  /** The digest of the tables of the client that has received it. */
  readonly tables?: string;
  readonly token: string;
  readonly position: Position;
  readonly results: Readonly<Record<number, unknown>>;
  /** By queue, the last command that the state includes. */
  readonly applied: Readonly<Record<string, number>>;
}

/** @param subscriptions those of the update's stream */
export function stateAfter(
  before: ServerState | undefined,
  update: SyncUpdate,
  subscriptions: readonly Subscribed[],
): ServerState {
  const { start, token, position } = update;
  const kept = start === undefined ? before! : { ...start, subscriptions, results: {}, applied: {} };
  return {
    ...kept,
    token,
    position,
    results: { ...kept.results, ...update.results },
    applied: { ...kept.applied, ...update.applied },
  };
}

/** Adds the changes of an update to those of earlier ones. Rows of tables that the client lacks are left out. */
export function collectRows(rows: ServerRows, update: SyncUpdate, tables: Tables): void {
  const known = <A>(byTable: Readonly<Record<string, A>> = {}) =>
    Object.entries(byTable).filter(([table]) => Object.hasOwn(tables, table));
  for (const [table, keys] of known(update.delete))
    for (const key of keys) rows.set(idOfRow({ table, key }), { table, key, row: undefined });
  for (const [table, put] of known(update.put)) {
    const fields = tables[table]!.primaryKey;
    for (const row of put) {
      const one = { table, key: fields.map((field) => row[field]), row };
      rows.set(idOfRow(one), one);
    }
  }
}

export function resumeFrom({ owner, token, subscriptions }: ServerState): SyncResume {
  return { owner, token, subscriptions: subscriptions.map(({ data }) => data) };
}

/** The queries for which the client holds all rows. */
export function queriesWithRows(state: ServerState | undefined): readonly QueryData[] {
  return state?.subscriptions.flatMap(({ data }, i) => (state.served[i] === 'rows' ? [data] : [])) ?? [];
}

/** Whether a state has the effects of a command; undefined if that is not known. */
export function includes(
  state: ServerState | undefined,
  command: QueuedCommand,
  ownClient: string,
): boolean | undefined {
  const { client, sequence, sentAt, sentAfter, acceptedAt } = command;
  if (sentAt === undefined || state === undefined) return false;
  // The own queue is newer than any stored state, and each stream reports on it.
  const applied = state.applied[client] ?? (client === ownClient ? 0 : undefined);
  if (applied !== undefined && applied >= sequence) return true;
  // A server forgets old queues.
  if (acceptedAt !== undefined)
    return acceptedAt.lineage === state.position.lineage && acceptedAt.offset <= state.position.offset;
  // No stream has reported on the queue of a tab that was offline all its life.
  const isOlder = sentAfter?.lineage === state.position.lineage && state.position.offset <= sentAfter.offset;
  return applied === undefined && !isOlder ? undefined : false;
}
