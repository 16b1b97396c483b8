import { Cancellation, MemoirError, messageOf } from '../../core/facade.js';
import type { Answer } from '../types.js';
import { notActivated } from './activation.js';
import type { Consensus } from './consensus.js';
import { decodeEnvelope, stamp, toJson, type Control } from './envelope.js';
import { divergedError } from './log-applier.js';
import { Members, REPORT_MS, type Report } from './members.js';
import type { NodeMachine, NodeMachines } from './node-machines.js';
import type { NodeState } from './node-state.js';
import type { MemberStatus } from './node-types.js';
import { isRefusal, type Applied, type Proposals } from './proposals.js';
import type { NodeRelease, Releases } from './releases.js';
import { sleep, type Runtime } from './runtime.js';

export interface LeaderParts {
  readonly consensus: Consensus;
  readonly machines: NodeMachines;
  readonly releases: Releases;
  readonly proposals: Proposals;
  readonly state: NodeState;
  readonly runtime: Runtime;
  readonly settings: {
    readonly activation: 'automatic' | 'manual';
    readonly clockSkewMax: number;
    /** True if all nodes were given the same lineage. */
    readonly hasLineage: boolean;
  };
}

/** Time between two entries with digests, in ms. */
const CHECK_MS = 500;
/** The pause after a failure, and after an attempt to step down, in ms. */
const RETRY_MS = 500;
/** Time between two entries for an expired row that cannot be deleted, in ms. */
const STUCK_MS = 10_000;
/** How long the entries before an activation stay in the log for a member that has not applied it, in ms. */
const LAGGING_MS = 60_000;

/** The work of a node during one term as the leader. */
export class Leader {
  readonly members: Members;
  readonly #parts: LeaderParts;
  readonly #ended = new Cancellation();
  readonly #appending = new Set<Promise<unknown>>();
  /** The machine whose settings are in the log. Until then, the leader takes no commands. */
  #ready: NodeMachine | undefined;
  /** Why no release is active yet. */
  #obstacles: readonly string[] = [];
  #hasFailedToActivate = false;
  #hasReportedClock = false;
  #hasChecked = false;
  /** By the monotonic clock. */
  readonly #last = { members: -Infinity, check: -Infinity, activation: 0 };
  /** The time of the last entry for expired rows. */
  #expiredAt = -Infinity;

  constructor(parts: LeaderParts) {
    this.#parts = parts;
    this.members = new Members(parts.consensus.id, parts.runtime);
    this.#last.activation = parts.runtime.elapsed();
    void this.#run();
  }

  end(): void {
    this.#ended.abort();
    this.#setReady(undefined);
  }

