import { SerialQueue } from '../../../core/facade.js';
import { REPORT_MS, type Acknowledgement, type Report } from '../leader/members.js';
import type { NodeRebuild, NodeStatus } from '../status-types.js';
import type { Releases } from '../releases/releases.js';
import { isRefusal } from '../requests/proposals.js';
import { sleep } from '../runtime.js';
import { deleteRecordedHistory } from '../state/node-machines.js';
import type { ClockWarnings } from './clock-warnings.js';
import type { Health } from './health.js';
import { MemberErasure, type MemberErasureParts } from './member-erasure.js';

export interface BackgroundParts extends MemberErasureParts {
  readonly releases: Releases;
  readonly status: () => NodeStatus;
  readonly localOffsets: () => Readonly<Record<string, number>>;
  readonly clocks: ClockWarnings;
  readonly health: Health;
}

/** The pause after a failed compaction, in ms. */
const RETRY_MS = 5000;

/** What every node does in the background: it reports to the leader, and compacts its log and history. */
export class Background {
  readonly #parts: BackgroundParts;
  readonly #erasure: MemberErasure;
  readonly #compactions = new SerialQueue();
  readonly #compacting: Promise<void>;
  /** The index up to which the consensus library has deleted its entries. */
  #compacted = 0;

  constructor(parts: BackgroundParts) {
    this.#parts = parts;
    this.#erasure = new MemberErasure(parts);
    void parts.health.watch(parts.consensus, () => parts.machines.current.folder?.queue.appending);
    void this.#keepReporting();
    this.#compacting = this.#keepCompacting();
  }

  /** Takes the snapshot that an activation has asked for, if it is still pending. */
  async finishSnapshot(): Promise<void> {
    const { state } = this.#parts;
    if (!state.wantsSnapshot || state.halted !== undefined || state.waiting !== undefined) return;
    await this.#compactions.run(() => this.#compact()).catch((error: unknown) => state.report(error));
  }

  /** Resolves when the node is closed, and no compaction is running. */
  whenStopped(): Promise<void> {
    return this.#compacting;
  }

  async #keepReporting(): Promise<void> {
    const { state, health } = this.#parts;
    while (!state.closed.aborted) {
      // A report that fails or hangs needs no handling, because the next one replaces it.
      this.#report().catch(() => undefined);
      health.check();
      // The first report is retried quickly, because a new leader may not be ready to answer yet.
      await state.askAgain.next(state.closed, state.hasReported ? REPORT_MS : REPORT_MS / 10);
    }
  }

  async #report(): Promise<void> {
    const { consensus, client, machines, releases, state, runtime, status, localOffsets, clocks, health } = this.#parts;
    const { leader, members: _, activation: _activation, rebuilds: _rebuilds, ...rest } = status();
    const { agreement: _agreement, dispute: _dispute, isCaughtUp: _isCaughtUp, ...own } = rest;
    const report: Report = {
      ...own,
      ...this.#erasure.report,
      kind: 'report',
      clock: runtime.clock(),
      releases: releases.all.map(({ number }) => number),
      digests: releases.all.map(({ digest }) => digest),
      ...(releases.checksums && { checksums: releases.checksums }),
      deletedBefore: state.deletedBefore,
      consumers: localOffsets(),
      rejecting: state.rejecting,
      evidence: state.agreement.evidence,
    };
    const sentAt = runtime.elapsed();
    const answer = await client.ask(report);
    const { members, lineage, index, notReady, activation, rebuilds } = answer;
    if (state.leader === leader) {
      state.leaderRebuilds = rebuilds;
      if (!state.isReplacing) machines.current.fsm.writeSets!.rebuilds.status.setLeaderFailures(problemsOf(rebuilds));
      state.activation.onLeaderStatus(activation, machines.current.fsm.setup.hosted.release.number);
    }
    if (members.length === 0) return;
    const superseded = releases.supersededError(members.find(({ id }) => id === leader)?.release);
    if (superseded !== undefined && notReady === undefined) return state.halt(superseded);
    const { freshness } = state;
    const counts = freshness.hasStarted || notReady === undefined;
    state.members = members;
    if (state.leader === leader) this.#onJudgement(answer);
    state.leaderNotReady = notReady;
    state.hasReported = counts;
    clocks.check(consensus.id);
    // A leader that is not ready may have yet to apply the entry that gives the cluster its lineage.
    const isForeign =
      machines.current.isActive && notReady === undefined && lineage !== machines.current.fsm.store.lineage;
    health.onLeaderLineage(isForeign, sentAt);
    if (counts && !isForeign && members.some(({ id }) => id === consensus.id)) freshness.onLeaderIndex(index, sentAt);
    if (machines.current.isActive) freshness.onApplied(machines.current.fsm.appliedIndex);
    health.check();
    state.changed.notify();
  }

  #onJudgement({ judgement, members }: Acknowledgement): void {
    const { state, consensus } = this.#parts;
    if (state.isReplacing || state.isClosed) return;
    // A leader has adopted its judgement already, and may have a newer one by now.
    if (state.leader !== consensus.id) state.agreement.adopt(judgement, consensus.id);
    if (members.some(({ id, agreement }) => id === consensus.id && agreement === 'agrees')) state.agreement.onAgreed();
  }

  async #keepCompacting(): Promise<void> {
    const { state, runtime } = this.#parts;
    while (!state.closed.aborted) {
      const machine = this.#parts.machines.current;
      try {
        if (state.isSettled) await this.#erasure.step();
        if (state.isSettled) await this.#compactions.run(() => this.#compact());
        await sleep(runtime, REPORT_MS / 2, state.closed);
      } catch (error) {
        // After a start, the folder can be ahead of what the consensus library has delivered.
        const isEarly = isRefusal(error) || state.waiting !== undefined;
        if (!isEarly && !machine.retired.aborted && !state.isClosed) state.report(error);
        await sleep(runtime, isEarly ? REPORT_MS : RETRY_MS, state.closed);
      }
    }
  }

  async #compact(): Promise<void> {
    const { consensus, machines, state } = this.#parts;
    const machine = machines.current;
    const { deletedBefore } = machine.fsm.setup.hosted;
    const isDeleting = deletedBefore > state.deletedBefore;
    if (isDeleting) await deleteRecordedHistory(machine);
    // The snapshot at `deletedBefore` is deleted too, because it contains the old rows of its last batch.
    const upTo = Math.max(state.obsolete, deletedBefore > 0 ? deletedBefore + 1 : 0);
    const { wantsSnapshot } = state;
    if (!isDeleting && !wantsSnapshot && upTo <= this.#compacted) return;
    await consensus.compact(upTo);
    this.#compacted = upTo;
    if (wantsSnapshot) state.wantsSnapshot = false;
    if (!isDeleting || machine !== machines.current || this.#erasure.mayHaveCopies) return;
    state.deletedBefore = deletedBefore;
    state.askAgain.notify();
  }
}

/** By projection: why the leader cannot build it. */
function problemsOf(rebuilds: readonly NodeRebuild[] = []): ReadonlyMap<string, string> {
  return new Map(rebuilds.flatMap(({ projection, problem }) => (problem === undefined ? [] : [[projection, problem]])));
}
