// What an erasure and a repair have in common: the leader pauses writes and edits a copy of its folder, every member
// stores the result, and a restore switches to it. docs/design/erasure.md#erasure-in-a-cluster has the reasons, and
// background/member-erasure.ts the part of the members.
//
// - Until the switch, a failure changes nothing.
// - The pause is a lock in the memory of one leader's term. It ends with the call, its time limit, or that term.

import { lineageAfterCrash, MemoirError, messageOf, unlessAborted, type Abort } from '../../../core/facade.js';
import { openErasableCopy, type ErasableCopy } from '../../../store/facade.js';
import { planMachine } from '../../plan-machine.js';
import { confirmRestore } from '../history/confirm-restore.js';
import type { Host } from '../host.js';
import type { Leader } from '../leader/leader.js';
import { REPORT_MS } from '../leader/members.js';
import type { MemberStatus } from '../status-types.js';
import { isRefusal } from '../requests/proposals.js';
import { Deadline } from '../runtime.js';

/** How an erasure and a repair differ, apart from their edits. */
export interface RewriteKind {
  /** Begins the message of a failure that has changed nothing. */
  readonly notDone: string;
  /** Names the history that the members get. */
  readonly history: string;
  /** The message for a switch whose outcome is unknown. */
  mayBeDone(cause: string): string;
  /** The message for members that have not finished after the switch. */
  unfinished(members: string, index: number): string;
  /** True if the leader's state is to win even if it is disputed. */
  readonly endsDispute: boolean;
}

/** The end of an edited copy. */
export interface Edited {
  readonly snapshot: Uint8Array;
  readonly offset: number;
  /** The index of the last batch, which must record it with `erasedBeforeSequences`. */
  readonly index: number;
}

export class HistoryRewrite {
  readonly host: Host;
  readonly leader: Leader;
  /** The lineage of the new history. */
  readonly lineage: string;
  readonly #kind: RewriteKind;
  readonly #deadline: Abort;

  /** @param host a node with a folder, which `leader` belongs to */
  constructor(host: Host, leader: Leader, kind: RewriteKind, deadline: Abort) {
    this.host = host;
    this.leader = leader;
    this.lineage = lineageAfterCrash(host.machines.current.fsm.store.lineage, host.runtime.randomId());
    this.#kind = kind;
    this.#deadline = deadline;
  }

