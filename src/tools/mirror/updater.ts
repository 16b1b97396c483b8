// One transaction of a mirror.
//
// Invariants:
// - The transaction takes the mirror's lock, reads the stored state, and writes rows and the new state together. What
//   it writes follows from the stored state, so a crash, a lost answer or a second process repeats and skips nothing.
// - After each commit, the tables show one state of the store, and the events that its log retains. Without
//   `expireEvents`, they also keep the older events, which only an erasure changes.
// - Batches are applied only to the state before them. In any doubt, everything is compared.
// - A process whose store lags does not take the mirror back.

import { MemoirError, platform, show, sizeOf } from '../../core/facade.js';
import { internalsOf, isInHistory, PAST, type RedactEvent } from '../../store/facade.js';
import { digestOfText } from '../../web/protocol/definitions.js';
import { Comparison } from './comparison.js';
import type { Query, Session } from './databases/database.js';
import { KeptEvents } from './kept-events.js';
import { eventValues, keyOf, rowValues, type Values } from './layout/layout.js';
import { Leftovers } from './leftovers.js';
import { readBatches, timeOfBatch } from './read-batches.js';
import { redactEvents } from './redact-events.js';
import { deleteRows, RowWriter } from './row-writer.js';
import type { MirrorSettings } from './settings.js';
import { readState, writeState, type MadeTable, type State } from './stored-state.js';
import { TableChanges } from './table-changes.js';
import { Takeover } from './takeover.js';

export interface Update {
  readonly state: State;
  readonly warnings?: readonly MemoirError[];
  /** True if this process has left the work to another. */
  readonly standsBy?: boolean;
}

/** A transaction ends with the batch that reaches one of these limits. */
const BATCHES_MAX = 10_000;
const BYTES_MAX = 4 * 2 ** 20;

export class Updater {
  readonly #settings: MirrorSettings;
  readonly #takeover: Takeover;
  /** The newest committed state that this process has written or confirmed. */
  #own: State | undefined;
  /** The offset at which a process with another layout has stopped updating the mirror, and since when. */
  #stalled: { readonly offset: number; readonly since: number } | undefined;
  /** The generation of the last takeover that was reported. */
  #reported = 0;
  /** The erasures of this process that no comparison has followed yet, with the store's head and floor before each. */
  #erasures: readonly { readonly head: number; readonly from: number; readonly redact: RedactEvent }[] = [];

  constructor(settings: MirrorSettings) {
    this.#settings = settings;
    this.#takeover = new Takeover(settings);
  }

