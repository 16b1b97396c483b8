// One transaction of a mirror.
//
// Invariants:
// - The transaction takes the mirror's lock, reads the stored state, and writes rows and the new state together. What
//   it writes follows from the stored state, so a crash, a lost answer or a second process repeats and skips nothing.
// - After each commit, the tables show one state of the store.
// - Batches are applied only to the state before them. In any doubt, everything is compared.
// - A process whose store lags does not take the mirror back.

import { MemoirError } from '../entries/index.js';
import { isSameLog, platform, show } from '../entries/internal.js';
import { digestOfText } from '../protocol/definitions.js';
import { applyBatches } from './apply-batches.js';
import { Comparison } from './comparison.js';
import type { Session } from './databases/database.js';
import { Leftovers } from './leftovers.js';
import { idOf } from './origins.js';
import { readBatches } from './read-batches.js';
import type { MirrorSettings } from './settings.js';
import { readState, writeState, type MadeTable, type State } from './stored-state.js';
import { TableChanges } from './table-changes.js';

export interface Update {
  readonly state: State;
  readonly warnings?: readonly MemoirError[];
  /** True if this process has left the work to another. */
  readonly standsBy?: boolean;
}

export class Updater {
  readonly #settings: MirrorSettings;
  /** The newest committed state that this process has written or confirmed. */
  #own: State | undefined;
  /** Since when a process with another layout has left the mirror behind the store, at this offset. */
  #stalled: { readonly offset: number; readonly since: number } | undefined;
  /** The generation of the last takeover that was reported. */
  #reported = 0;

  constructor(settings: MirrorSettings) {
    this.#settings = settings;
  }

