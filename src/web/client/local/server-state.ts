import type { Position, Tables } from '../../../core/facade.js';
import { ANY_CLIENT, type SyncResume, type SyncStart, type SyncUpdate } from '../../protocol/sync.js';
import type { Query } from '../../../query/facade.js';
import type { QueuedCommand } from '../queue/command-queue.js';
import { idOfRow, type ServerRows } from './local-store.js';

export type Subscribed = Pick<Query, 'key' | 'data'>;

/** What the client knows of the server's state, besides its rows. It is stored with them. */
export interface ServerState extends Omit<SyncStart, 'stream'> {
  /** The id of the stream that sent this state. Absent if memoir 0.3 has stored it. */
  readonly stream?: string | undefined;
  /** The subscriptions of the stream that sent this state. */
  readonly subscriptions: readonly Subscribed[];
  /** The digest of the table definitions of the client that received this state. */
  readonly tables?: string;
  /** The digest of each of those tables. Absent if memoir 0.10 or older has stored the state. */
  readonly digests?: Readonly<Record<string, string>>;
  readonly token: string;
  readonly position: Position;
  readonly lastErasure?: number | undefined;
  /** Changes when the user may have lost access to a part of an open history. */
  readonly revokedAt?: number | undefined;
  readonly results: Readonly<Record<number, unknown>>;
  /** By tab, the last command that the state includes. */
  readonly applied: Readonly<Record<string, number>>;
}

/**
 * @param before the state of the same stream, if it has one
 * @param subscriptions those that were asked for, if the update has a `start`
 * @param failed has the indexes of the subscriptions that end with this update
 */
export function stateAfter(
  before: ServerState | undefined,
  { start, token, position, lastErasure, revokedAt, results, applied }: SyncUpdate,
  subscriptions: readonly Subscribed[],
  failed: ReadonlyMap<number, unknown>,
): ServerState {
  const kept = start === undefined ? before! : { ...start, subscriptions, results: resultsFor(subscriptions, before) };
  return {
    ...kept,
    token,
    position,
    lastErasure,
    revokedAt: revokedAt ?? before?.revokedAt,
    served: failed.size === 0 ? kept.served : kept.served.map((served, i) => (failed.has(i) ? 'failed' : served)),
    results: { ...kept.results, ...results },
    applied: { ...before?.applied, ...applied },
  };
}

/** Re-indexes the results of a state to match another list of subscriptions. */
function resultsFor(subscriptions: readonly Subscribed[], state: ServerState | undefined): ServerState['results'] {
  const byKey = new Map(Object.entries(state?.results ?? {}).map(([i, one]) => [state!.subscriptions[+i]!.key, one]));
  return Object.fromEntries(subscriptions.flatMap(({ key }, i) => (byKey.has(key) ? [[i, byKey.get(key)]] : [])));
}

/** False for positions of different lineages, which have no order. */
export function isOlder(position: Position, other: Position | undefined): boolean {
  return position.lineage === other?.lineage && position.offset < other.offset;
}

/** True if results of the earlier state may still be shown: no erasure or restore lies between. */
export function continues(state: ServerState | undefined, before: ServerState | undefined): boolean {
  if (state === undefined || before === undefined) return false;
  return state.position.lineage === before.position.lineage && state.lastErasure === before.lastErasure;
}

/** True if a position is the other one, or a later one of its lineage. */
export function hasReached(position: Position, other: Position): boolean {
  return position.lineage === other.lineage && position.offset >= other.offset;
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

/** Whether a state has the effects of a command; undefined if that is not known. */
export function includes(state: ServerState | undefined, command: QueuedCommand): boolean | undefined {
  const { client, sequence, sentAt, sentAfter, acceptedAt } = command;
  if (state === undefined) return false;
  const applied = state.applied[client];
  if (applied !== undefined && applied >= sequence) return true;
  // Also compare positions, since the server drops long-inactive tabs from `applied`.
  if (acceptedAt !== undefined && hasReached(state.position, acceptedAt)) return true;
  if (applied !== undefined || sentAt === undefined || (ANY_CLIENT in state.applied && state.stream !== undefined))
    return false;
  // Memoir 0.3 has stored this state, which says nothing about the command's tab.
  return sentAfter !== undefined && hasReached(sentAfter, state.position) ? false : undefined;
}
