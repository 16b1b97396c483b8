// One state of the server with its rows, in the object stores `state` and `rows`. All tabs of a user share it.
//
// Invariants:
// - Each write reads the stored state in its own transaction. Changed rows are written only over the very state that
//   they have changed, which its token identifies. Otherwise all rows are replaced, or none.
// - No state replaces a newer one of its lineage. One of another lineage replaces it only if it has arrived after this
//   tab saw that lineage stored.

import { answerTo, equalPlain, type IndexedDb, type ObjectStores } from '../../../core/facade.js';
import { HEARTBEAT_MS } from '../../protocol/sync.js';
import type { ServerRows } from '../local/local-store.js';
import { isHidden } from '../browser/page.js';
import { hasReached, isOlder, type ServerState } from '../local/server-state.js';
import { DELETED, STATE, type StoredContent, type StoredState } from './stored-content.js';

/**
 * How long the stored state may lag before another tab replaces it, in ms. The tab that wrote it can update it
 * incrementally, and does so at least with each heartbeat. So others take over only if that tab has stopped.
 */
const TAKEOVER_MS = 1.5 * HEARTBEAT_MS;

const CONTENT = ['subscriptions', 'results', 'applied', 'lastErasure'] as const;

export interface RowSource {
  readonly state: ServerState | undefined;
  serverRows(): ServerRows;
}

/** Deletes the stored rows, if there are any, and returns the state that is stored afterwards. */
export function deleteStoredRows(database: IndexedDb<StoredContent>): Promise<StoredState> {
  const work = async ({ state, rows }: ObjectStores<StoredContent>): Promise<StoredState> => {
    await answerTo(state.get(STATE)); // `transact` requires a request before work that both deletes and puts
    rows.clear();
    state.put(DELETED, STATE);
    return DELETED;
  };
  return database.transact('readwrite', work, ['state', 'rows']);
}

export class StoredRows {
  /** The stored state, as this tab saw it last. */
  stored: StoredState | undefined;
  readonly #database: IndexedDb<StoredContent>;
  readonly #source: RowSource;
  readonly #onDue: () => void;
  /** The tab's state at the last write, and its rows that have changed since; undefined if all may have. */
  #base: ServerState | undefined;
  #changed: ServerRows | undefined = new Map();
  #last: ServerState | undefined;
  /** The lineage that was stored when the tab's state arrived. */
  #replaceableLineage: string | undefined;
  /** The newest state that differs from the one before it in more than its position. */
  #needed: ServerState | undefined;
  /** A state that this tab no longer waits for another tab to store. If it is still missing, this tab writes. */
  #overdue: ServerState | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** True if the user has switched to this tab, or its queries have changed. A reload must then find its rows. */
  #isInUse = false;
  #isRewound = false;

  /** @param onDue asks for a call of `write` */
  constructor(database: IndexedDb<StoredContent>, source: RowSource, onDue: () => void) {
    this.#database = database;
    this.#source = source;
    this.#onDue = onDue;
  }