  /** @param wasReset true if the state of the store was replaced since the last update */
  async update(session: Session, wasReset: boolean): Promise<Update> {
    const { store, name, lastRestore } = this.#settings;
    const state = await readState(session, name);
    if (state !== undefined) {
      // Another process may know more of a shared log.
      if (state.lineage !== store.lineage || state.offset > store.head || state.lastRestore !== lastRestore())
        await store.sync?.();
      if (this.#leavesToOther(state)) return { state, warnings: this.#takeoverWarnings(state), standsBy: true };
    }
    const update = await this.#write(session, state, wasReset);
    if (update.state !== state) await writeState(session, name, update.state);
    return update;
  }

  onCommitted({ state, standsBy = false }: Update): void {
    if (!standsBy) this.#own = state;
  }

  /** Of processes that disagree, the one that began last has the mirror. @throws `Conflict` */
  #leavesToOther(state: State): boolean {
    const { store, layout, name, timeoutMs } = this.#settings;
    const isTakenOver = this.#own?.lineage === store.lineage && state.generation > this.#own.generation;
    if (state.lineage !== store.lineage) {
      if (!isTakenOver) return false;
      const message = `a store with another log has taken over the mirror ${show(name)}: give each its own \`name\``;
      throw new MemoirError('Conflict', message, { reason: 'MirrorFailed', lineage: state.lineage });
    }
    if (state.offset > store.head) {
      // Either this store lags, or its log has gone back. A store that writes does not lag.
      const wasFurther = this.#own?.lineage === store.lineage && this.#own.offset > store.head;
      return !wasFurther && !('transact' in store);
    }
    if (!isTakenOver || state.digest === layout.digest) return false;
    if (state.offset === store.head) return true;
    if (this.#stalled?.offset !== state.offset) this.#stalled = { offset: state.offset, since: platform.elapsed() };
    return platform.elapsed() - this.#stalled.since < timeoutMs;
  }

  #takeoverWarnings({ digest, generation }: State): MemoirError[] {
    const { layout, name } = this.#settings;
    if (digest === layout.digest || generation === this.#reported) return [];
    this.#reported = generation;
    const message =
      `the mirror ${show(name)} stands by, as one with other definitions or options has taken over. That is normal ` +
      'during a deployment. If they are different mirrors, give each a `name` of its own';
    return [new MemoirError('Conflict', message, { reason: 'MirrorFailed' })];
  }

  async #write(session: Session, state: State | undefined, wasReset: boolean): Promise<Update> {
    const { store, layout, lastRestore } = this.#settings;
    const isInHistory = state !== undefined && (await this.#isInHistory(state));
    const canContinue =
      isInHistory &&
      !wasReset &&
      state.digest === layout.digest &&
      (await new TableChanges(session, this.#settings).isIntact()) &&
      state.lineage === store.lineage &&
      state.lastErasure === store.lastErasure &&
      !isRestoredSince(state, lastRestore()) &&
      state.releases === this.#releases(state.tables) &&
      state.offset + 1 >= store.retainedFrom;
    if (!canContinue) return this.#compare(session, state, isInHistory);
    return { state: state.offset === store.head ? state : await applyBatches(session, this.#settings, state) };
  }

  #releases(tables: readonly MadeTable[]): string {
    const { layout, trace, traceEvent } = this.#settings;
    const used = layout.targets.map((target) => trace(target));
    const unused = tables.filter(({ name, isEvent }) => isEvent && !layout.targets.some((one) => one.name === name));
    const traces = [...used, ...unused.map((table) => traceEvent(idOf(table)))];
    return digestOfText(traces.map((one) => one?.changes).join());
  }

  /** False if the state is known not to be one of the store's past. */
  async #isInHistory(state: State): Promise<boolean> {
    const { store } = this.#settings;
    // A crash can take only the newest batches of a log.
    if (state.lineage !== store.lineage) return isSameLog(state.lineage, store.lineage);
    if (state.offset >= store.head) return state.offset === store.head && state.at === store.lastBatch()?.at;
    if (state.offset < store.retainedFrom) return true;
    for await (const { at } of readBatches(store, state.offset, state)) if (at !== state.at) return false;
    return true;
  }

  async #compare(session: Session, before: State | undefined, isInHistory: boolean): Promise<Update> {
    const { layout, name } = this.#settings;
    const changes = new TableChanges(session, this.#settings);
    // First, so that a release that arrives meanwhile causes another comparison. So does a renamed table of events.
    const releases = this.#releases(before?.tables ?? []);
    const made = await changes.apply(before?.tables ?? (await changes.reclaim()));
    const comparison = new Comparison(session, this.#settings);
    const staged = await comparison.stageRows();
    const floor = await comparison.stageEvents(staged);
    const isSameHistory = before !== undefined && isInHistory && isSameLog(before.lineage, staged.lineage);
    // Nothing tells which of the events that the log has dropped contain erased values.
    const keepsOldEvents =
      isSameHistory && before.lastErasure === staged.lastErasure && !isRestoredSince(before, staged.lastRestore);
    await comparison.writeDifferences(keepsOldEvents ? floor : 0);
    const leftovers = new Leftovers(session, this.#settings, changes.setAside);
    const tables: MadeTable[] = [];
    for (const table of made) tables.push(await leftovers.prune(table, keepsOldEvents));

    const warnings = [...leftovers.warnings];
    if (isSameHistory && before.offset + 1 < floor) warnings.push(missedEventsError(name, before.offset + 1, floor));
    const generation = (before?.generation ?? 0) + 1;
    const lastRestore = staged.lastRestore ?? before?.lastRestore;
    return { state: { ...staged, lastRestore, releases, digest: layout.digest, generation, tables }, warnings };
  }
}

/** A restore of a store into itself keeps the lineage, and is how values leave a log that cannot be rewritten. */
function isRestoredSince(state: State, lastRestore: string | undefined): boolean {
  return lastRestore !== undefined && lastRestore !== state.lastRestore;
}

function missedEventsError(name: string, requested: number, floor: number): MemoirError {
  const message =
    `the mirror ${show(name)} lacks the events of batches ${requested} to ${floor - 1}, which the log removed before ` +
    'they were mirrored: raise `keep` or `retain`';
  return new MemoirError('OffsetCompacted', message, { requested, floor });
}
