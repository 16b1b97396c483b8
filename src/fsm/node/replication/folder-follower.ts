// Brings the folder and the store of a node to the end of the replicated log.
//
// - A folder that is ahead, as after a restart, skips the batches that it has.
// - A folder that lacks batches gets a history that was prepared, or copies the leader's. The consensus library is not
//   blocked meanwhile, since it may need its thread to find that leader. Later batches wait in memory.
// - A folder whose lineage the log has not reached is left as it is. It is ahead, or belongs to another cluster.
// - A store that is behind loads the folder once the node has caught up. Only a failure of that load means that the
//   data do not fit the release.

import { createWarning, messageOf, type MemoirError, type WrittenSchema } from '../../../core/facade.js';
import { copyHistory, type NextHistory } from '../../../store/facade.js';
import { leaderHistory, type ExchangeHost } from '../history/history-exchange.js';
import type { NodeState } from '../node-state.js';
import { refused } from '../refusals.js';
import { sleep } from '../runtime.js';
import type { Upgrade } from '../../upgrade/upgrade.js';
import { readClusterSnapshot, type FolderListing, type ListedHistory } from './cluster-snapshot.js';
import type { HistoryEnd } from './messages.js';
import type { Removal, ReplicatedState } from './replicated-state.js';

type FolderHost = ExchangeHost &
  Pick<
    NodeState,
    | 'askAgain'
    | 'changed'
    | 'checkRunning'
    | 'closed'
    | 'giveUpStore'
    | 'isLeader'
    | 'isRunning'
    | 'leader'
    | 'log'
    | 'onProgress'
    | 'process'
    | 'report'
    | 'runtime'
    | 'settings'
    | 'state'
    | 'store'
  > & {
    readonly compaction: { dropUpTo(entry: number): void };
    readonly upgrade: Pick<Upgrade, 'catchUp' | 'isDue' | 'isUnverified' | 'onVerified'>;
    readonly leadership: { readonly isAlone: boolean } | undefined;
  };

/** Above this size of the batches that wait for a copy, the consensus library is blocked again. */
const WAITING_BYTES_MAX = 2 ** 26;

/** For how long a leader may fail to supply the history, or this node may lead without it, in ms. */
const FAILING_MS = 60_000;
const BLOCKING_MS = 10_000;

const RETRY_MS = 100;

export interface CommittedGroup {
  readonly lineage: string;
  readonly first: number;
  readonly bodies: readonly Uint8Array[];
  readonly schema: WrittenSchema;
}

interface Gap {
  readonly end: HistoryEnd;
  /** The content of a snapshot of the consensus library, for the case that no leader has the history. */
  readonly fallback: ListedHistory | undefined;
  /** The groups after `end`. */
  readonly waiting: CommittedGroup[];
  bytes: number;
  /** True if only the store lacks batches. */
  readonly reloads?: true;
}

export class FolderFollower {
  /** Why the history has not been copied yet. */
  problem: string | undefined;
  readonly #host: FolderHost;
  #gap: Gap | undefined;
  #filling: Promise<void> | undefined;

  constructor(host: FolderHost) {
    this.#host = host;
  }

  /** True if the folder has, or is about to write, every batch that the log has delivered. */
  get isCurrent(): boolean {
    return this.#gap === undefined;
  }

  /** True if the store ignores batches until it has loaded the folder. */
  get isStoreBehind(): boolean {
    return this.#host.store?.isBehind === true;
  }

  /** True if the folder has a lineage that the log has not reached, or will never reach. */
  get isOfOtherLineage(): boolean {
    const { log, state, upgrade } = this.#host;
    return this.isCurrent && log.head > 0 && log.lineage !== state.lineage && !upgrade.isDue;
  }

  async list(): Promise<FolderListing> {
    const { log, state } = this.#host;
    const { lineage, head, schema } = log;
    await log.flush();
    const { floor, snapshots } = await log.source.list();
    const erased = lineage === state.lineage ? state.erased : undefined;
    return { lineage, head, schema, erased, floor, snapshots: snapshots.filter((offset) => offset <= head) };
  }