  /** Call with the state that was read at the start, after the tab may have taken it over. */
  restore(stored: StoredState | undefined): void {
    this.stored = stored;
    // The tab's state is a copy of the stored one, or of a part, if it has the very same position object.
    if (stored?.position === this.#source.state?.position) this.#base = this.#last = this.#source.state;
    else if (this.#source.state !== undefined) this.note(undefined);
  }

  /**
   * Call after each update.
   *
   * @param changed undefined if all rows were replaced
   * @param client the id of this tab
   */
  note(changed: ServerRows | undefined, isRewound = false, client = ''): void {
    const state = this.#source.state!;
    const differs = (name: keyof ServerState): boolean => !equalPlain(state[name], this.#last?.[name]);
    if (changed === undefined) this.#changed = undefined;
    for (const [id, row] of changed ?? []) this.#changed?.set(id, row);
    if (changed?.size !== 0 || CONTENT.some(differs)) this.#needed = state;
    if (differs('subscriptions') || differs('tables')) this.markAsInUse();
    // Store the effects of a confirmed command at once: after a reload, the page may be unable to rerun it.
    if ((state.applied[client] ?? 0) > (this.#last?.applied[client] ?? 0)) this.stopWaiting();
    this.#replaceableLineage = this.stored?.position.lineage;
    this.#isRewound ||= isRewound;
    this.#last = state;
  }

  /** Call when the tab has deleted its state. */
  forgetState(): void {
    this.#base = this.#last = this.#needed = this.#changed = undefined;
    this.stopWaiting();
  }

  markAsInUse(): void {
    this.#isInUse = !isHidden();
  }

  /** Ends the takeover delay, so that the next write brings the stored state up to date. */
  stopWaiting(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#overdue = this.#needed;
  }

  /** Calls must not overlap. */
  async write(): Promise<void> {
    if (this.#source.state === undefined) return;
    const work = async (stores: ObjectStores<StoredContent>): Promise<StoredState | undefined> => {
      const stored = await answerTo(stores.state.get(STATE));
      return this.#source.state === undefined ? stored : this.#writeOver(stored, stores);
    };
    this.stored = await this.#database.transact('readwrite', work, ['state', 'rows']);
    if (this.#isOwn(this.stored)) this.#isRewound = false;
    this.#isInUse &&= this.#lacksQueries(this.stored);
    const needed = this.#needed;
    if (needed === undefined || this.#isStored(needed, this.stored)) return;
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#overdue = needed;
      this.#onDue();
    }, TAKEOVER_MS);
  }

  async clear(): Promise<void> {
    clearTimeout(this.#timer);
    const work = ({ state, rows }: ObjectStores<StoredContent>) => [state.delete(STATE), rows.clear()];
    await this.#database.transact('readwrite', work, ['state', 'rows']);
    this.stored = undefined;
  }

  /**
   * Writes this tab's state if needed, and returns the state that is stored afterwards. If the transaction fails, the
   * stored state will not match `#base`, so the next write is not incremental.
   */
  #writeOver(stored: StoredState | undefined, stores: ObjectStores<StoredContent>): StoredState | undefined {
    const state = this.#source.state!;
    const isBase = stored?.isChecked && stored.token === this.#base?.token && stored.tables === state.tables;
    const changed = isBase ? this.#changed : undefined;
    const hasNews = state !== this.#base;
    this.#base = state;
    this.#changed = new Map();
    if (!(isBase && hasNews && !this.#mustKeep(stored, state)) && !this.#replaces(stored, state)) return stored;
    if (changed === undefined) stores.rows.clear();
    for (const [id, one] of changed ?? this.#source.serverRows())
      if (one.row === undefined) stores.rows.delete(id);
      else stores.rows.put(one, id);
    stores.state.put({ ...state, isChecked: true }, STATE);
    return { ...state, isChecked: true };
  }

  #mustKeep({ position }: StoredState, state: ServerState): boolean {
    if (position.lineage !== state.position.lineage) return position.lineage !== this.#replaceableLineage;
    return isOlder(state.position, position) && !this.#isRewound;
  }

  /** Whether it is worth writing all rows. */
  #replaces(stored: StoredState | undefined, state: ServerState): boolean {
    // A state that the tab has only restored is never written.
    if (this.#needed === undefined) return false;
    if (stored === undefined || this.#isRewound) return true;
    if (this.#mustKeep(stored, state)) return false;
    if ((stored.lastErasure ?? 0) < (state.lastErasure ?? 0)) return true;
    if (!stored.isChecked || (this.#overdue !== undefined && !this.#isStored(this.#overdue, stored))) return true;
    return this.#isInUse && this.#lacksQueries(stored);
  }

  #isOwn(stored: StoredState | undefined): boolean {
    return stored?.token === this.#source.state?.token;
  }

  #lacksQueries(stored: StoredState | undefined): boolean {
    const { tables, subscriptions = [] } = this.#source.state ?? {};
    const keys = new Set(stored?.tables === tables ? stored?.subscriptions.map(({ key }) => key) : []);
    return subscriptions.some(({ key }) => !keys.has(key));
  }

  #isStored({ position }: ServerState, stored: StoredState | undefined): boolean {
    return stored !== undefined && hasReached(stored.position, position);
  }
}
