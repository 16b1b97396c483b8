// Decides whether a process may write to a mirror that another one has written.
//
// Invariants:
// - A mirror's `environment` never changes. If it has none, only a store with the same log can set it.
// - A process that shares no table with the mirror never takes it over. Only the same log can change its prefix.
// - A log that began empty never takes over the data of another log, unless both are only in memory.
// - Otherwise, the process that started last owns it, unless its store is an older copy of one that holds the lease.
// - Closing does not end the lease, which all processes of a log share.
// - A process that a store with another log has displaced comes back once it has new batches and the lease has ended.
// - The lease is compared with the clock of another machine. A wrong clock only brings a takeover earlier or later: the
//   lock, not the lease, keeps the tables consistent.

import { isCopiedLog, isRestoredLog, isSameLog, MemoirError, platform, show } from '../../core/facade.js';
import { isFormer, originOf } from './origins.js';
import type { MirrorSettings } from './settings.js';
import type { State } from './stored-state.js';

/** How often a lease is renewed within its duration. */
export const RENEWALS = 3;

export class Takeover {
  readonly #settings: MirrorSettings;
  readonly #firstHead: number;
  /** The end of the lease for which this process first waited. */
  #awaited: number | undefined;
  /** False while the store is a node that may not know the lineage of its cluster. */
  #hasJoined = false;

  constructor(settings: MirrorSettings) {
    this.#settings = settings;
    this.#firstHead = settings.store.head;
    void settings.whenJoined().then(() => (this.#hasJoined = true));
  }

  /** @throws `MirrorFailed` */
  checkEnvironment(state: State | undefined): void {
    const { store, environment, environmentMismatch } = this.#settings;
    const mismatch = environmentMismatch();
    if (mismatch !== undefined) throw this.#conflict(`waits, because ${mismatch}`);
    if (state === undefined || state.environment === environment) return;
    if (state.environment === undefined && isSameLog(store.lineage, state.lineage)) return;
    const owner =
      state.environment === undefined
        ? 'another log without an environment'
        : `the environment ${show(state.environment)}`;
    throw this.#conflict(
      `waits, because its tables belong to ${owner}: give it another database or schema. If the tables are a copy, ` +
        'or the name has changed, delete its row in memoir_mirrors',
    );
  }

  /** @throws `MirrorFailed` if taking over would empty all tables */
  checkTables({ lineage, tables }: State): void {
    const { store, layout, prefix, trace } = this.#settings;
    const renamable = isSameLog(store.lineage, lineage)
      ? tables
      : tables.filter(({ name, source }) => name === prefix + source!);
    const isKept = layout.targets.some((target) => {
      const wanted = originOf(target, trace(target));
      return tables.some(({ name }) => name === target.name) || renamable.some((made) => isFormer(made, wanted));
    });
    if (isKept) return;
    throw this.#conflict(
      `has only other tables (${tables.map(({ name }) => name).join(', ')}), which this one would empty: give each ` +
        'mirror its own `name`. If this one replaces the other, delete its row in memoir_mirrors',
    );
  }

  /**
   * For a state of another lineage: true while it is not known whether the process that wrote it still runs, or which
   * log this store has.
   *
   * @param own the newest state that this process has written or confirmed
   * @throws `MirrorFailed` if that process keeps the mirror, or if this store has other data
   */
  mustWait(state: State, own: State | undefined): boolean {
    const { store } = this.#settings;
    if (store.lineage === '' || !this.#hasJoined) return true;
    if (this.#isUnrelated(state, own)) {
      throw this.#conflict(
        'waits, because its tables have the data of another log, and may be their only copy. If the volume or the ' +
          "database of this store is missing, mount or restore it. To replace the data, delete the mirror's row in " +
          'memoir_mirrors',
        state,
      );
    }
    const isHeld = (state.heldUntil ?? 0) > platform.clock();
    if (own?.lineage === store.lineage && state.generation > own.generation) {
      if (!isHeld && store.head > own.offset) return false;
      throw this.#conflict('was taken over by a store with another log: give each its own `name`', state);
    }
    if (own !== undefined || !isHeld || !this.#wouldRewind(state)) return false;
    this.#awaited ??= state.heldUntil;
    if (this.#awaited === state.heldUntil) return true;
    throw this.#conflict(
      'waits, because this store is an older copy, and the original still writes to the mirror: give it another ' +
        'database or schema, or stop the original',
      state,
    );
  }

  /** Adds the environment and the original log, and renews the lease if that is due or the state is written anyway. */
  claim(state: State, stored: State | undefined): State {
    const { environment, timeoutMs, isStored } = this.#settings;
    const heldUntil = platform.clock() + timeoutMs;
    const isFresh = heldUntil - (state.heldUntil ?? 0) < timeoutMs / RENEWALS;
    if (state === stored && isFresh && state.environment === environment) return state;
    const original = isStored && !isCopiedLog(state.lineage) ? state.lineage : stored?.original;
    return { ...state, environment, heldUntil, original };
  }

  /** True if this store neither continues the mirrored log nor restores it, as on an empty volume. */
  #isUnrelated({ lineage, offset, original }: State, own: State | undefined): boolean {
    const { store, isStored } = this.#settings;
    if (offset === 0 || isRestoredLog(store.lineage)) return false;
    if ([lineage, original, own?.lineage].some((one) => one !== undefined && isSameLog(one, store.lineage)))
      return false;
    // This store has written the mirror, so its lineage comes from a restore with the option `lineage`.
    if (own !== undefined && 'transact' in store) return false;
    // A store in memory has a new log at every start.
    return isStored || original !== undefined;
  }

  /** True if this store is an older copy of the mirrored log: from a point-in-time recovery, or another restore. */
  #wouldRewind({ lineage, offset }: State): boolean {
    const own = this.#settings.store.lineage;
    return offset > this.#firstHead && (isCopiedLog(own) || isSameLog(own, lineage));
  }

  #conflict(what: string, other?: State): MemoirError {
    const fields = { reason: 'MirrorFailed', ...(other && { lineage: other.lineage }) } as const;
    return new MemoirError('MirrorFailed', `the mirror ${show(this.#settings.name)} ${what}`, fields);
  }
}