  /**
   * Resolves when all members have the edited history, and no other.
   *
   * @param check runs on a copy of its own before writes are paused, so that a refusal pauses nothing
   */
  async run<E extends Edited>(
    edit: (copy: ErasableCopy) => Promise<E>,
    check?: (copy: ErasableCopy) => Promise<unknown>,
  ): Promise<E> {
    const { host, leader } = this;
    await requireAllMembers(host, this.#kind);
    if (check !== undefined) await this.withCopy(check);
    const edited = await leader.runExclusive(() => this.#replace(edit), this.#deadline, this.#kind.endsDispute);
    await this.#whenPurged(edited.index);
    return edited;
  }

  /**
   * Runs work on a copy of the folder. A timeout rejects at once, which ends the pause in writes. The copy is removed
   * when its current step has ended.
   */
  withCopy<A>(work: (copy: ErasableCopy) => Promise<A>): Promise<A> {
    const { state, machines } = this.host;
    const done = state.erasures.run(async () => {
      this.checkCanContinue();
      try {
        await using copy = await this.#openCopy();
        this.checkCanContinue();
        return await work(copy);
      } finally {
        await machines.current.folder!.erasure.removeCopy();
      }
    });
    return unlessAborted(done, this.#deadline, () => timeIsUp(this.#kind));
  }

  checkCanContinue(): void {
    const { state, leader } = this.host;
    state.checkRunning();
    state.agreement.refuseIfDiverged(this.#kind.notDone);
    if (this.#deadline.aborted) throw timeIsUp(this.#kind);
    if (leader !== this.leader) throw notDone(this.#kind, 'the leader has changed');
  }

  async #replace<E extends Edited>(edit: (copy: ErasableCopy) => Promise<E>): Promise<E> {
    const { host, leader } = this;
    const { state, machines } = host;
    // Stop effects too: they could not record their outcomes during the pause, and would be delivered again.
    await leader.stopCommands();
    // The members compare their states while the copy is made, since the periodic check can be late.
    const checked = leader.checkAll().catch((error: unknown) => {
      throw notDone(this.#kind, `the members could not be compared: ${messageOf(error)}`);
    });
    await unlessAborted(checked, this.#deadline, () => timeIsUp(this.#kind));
    const { lineage, head: offset } = machines.current.fsm.store;
    try {
      const edited = await this.withCopy(async (copy) => this.#offer(copy, await edit(copy)));
      await leader
        .restore(edited.snapshot, edited.index, { lineage, offset })
        .catch((error: unknown) => confirmRestore(host, this.lineage, error, this.#deadline))
        .catch((error: unknown) => Promise.reject(this.#failedSwitch(error)));
      return edited;
    } finally {
      state.erasedCopy = undefined;
      state.askAgain.notify();
    }
  }

  async #openCopy(): Promise<ErasableCopy> {
    const { host } = this;
    const { fsm, folder, release } = host.machines.current;
    // The time of a cluster never goes back.
    const at = Math.max(host.runtime.clock(), fsm.store.lastBatch()?.at ?? 0);
    // The node has reported the same warnings for its own store.
    const onError = (): void => undefined;
    const options = { ...planMachine(release.options, host.hosting(true)).storeOptions, clock: () => at, onError };
    // Save a snapshot first: after an in-place activation, the existing ones lack the active release.
    await folder!.saveSnapshot();
    const files = await folder!.erasure.openCopy(this.lineage, () => this.checkCanContinue());
    return await openErasableCopy(options, host.settings.folder!.log, files);
  }

  /** Gives the history of the copy to all members. */
  async #offer<E extends Edited>({ history }: ErasableCopy, edited: E): Promise<E> {
    const { state } = this.host;
    this.checkCanContinue();
    state.erasedCopy = { end: { lineage: this.lineage, offset: edited.offset }, history };
    state.askAgain.notify();
    await state.until(() => this.#areAllPrepared(), this.#deadline);
    return edited;
  }

  /** Whether all members have stored the new history, and were compared. @throws if they never will */
  #areAllPrepared(): boolean {
    const { members, agreement } = this.host.state;
    this.checkCanContinue();
    // Ignore a member list that does not show this offer yet: it may predate the call.
    if (!members.some((member) => member.erasure?.offered?.lineage === this.lineage)) return false;
    checkPresent(members, this.#kind);
    const hasAnswered = ({ erasure }: MemberStatus): boolean => erasure?.answered === this.lineage;
    for (const { id, erasure } of members.filter(hasAnswered))
      if (erasure!.problem !== undefined)
        throw notDone(this.#kind, `${id} cannot take ${this.#kind.history}: ${erasure!.problem}`);
    // A member that keeps its disputed state against a snapshot takes no offer. It copies the history after the switch.
    if (this.#kind.endsDispute && agreement.dispute !== undefined)
      return members.every((member) => hasAnswered(member) || member.waitingFor !== undefined);
    return members.every(hasAnswered) && this.leader.referee.hasComparedAll(this.#kind.notDone);
  }

  async #whenPurged(index: number): Promise<void> {
    const { state, consensus } = this.host;
    let left: readonly string[];
    try {
      // Ask the consensus library, since the leader's list may lack a member that has just joined.
      left = (await consensus.members()).map(({ id }) => id);
      const hasPurged = (id: string) => (state.members.find((one) => one.id === id)?.erasedBefore ?? 0) >= index;
      if (await state.until(() => left.every(hasPurged), this.#deadline)) return;
      left = left.filter((id) => !hasPurged(id));
    } catch (cause) {
      const message = `${messageOf(cause)}: ${this.#kind.unfinished('any member', index)}`;
      throw new MemoirError('OutcomeUnknown', message, { cause });
    }
    throw new MemoirError('OutcomeUnknown', this.#kind.unfinished(left.join(', '), index));
  }

  #failedSwitch(error: unknown): MemoirError {
    if (isRefusal(error)) return notDone(this.#kind, messageOf(error));
    const { cause = error } = error as Error;
    return new MemoirError('OutcomeUnknown', this.#kind.mayBeDone(messageOf(cause)), { cause });
  }
}

/** Throws if a member is down. Waits briefly, since a new leader has no reports yet. */
export async function requireAllMembers({ state, runtime }: Host, kind: RewriteKind): Promise<void> {
  using patience = new Deadline(runtime, { timeoutMs: 4 * REPORT_MS });
  await state.until(() => !state.members.some(isAbsent), patience);
  checkPresent(state.members, kind);
}

function checkPresent(members: readonly MemberStatus[], kind: RewriteKind): void {
  const absent = members.filter(isAbsent).map(({ id }) => id);
  if (absent.length > 0) throw notDone(kind, `every member must be running: start or remove ${absent.join(', ')}`);
}

function isAbsent({ isReachable, halted }: MemberStatus): boolean {
  return !isReachable || halted !== undefined;
}

function timeIsUp(kind: RewriteKind): MemoirError {
  return new MemoirError('WaitAborted', `${kind.notDone}: the call was aborted, or needs a larger timeoutMs`);
}

export function notDone(kind: RewriteKind, why: string): MemoirError {
  return new MemoirError('LogRefused', `${kind.notDone}, because ${why}`);
}
