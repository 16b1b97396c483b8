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
    const { members, index } = await client.ask(report);
    // A new leader has yet to list them.
    if (members.length > 0) state.members = members;
    state.hasReported = members.length > 0 && (index !== undefined || state.startIndex < Infinity);
    if (index !== undefined) state.startIndex = Math.min(state.startIndex, index);
    state.changed.notify();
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
    const { deletedBefore } = machine.fsm.setup.hosted;
    const isDeleting = deletedBefore > state.deletedBefore;
    if (isDeleting) await machine.deleteHistory(firstOffsetAfter(machine.fsm, deletedBefore));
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

function firstOffsetAfter(fsm: NodeMachines['current']['fsm'], index: number): number {
  try {
    return fsm.offsetOf(index) + 1;
  } catch (error) {
    // The files can have more than the store reads.
    if (error instanceof MemoirError && error.code === 'OffsetCompacted') return fsm.store.retainedFrom;
    throw error;
  }
}