  /**
   * @param wasReset true if the state of the store was replaced since the last update
   * @returns undefined while it waits for the lease of a store with another log
   */
  async update(query: Query, wasReset: boolean): Promise<Update | undefined> {
    const { store, database, name } = this.#settings;
    const state = await readState(database, query, name);
    this.#takeover.checkEnvironment(state);
    if (state !== undefined) {
      // If the mirror seems ahead, sync first: another process may have seen more of a shared log.
      if (state.lineage !== store.lineage || state.offset > store.head || state.floor > store.retainedFrom)
        await store.sync?.();
      if (state.lineage !== store.lineage && this.#takeover.mustWait(state, this.#own)) return undefined;
      this.#takeover.checkTables(state);
      if (this.#leavesToOther(state)) return { state, warnings: this.#takeoverWarnings(state), standsBy: true };
    }
    const session = this.#sessionFor(query, state);
    const update = await this.#write(session, state, wasReset);
    const after = this.#takeover.claim(await this.#expireEvents(session, update.state), state);
    if (after !== state) await writeState(session, name, after);
    return { ...update, state: after };
  }

  onCommitted({ state, standsBy = false }: Update): void {
    if (!standsBy) this.#own = state;
    this.#erasures = this.#erasures.filter(({ head }) => head >= state.lastErasure);
  }

  /** Remembers an erasure, since the log may drop further events before the comparison that follows it. */
  expectErasure(redact: RedactEvent): void {
    const { head, retainedFrom } = this.#settings.store;
    this.#erasures = [...this.#erasures, { head, from: retainedFrom, redact }];
  }

  /** @param isErasure false for a search @throws `MirrorFailed` if another store or release has the mirror */
  async redactKeptEvents(query: Query, redact: RedactEvent, isErasure: boolean): Promise<void> {
    const { store, database, name, layout } = this.#settings;
    const state = await readState(database, query, name);
    this.#takeover.checkEnvironment(state);
    if (state?.lineage !== store.lineage || state.digest !== layout.digest) {
      const message = `the mirror ${show(name)} cannot erase from its kept events: another process has taken over`;
      throw new MemoirError('MirrorFailed', message, { reason: 'MirrorFailed' });
    }
    const session = this.#sessionFor(query, state);
    const to = store.retainedFrom;
    await redactEvents(session, this.#settings, state.tables, { from: 0, to, redact });
    if (isErasure) await writeState(session, name, { ...state, erasedBefore: to });
  }

  /** Removes erased values from the files after a commit. It records that afterwards, so a crash skips nothing. */
  async purge({ lineage, lastErasure, purged: before }: State): Promise<void> {
    const { database, name } = this.#settings;
    const purged = `${lineage}/${lastErasure}`;
    if (database.purge === undefined || lastErasure === 0 || purged === before) return;
    await database.purge();
    await database.transaction(name, async (query) => {
      const state = await readState(database, query, name);
      if (state !== undefined) await writeState({ database, query, types: database.types }, name, { ...state, purged });
    });
  }

  #sessionFor(query: Query, state: State | undefined): Session {
    const { database } = this.#settings;
    return { database, query, types: sortsDates(state) ? database.types : (database.unsortedTypes ?? database.types) };
  }

  /** True if this process must leave the mirror to another one on the same log. The one that started last owns it. */
  #leavesToOther(state: State): boolean {
    const { store, layout, timeoutMs } = this.#settings;
    if (state.lineage !== store.lineage) return false;
    const isTakenOver = this.#own?.lineage === store.lineage && state.generation > this.#own.generation;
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
    return [new MemoirError('MirrorFailed', message, { reason: 'MirrorFailed' })];
  }

  async #write(session: Session, state: State | undefined, wasReset: boolean): Promise<Update> {
    const { store, layout, versions } = this.#settings;
    const canContinue =
      state !== undefined &&
      !wasReset &&
      state.digest === layout.digest &&
      (await new TableChanges(session, this.#settings).isIntact()) &&
      // If the history cannot confirm the state, trust it only if this mirror was running, and so saw any restore.
      ((await isInHistory(store, state, store.retainedFrom, (offset) => timeOfBatch(store, offset))) ??
        this.#own !== undefined) &&
      state.lastErasure === store.lastErasure &&
      state.releases === this.#releases() &&
      (state.versions ?? versions()) === versions() &&
      // Check the floor only at startup, or processes with different floors would keep deleting and recopying events.
      (this.#own !== undefined || state.floor <= store.retainedFrom);
    if (!canContinue) return this.#compare(session, state);
    const applied = state.offset === store.head ? state : await applyBatches(session, this.#settings, state);
    return applied === undefined ? this.#compare(session, state) : { state: applied };
  }

  /** Deletes the events of the batches that the log has dropped. */
  async #expireEvents({ database, query }: Session, state: State): Promise<State> {
    const { store, layout, expireEvents } = this.#settings;
    const floor = Math.min(store.retainedFrom, state.offset + 1);
    if (!expireEvents || layout.events.size === 0 || floor <= state.floor) return state;
    for (const { name } of layout.events.values())
      await query(`delete from ${database.table(name)} where _offset < ${database.parameter(0)}`, [floor]);
    return { ...state, floor };
  }

  #releases(): string {
    const { layout, trace } = this.#settings;
    return digestOfText(layout.targets.map((target) => trace(target)?.changes).join());
  }

  async #compare(session: Session, before: State | undefined): Promise<Update> {
    const { layout } = this.#settings;
    const kept = new KeptEvents(session, this.#settings);
    const changes = new TableChanges(session, this.#settings);
    // Read these first, so that a release that arrives meanwhile causes another comparison.
    const releases = this.#releases();
    const versions = this.#settings.versions();
    const made = await changes.apply(before?.tables ?? (await changes.reclaim(kept)), kept);
    const comparison = new Comparison(session, this.#settings);
    const staged = await comparison.stageRows();
    const floor = await comparison.stageEvents(staged, kept.floor);
    await comparison.writeDifferences(kept);
    const leftovers = new Leftovers(session, layout, kept);
    const tables: MadeTable[] = [];
    for (const table of made) tables.push(await leftovers.prune(table));
    const erasures = this.#erasures.filter(({ head }) => head < staged.lastErasure);
    for (const erasure of erasures) await redactEvents(session, this.#settings, tables, { ...erasure, to: kept.floor });
    const erasedBefore = erasures.length > 0 ? kept.floor : (before?.erasedBefore ?? 0);

    const generation = (before?.generation ?? 0) + 1;
    const state = {
      ...staged,
      floor,
      releases,
      versions,
      digest: layout.digest,
      generation,
      tables,
      purged: before?.purged,
      erasedBefore: staged.lastErasure === before?.lastErasure ? before.erasedBefore : undefined,
      sortsDates: sortsDates(before),
    };
    return { state, warnings: [...leftovers.warnings, ...(await kept.warnings(before, state, erasedBefore))] };
  }
}

function sortsDates(state: State | undefined): boolean {
  return state === undefined || state.sortsDates === true;
}

/**
 * Writes the net changes and the events of some batches after a state, and returns the new state. It deletes all old
 * rows before it inserts the new ones, since updates in any order can violate a unique index that a user has added.
 *
 * @returns undefined, without having written, if a batch requires a full `Comparison` instead
 */
async function applyBatches(session: Session, settings: MirrorSettings, state: State): Promise<State | undefined> {
  const { store, layout, isOutdatedBy } = settings;
  const writes = new Map(
    layout.targets.map((target) => [target, { deleted: [] as string[], inserted: new Map<unknown, Values>() }]),
  );
  const last = { lineage: state.lineage, offset: Math.min(store.head, state.offset + BATCHES_MAX) };
  let { offset, at } = state;
  let bytes = 0;
  const past = internalsOf(store)[PAST]?.();
  for await (const batch of readBatches(store, state.offset + 1, last)) {
    if (isOutdatedBy(batch)) return undefined;
    for (const { table, before, after } of batch.changes) {
      const target = layout.tables.get(table);
      if (target === undefined) continue;
      past?.checkChanges(table);
      const { deleted, inserted } = writes.get(target)!;
      const key = keyOf(target, before ?? after!);
      if (!inserted.delete(key)) deleted.push(key);
      if (after !== undefined) inserted.set(keyOf(target, after), rowValues(target, after));
      bytes += sizeOf(after ?? key);
    }
    for (const [target, values] of eventValues(layout, batch)) {
      writes.get(target)!.inserted.set(values.at(-1), values);
      bytes += sizeOf(values);
    }
    ({ offset, at } = batch);
    if (bytes >= BYTES_MAX) break;
  }

  for (const [target, { deleted, inserted }] of writes) {
    await deleteRows(session, target, deleted);
    const writer = new RowWriter(session, target);
    for (const values of inserted.values()) await writer.add(values);
    await writer.flush();
  }
  return { ...state, offset, at };
}