  /** @param isOwn true if the store has made the batches */
  add(group: CommittedGroup, isOwn = false): void {
    const gap = this.#gap;
    if (gap !== undefined) {
      gap.waiting.push(group);
      gap.bytes += group.bodies.reduce((sum, { length }) => sum + length, 0);
      return;
    }
    const host = this.#host;
    const { log } = host;
    const known = log.head + 1 - group.first;
    if (log.lineage !== group.lineage || (known > 0 && known >= group.bodies.length)) return;
    const bodies = known > 0 ? group.bodies.slice(known) : group.bodies;
    log.add(bodies, group.schema);
    if (isOwn || this.isStoreBehind) return;
    host.store?.receive(bodies, group.schema);
    this.#hurryReload();
  }

  /** The writer of the log has caught up by definition. Any other node asks the leader now. */
  #hurryReload(): void {
    const host = this.#host;
    if (!this.isStoreBehind) return;
    if (host.state.writer === host.process) this.reloadIfBehind();
    else host.askAgain.notify();
  }

  /** Call it when the node has caught up. */
  reloadIfBehind(): void {
    if (!this.isStoreBehind || this.#gap !== undefined) return;
    const { lineage, head } = this.#host.log;
    this.#gap = { end: { lineage, head }, fallback: undefined, waiting: [], bytes: 0, reloads: true };
    this.#startFilling();
  }

  /** Call it when the log has jumped to a position. The batches that follow wait until the folder has reached it. */
  require({ lineage, head }: HistoryEnd, fallback?: ListedHistory): void {
    const gap = this.#gap;
    // A claim adds no batch.
    if (gap !== undefined && fallback === undefined && isEndOf(gap, { lineage, head })) return;
    if (gap === undefined && !this.#lacks({ lineage, head })) return;
    this.#gap = { end: { lineage, head }, fallback, waiting: [], bytes: 0 };
    this.#startFilling();
  }

  /** Call it when the consensus library has delivered a snapshot. */
  onSnapshot({ lineage, head, schema }: ReplicatedState, content: ListedHistory): void {
    this.require({ lineage, head }, content);
    // A folder that has all batches can still lack a release, since a leader records its release without a batch.
    if (schema !== undefined && schema.fingerprint !== this.#host.log.schema?.fingerprint)
      this.add({ lineage, first: head + 1, bodies: [], schema });
  }

  /** Call it when the log has switched to another history. @param content its newest part, if the entry has that */
  onReplaced(content: Uint8Array | undefined): void {
    this.require(this.#host.state, content && readClusterSnapshot(content).content);
  }

  /** Resolves when the node can take more entries. */
  async backlog(): Promise<void> {
    const host = this.#host;
    while (this.#isFull && host.isRunning) await host.changed.next(host.closed);
    await (host.log.backlog() ?? host.store?.stall);
  }

  async whenIdle(): Promise<void> {
    await this.#filling;
  }

  get #isFull(): boolean {
    return this.#gap !== undefined && this.#gap.bytes > WAITING_BYTES_MAX;
  }

  #lacks({ lineage, head }: HistoryEnd): boolean {
    const { log, state, upgrade } = this.#host;
    if (upgrade.isUnverified) return true;
    return log.lineage === lineage ? log.head < head : log.head === 0 || state.earlier.includes(log.lineage);
  }

  #startFilling(): void {
    this.#filling ??= this.#fillGaps().finally(() => {
      this.#filling = undefined;
      // Another gap may have opened since the loop has ended.
      if (this.#gap !== undefined && this.#host.isRunning) this.#startFilling();
    });
  }

  async #fillGaps(): Promise<void> {
    const host = this.#host;
    let failingMs = 0;
    const hasFolder = host.settings.hasFolder;
    const giveUp = (error: unknown): void => host.giveUpStore(error);
    for (let gap = this.#gap; gap !== undefined && host.isRunning; gap = this.#gap) {
      const start = host.runtime.elapsed();
      try {
        const isOnItsOwn = !hasFolder || failingMs > FAILING_MS || host.leadership?.isAlone === true;
        if (this.#lacks(gap.end)) await this.#fill(gap, isOnItsOwn);
        else if (this.isStoreBehind && gap.reloads) await host.store!.reload().catch(giveUp);
        else this.#close(gap);
        failingMs = 0;
      } catch (error) {
        this.problem = messageOf(error);
        await sleep(host.runtime, RETRY_MS, host.closed);
        // Without a leader, the wait has no limit, unless this node may be the reason that there is none.
        const isBlocking = host.isLeader || this.#isFull;
        const weight = isBlocking ? FAILING_MS / BLOCKING_MS : Number(host.leader !== undefined);
        failingMs += weight * (host.runtime.elapsed() - start);
      }
      host.onProgress();
    }
  }

  #close(gap: Gap): void {
    this.#gap = this.problem = undefined;
    for (const group of gap.waiting) this.add(group);
    this.#hurryReload();
    this.#host.askAgain.notify();
  }

  /** Takes one step towards the end of a gap. */
  async #fill({ end, fallback }: Gap, usesFallback: boolean): Promise<void> {
    const host = this.#host;
    const { log, state, store, upgrade } = host;
    if (await upgrade.catchUp(usesFallback && fallback === undefined)) return;
    if (log.head === 0 && log.lineage !== end.lineage) {
      await (store?.adoptLineage(end.lineage) ?? log.swap(end.lineage));
      // A folder with a log file keeps its lineage, although it has no batches. A copy replaces it.
      if (log.lineage === end.lineage) return;
    }
    const { replaced } = state;
    const prepared =
      replaced && !upgrade.isUnverified && this.#lacks(replaced) && (await log.files.erasure.findPrepared(replaced.id));
    if (prepared) {
      await this.swap(prepared, state.erased?.offset === replaced.head ? state.erased : undefined);
      return host.compaction.dropUpTo(state.entry);
    }
    if (!usesFallback || fallback === undefined) return await this.#copy(await leaderHistory(host));
    await this.#copy(fallback);
    if (log.floor > 1 && host.settings.hasFolder) host.report(historyIncomplete(log.floor, this.problem));
  }

  async #copy({ listing, read, isPartial = false }: ListedHistory): Promise<void> {
    const { log, upgrade } = this.#host;
    const { lineage, head, schema } = listing;
    if (!this.#lacks(listing)) throw refused('the leader has not caught up');
    const isSameLog = lineage === log.lineage;
    const erased = isSameLog && (listing.erased?.offset ?? 0) > log.head ? listing.erased : undefined;
    const staged = await copyHistory({
      source: { list: () => Promise.resolve(listing), read },
      stage: (...given) => log.runExclusive(() => log.files.stageHistory(...given)),
      end: { lineage, offset: head },
      head: isSameLog && erased === undefined && !isPartial && !upgrade.isUnverified ? log.head : 0,
    });
    await this.swap({ commit: () => staged.commit(), schema }, erased);
    await upgrade.onVerified();
  }

  /** @param erased set if the history has an erasure that the folder lacks */
  async swap(next: NextHistory, erased?: Removal): Promise<void> {
    const host = this.#host;
    const { log, store } = host;
    host.checkRunning();
    if (erased !== undefined) await log.files.erasure.markStarted(erased.index);
    await (store?.swap(next, erased !== undefined) ?? log.swap(next));
  }
}

function isEndOf({ end, waiting }: Gap, { lineage, head }: HistoryEnd): boolean {
  return lineage === end.lineage && head === waiting.reduce((last, { bodies }) => last + bodies.length, end.head);
}

function historyIncomplete(floor: number, problem: string | undefined): MemoirError {
  const message = `this node has installed a snapshot, so its history begins at offset ${floor}: ${problem}`;
  return createWarning('HistoryIncomplete', { floor }, message);
}