  /** Appends the entry of a member. @throws (rejects) `LogRefused` if it is not in the log */
  async accept(entry: Uint8Array): Promise<void> {
    const { machines, runtime, state } = this.#parts;
    state.checkRunning();
    if (this.#ready !== machines.current) throw refused(this.#whyNotReady());
    // It would halt the nodes. Its member has yet to install a backup of an earlier release.
    if (decodeEnvelope(entry)!.release > machines.current.release.number) throw refused('the state was replaced');
    this.#checkClock();
    stamp(entry, runtime.clock());
    await this.#append(entry, false);
  }

  /** Replaces the state of the cluster. No entry that was made for the old state may follow the new one. */
  async restore(snapshot: Uint8Array, index: number): Promise<void> {
    const { consensus, state } = this.#parts;
    if (state.isRestoring) throw refused('another restore is running');
    state.isRestoring = true;
    try {
      this.#setReady(undefined);
      await Promise.allSettled(this.#appending);
      await consensus.restore(snapshot, index).catch((error: unknown) => {
        throw isRefusal(error) ? error : restoreUnknown(error);
      });
      await consensus.readBarrier().catch((error: unknown) => Promise.reject(restoreUnknown(error)));
    } finally {
      state.isRestoring = false;
      state.changed.notify();
    }
  }

  async #append(entry: Uint8Array, isOrdered: boolean): Promise<void> {
    const appended = this.#parts.consensus.propose(entry, isOrdered);
    this.#appending.add(appended);
    await appended.finally(() => this.#appending.delete(appended));
  }

  #whyNotReady(): string {
    if (this.#obstacles.length === 0) return 'the leader is not ready yet';
    const advice = 'Run openNode on all members, or remove those that are gone';
    return `no release is active yet, because ${this.#obstacles.join(', and ')}. ${advice}`;
  }

  /** Resolves with where the state is that has all committed entries. */
  async readIndex(): Promise<{ readonly lineage: string; readonly index: number }> {
    const { consensus, machines, state } = this.#parts;
    await consensus.readBarrier();
    state.checkRunning();
    const { fsm, isActive } = machines.current;
    if (!isActive || state.isReplacing) throw refused(this.#whyNotReady());
    return { lineage: fsm.store.lineage, index: fsm.appliedIndex };
  }

  /** Returns what the member learns: the others, and how far the leader is, if it is ready. */
  onReport(report: Report): { readonly members: readonly MemberStatus[]; readonly index: number | undefined } {
    const { state, consensus } = this.#parts;
    const before = this.members.add(report);
    if (report.divergedAt !== undefined && before?.divergedAt === undefined && report.id !== consensus.id)
      state.report(divergedError(`the node ${report.id}`, report.divergedAt));
    if (before === undefined) state.changed.notify();
    return { members: this.members.statuses(), index: this.#ready?.fsm.appliedIndex };
  }

  /** Implements `node.activate`. @throws (rejects) `LogRefused`, `SchemaIncompatible` */
  async activate(number: number): Promise<void> {
    const { releases, machines } = this.#parts;
    if (this.#ready !== machines.current) throw refused(this.#whyNotReady());
    if (machines.current.release.number >= number) return;
    const release = releases.all.find((one) => one.number === number);
    const obstacles = release === undefined ? [`the leader lacks release ${number}`] : await this.#obstaclesTo(release);
    if (obstacles.length > 0) throw refused(obstacles.join(', and '));
    const answer = await this.#activate(release!);
    if (answer.status === 'rejected') throw notActivated(number, answer);
  }

  async #run(): Promise<void> {
    const { state, runtime, consensus } = this.#parts;
    let hasCaughtUp = false;
    while (!this.#ended.aborted) {
      try {
        if (!hasCaughtUp) await consensus.readBarrier();
        hasCaughtUp = true;
        const waitMs = await this.#step();
        if (waitMs > 0) await state.changed.next(this.#ended, waitMs);
      } catch (error) {
        // The others come from a change of the leader, or were reported when the node halted.
        if (error instanceof MemoirError ? !EXPECTED.includes(error.code) : error instanceof TypeError)
          state.report(error);
        await sleep(runtime, RETRY_MS, this.#ended);
      }
    }
  }

  /** Does what is due. Returns the time until something else may be, in ms. */
  async #step(): Promise<number> {
    const { state, runtime, machines, consensus, settings } = this.#parts;
    if (runtime.elapsed() - this.#last.members >= REPORT_MS) {
      this.members.list = await consensus.members();
      this.#last.members = runtime.elapsed();
    }
    if (state.halted !== undefined) return this.#stepDown();
    if (state.isReplacing || state.isRestoring) return REPORT_MS;
    if (machines.current.isActive) await this.#checkIfDue();
    const clocks = this.members.compareClocks(settings.clockSkewMax);
    if (clocks === 'skewed') return this.#stepDown(skewError(settings.clockSkewMax));
    if (await this.#activateIfDue()) return 0;
    const machine = machines.current;
    if (!machine.isActive || clocks === 'unknown') return REPORT_MS;
    if (this.#ready !== machine) {
      for (const payload of machine.fsm.setupEntries({ at: runtime.clock() })) await this.#propose(payload, machine);
      this.#setReady(machine);
    }
    const dueMs = Math.min(await this.#fireTimers(machine), await this.#expireRows(machine));
    return state.digests.hasFullCheck ? 0 : Math.min(dueMs, CHECK_MS);
  }

  #setReady(machine: NodeMachine | undefined): void {
    this.#ready?.fsm.setup.effects?.setActive(false);
    this.#ready = this.#ended.aborted || this.#parts.state.isRestoring ? undefined : machine;
    this.#ready?.fsm.setup.effects?.setActive(true);
  }

  async #stepDown(reason?: MemoirError): Promise<number> {
    const { consensus, state, runtime } = this.#parts;
    this.#setReady(undefined);
    if (reason !== undefined && !this.#hasReportedClock) state.report(reason);
    this.#hasReportedClock ||= reason !== undefined;
    const others = this.members.statuses().filter(({ id, isVoter }) => isVoter && id !== consensus.id);
    if (others.some(({ isReachable, halted }) => isReachable && halted === undefined))
      await consensus.transferLeadership();
    await sleep(runtime, RETRY_MS, this.#ended);
    return 0;
  }

  /** The first one of a term also tells the members that the terms before it are over. */
  async #checkIfDue(): Promise<void> {
    const { state, runtime, machines } = this.#parts;
    const { digests } = state;
    if (runtime.elapsed() - this.#last.check < CHECK_MS && !digests.hasFullCheck) return;
    const machine = machines.current;
    const { since } = machine.fsm.setup.hosted.release;
    const isApplied =
      runtime.elapsed() - this.#last.activation > LAGGING_MS ||
      this.members.statuses().every(({ appliedIndex = 0 }) => appliedIndex >= since);
    const obsolete = isApplied ? since : 0;
    if (this.#hasChecked && digests.size === 0 && obsolete <= state.obsolete) return;
    const check = { kind: 'check', lineage: machine.fsm.store.lineage, obsolete, ...digests.toCheck() } as const;
    await this.#propose(check, machine);
    this.#hasChecked = true;
    this.#last.check = runtime.elapsed();
  }

  async #activateIfDue(): Promise<boolean> {
    const { releases, machines, settings } = this.#parts;
    const { fsm, release: running, isActive } = machines.current;
    const isEmpty = fsm.store.head === 0;
    // A cluster that ran without nodes first records the definitions that it has.
    const release = isActive || isEmpty ? releases.newest : running;
    if (this.#hasFailedToActivate || (isActive && (release === running || settings.activation === 'manual')))
      return false;
    if (!isEmpty) {
      const known = this.members.obstacles(release);
      const obstacles = known.length > 0 ? known : await this.#obstaclesTo(release);
      this.#obstacles = isActive ? [] : obstacles;
      if (obstacles.length > 0) return false;
    }
    if (this.members.compareClocks(settings.clockSkewMax) !== 'agreed') return false;
    await this.#activate(release);
    return true;
  }

  async #obstaclesTo(release: NodeRelease): Promise<readonly string[]> {
    this.members.list = await this.#parts.consensus.members();
    return this.members.obstacles(release);
  }

  async #activate({ number, digests }: NodeRelease): Promise<Answer<unknown>> {
    const { machines, runtime, settings } = this.#parts;
    const machine = machines.current;
    const { store } = machine.fsm;
    // A new cluster must not have the lineage of an earlier one, whose positions would then seem valid.
    const lineage = machine.isActive || (settings.hasLineage && store.head > 0) ? store.lineage : runtime.randomId();
    this.#setReady(undefined);
    const message = { kind: 'activate', at: runtime.clock(), release: number, digests, lineage } as const;
    const answer = (await this.#propose(message, machine))!;
    this.#hasFailedToActivate = answer.status === 'rejected';
    this.#last.activation = runtime.elapsed();
    return answer;
  }

  async #fireTimers(machine: NodeMachine): Promise<number> {
    const at = this.#parts.runtime.clock();
    const dueMs = machine.fsm.setup.timers.next() - at;
    if (dueMs > 0) return dueMs;
    await Promise.all(machine.fsm.timerEntries({ at }).map((payload) => this.#propose(payload, machine)));
    return 0;
  }

  async #expireRows(machine: NodeMachine): Promise<number> {
    const at = this.#parts.runtime.clock();
    const { nextExpiry } = machine.fsm.setup.hosted;
    const dueMs = (nextExpiry <= this.#expiredAt ? this.#expiredAt + STUCK_MS : nextExpiry) - at;
    if (dueMs > 0) return dueMs;
    await this.#propose({ kind: 'expire', at }, machine);
    this.#expiredAt = at;
    return 0;
  }

  #propose(message: Control | Uint8Array, machine: NodeMachine): Promise<Applied> {
    const { proposals, state } = this.#parts;
    const { number } = machine.fsm.setup.hosted.release;
    const { lineage } = machine.fsm.store;
    const isEncoded = message instanceof Uint8Array;
    const release = (): number => {
      if (state.isRestoring || machine.retired.aborted || machine.fsm.store.lineage !== lineage)
        throw refused('the state was replaced');
      // Digests have no time.
      if (isEncoded || message.kind !== 'check') this.#checkClock();
      return number;
    };
    const payload = isEncoded ? message : toJson(message);
    return proposals.propose({ payload, release, send: (entry) => this.#append(entry, true) }, this.#ended);
  }

  #checkClock(): void {
    if (this.members.compareClocks(this.#parts.settings.clockSkewMax) === 'agreed') return;
    throw refused('no majority of the members confirms the clock of the leader');
  }
}

const EXPECTED: readonly string[] = ['LogRefused', 'OutcomeUnknown', 'StoreClosed'];

export function refused(why: string): MemoirError {
  return new MemoirError('LogRefused', why);
}

export function restoreUnknown(cause: unknown): MemoirError {
  const message = `the backup may have been restored: ${messageOf(cause)}. If so, node.store.lineage has changed`;
  return new MemoirError('OutcomeUnknown', message, { cause });
}

function skewError(skewMax: number): MemoirError {
  const problem = `the clock of this node differs from those of the majority by more than ${skewMax} ms`;
  return new MemoirError('LogRefused', `${problem}, so it steps down as the leader. Set its clock`, {
    reason: 'ClockSkewed',
  });
}
