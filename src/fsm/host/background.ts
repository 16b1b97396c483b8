import { Cancellation, MemoirError } from '../../core/facade.js';
import type { Consensus } from './consensus.js';
import { REPORT_MS, type Report } from './leader/members.js';
import type { NodeMachines } from './node-machines.js';
import type { NodeState } from './node-state.js';
import { isRefusal } from './proposals.js';
import type { Releases } from './releases.js';
import type { LeaderClient } from './requests.js';
import { sleep, Wakeup, type Runtime } from './runtime.js';

export interface BackgroundParts {
  readonly consensus: Consensus;
  readonly client: LeaderClient;
  readonly machines: NodeMachines;
  readonly releases: Releases;
  readonly state: NodeState;
  readonly runtime: Runtime;
  readonly isStale: () => boolean;
}

/** The pause after a failed compaction, in ms. */
const RETRY_MS = 5000;

/** What every node does in the background: it reports to the leader, and deletes what the log says to delete. */
export class Background {
  readonly #parts: BackgroundParts;
  readonly #stopped = new Cancellation();
  readonly #reportDue: Wakeup;
  readonly #compacting: Promise<void>;
  /** The index up to which the consensus library has deleted its entries. */
  #compacted = 0;
  #staleReportAt: number | undefined;

  constructor(parts: BackgroundParts) {
    this.#parts = parts;
    this.#reportDue = new Wakeup(parts.runtime);
    void this.#keepReporting();
    this.#compacting = this.#keepCompacting();
  }

  reportNow(): void {
    this.#reportDue.notify();
  }

  /** Resolves when no work is running. */
  stop(): Promise<void> {
    this.#stopped.abort();
    return this.#compacting;
  }

  async #keepReporting(): Promise<void> {
    const { state } = this.#parts;
    while (!this.#stopped.aborted) {
      // The next report repeats one that fails or hangs.
      this.#report().catch(() => undefined);
      this.#reportIfStale();
      // The leader may learn of its election after the others.
      await this.#reportDue.next(this.#stopped, state.hasReported ? REPORT_MS : REPORT_MS / 10);
    }
  }

  async #report(): Promise<void> {
    const { consensus, client, machines, releases, state, runtime } = this.#parts;
    const { divergedAt } = state.digests;
    const report: Report = {
      kind: 'report',
      id: consensus.id,
      clock: runtime.clock(),
      appliedIndex: machines.current.fsm.appliedIndex,
      releases: releases.all.map(({ number }) => number),
      digests: releases.all.map(({ digest }) => digest),
      deletedBefore: state.deletedBefore,
      ...(state.halted && { halted: state.halted.message }),
      ...(divergedAt !== undefined && { divergedAt }),
    };
    const sentAt = runtime.elapsed();
    const { members, index, notReady } = await client.ask(report);
    if (members.length === 0) return;
    const { freshness } = state;
    const counts = freshness.hasStarted || notReady === undefined;
    state.members = members;
    state.leaderNotReady = notReady;
    state.hasReported = counts;
    if (counts && members.some(({ id }) => id === consensus.id)) freshness.onLeaderIndex(index, sentAt);
    if (machines.current.isActive) freshness.onApplied(machines.current.fsm.appliedIndex);
    state.changed.notify();
  }

  /** Once for each outage, and not at once: a process that has paused is stale only until its next report. */
  #reportIfStale(): void {
    const { state, runtime, isStale } = this.#parts;
    const now = runtime.elapsed();
    if (!isStale()) this.#staleReportAt = undefined;
    else this.#staleReportAt ??= now + 2 * REPORT_MS;
    if (now < (this.#staleReportAt ?? Infinity)) return;
    this.#staleReportAt = Infinity;
    const problem = state.leader === undefined ? 'it knows of no leader' : `it does not keep up with ${state.leader}`;
    const message = `the state of this node is out of date, because ${problem}. It may be cut off, or was removed`;
    state.report(new MemoirError('LogRefused', message, { reason: 'NodeStale' }));
  }

  async #keepCompacting(): Promise<void> {
    const { state, runtime } = this.#parts;
    while (!this.#stopped.aborted) {
      const machine = this.#parts.machines.current;
      try {
        if (!state.isReplacing && state.halted === undefined) await this.#compact();
        await sleep(runtime, REPORT_MS / 2, this.#stopped);
      } catch (error) {
        // After a start, the folder can be ahead of what the consensus library has delivered.
        const isEarly = isRefusal(error);
        if (!isEarly && !machine.retired.aborted && !state.isClosed) state.report(error);
        await sleep(runtime, isEarly ? REPORT_MS : RETRY_MS, this.#stopped);
      }
    }
  }

  async #compact(): Promise<void> {
    const { consensus, machines, state } = this.#parts;
    const machine = machines.current;
    const { fsm } = machine;
    const { deletedBefore } = fsm.setup.hosted;
    const isDeleting = deletedBefore > state.deletedBefore;
    // Without that state, the files can still have more than the store reads.
    const oldest = (): number => fsm.findOffset(deletedBefore) ?? fsm.store.retainedFrom - 1;
    if (isDeleting) await machine.deleteHistory(oldest() + 1, deletedBefore);
    // A snapshot has the newest batch with its old rows, so the one at that index goes, too.
    const upTo = Math.max(state.obsolete, deletedBefore > 0 ? deletedBefore + 1 : 0);
    const { wantsSnapshot } = state;
    if (!isDeleting && !wantsSnapshot && upTo <= this.#compacted) return;
    await consensus.compact(upTo);
    this.#compacted = upTo;
    if (wantsSnapshot) state.wantsSnapshot = false;
    if (!isDeleting || machine !== machines.current) return;
    state.deletedBefore = deletedBefore;
    this.reportNow();
  }
}
