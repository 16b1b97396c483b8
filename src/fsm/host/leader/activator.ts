import { MemoirError, messageOf } from '../../../core/facade.js';
import { strandedWorkSearch } from '../../../store/facade.js';
import type { Activate } from '../envelope.js';
import { convertState } from '../releases/activation.js';
import { checksumConflicts, checksumDigest } from '../releases/checksums.js';
import type { NodeRelease } from '../releases/releases.js';
import { Trial } from '../releases/trial.js';
import { refused } from '../requests/proposals.js';
import { WRITE_SET_RULES } from '../rules.js';
import { Deadline } from '../runtime.js';
import { activating, type ActivationStatus } from '../state/activation-progress.js';
import type { TaskParts } from './leader-parts.js';
import { CLOCK_UNCONFIRMED, REPORT_MS } from './members.js';
import type { LoadedMachine } from '../state/node-machines.js';
import { missingHistory } from './rebuilds.js';

/** How long an activation waits for deliveries or timers before that is reported, in ms. */
const WORK_WAIT_MS = 10_000;

/**
 * Decides when the leader proposes to activate a release. It does a dry run of the conversion first: a failed entry
 * would stay in the log, and halt the nodes that have been rolled back to the previous program.
 */
export class Activator {
  /** Why no release is active yet. */
  blockers: readonly string[] = [];
  readonly #parts: TaskParts;
  readonly #stopCommands: () => Promise<void>;
  /** The last failed activation. It is retried only on request, since each attempt pauses the cluster. */
  #failure: ActivationStatus | undefined;
  #proposing: number | undefined;
  #reportAt: number | undefined;
  /** The search for work that the next release cannot do. It remembers what it has checked. */
  #work:
    | { readonly of: LoadedMachine; readonly release: NodeRelease; find(now: number): string | undefined }
    | undefined;

  /** @param stopCommands resolves when the leader has applied the entries that it has accepted */
  constructor(parts: TaskParts, stopCommands: () => Promise<void>) {
    this.#parts = parts;
    this.#stopCommands = stopCommands;
  }

  /** True from the dry run until the activation is applied. The leader must append nothing else meanwhile. */
  get isRunning(): boolean {
    return this.#proposing !== undefined;
  }

  /** The release that is being activated, also if an earlier leader has proposed that. */
  get running(): number | undefined {
    return this.#proposing ?? this.#parts.state.activation.applying;
  }

  /** Undefined unless a member has a release that is yet to be activated. */
  status(): ActivationStatus | undefined {
    const { machines, members } = this.#parts;
    if (this.running !== undefined) return { release: this.running, state: 'running' };
    const { fsm, isActive } = machines.current;
    const deployed = isActive ? members.statuses().flatMap(({ releases = [] }) => releases) : [];
    const release = Math.max(this.#nextRelease().number, ...deployed);
    if (release <= fsm.setup.hosted.release.number) return undefined;
    if (this.#failure?.release === release) return this.#failure;
    const problem = this.#delaysOf(release).join(', and ');
    return { release, state: 'waiting', ...(problem !== '' && { problem }) };
  }

  #delaysOf(number: number): readonly string[] {
    const { releases, machines, members, settings, state } = this.#parts;
    const release = releases.all.find((one) => one.number === number);
    const delays = [...this.#knownBlockers(release ?? { number })];
    const loss = release !== undefined && state.isSettled ? this.#lostWork(release)?.loss : undefined;
    if (loss !== undefined) delays.push(loss);
    if (state.waiting !== undefined) delays.push(`the leader waits for ${state.waiting.what}`);
    if (members.compareClocks(settings.clockSkewMax) !== 'agreed') delays.push(CLOCK_UNCONFIRMED);
    if (settings.activation === 'manual' && machines.current.isActive) delays.push('it needs a call of activate()');
    return delays;
  }

  /** A cluster that has data from `createFsm` activates its existing definitions first, before any upgrade. */
  #nextRelease(): NodeRelease {
    const { fsm, release, isActive } = this.#parts.machines.current;
    return isActive || fsm.store.head === 0 ? this.#parts.releases.newest : release;
  }

  /** Returns true if it has proposed an activation. @throws (rejects) `LogRefused`, `SchemaIncompatible` */
  async activateIfDue(): Promise<boolean> {
    const { machines, members, settings } = this.#parts;
    const { fsm, release: running, isActive } = machines.current;
    const isEmpty = fsm.store.head === 0;
    const release = this.#nextRelease();
    if (this.#failure !== undefined) return false;
    if (isActive && (release === running || settings.activation === 'manual')) return false;
    if (!isEmpty) {
      const known = this.#knownBlockers(release);
      if (known.length === 0 && this.#waitsForWork(release)) return false;
      const blockers = known.length > 0 ? known : await this.#blockersOf(release);
      this.blockers = isActive ? [] : blockers;
      if (blockers.length > 0) return false;
    }
    if (members.compareClocks(settings.clockSkewMax) !== 'agreed') return false;
    await this.#run(release);
    return true;
  }

  /** Implements `node.activate`. @throws (rejects) `LogRefused`, `SchemaIncompatible` */
  async activate(number: number): Promise<void> {
    const { releases, machines } = this.#parts;
    if (machines.current.release.number >= number) return;
    const release = releases.all.find((one) => one.number === number);
    if (release === undefined) throw refused(`the leader lacks release ${number}`);
    this.#refuseIfAny(release, await this.#blockersOf(release));
    await this.#run(release);
  }

  #refuseIfAny(release: NodeRelease, blockers: readonly string[]): void {
    const all = [...blockers, this.#lostWork(release)?.loss ?? []].flat();
    if (all.length > 0) throw refused(all.join(', and '));
  }

  /** Describes the deliveries or the timer that an activation would lose, with the reason to report. */
  #lostWork(release: NodeRelease) {
    const { machines, runtime } = this.#parts;
    const { current } = machines;
    const { setup } = release.encoder;
    const deliveries = current.fsm.setup.effects?.lossIn(setup.effects);
    if (deliveries !== undefined) return { loss: deliveries, reason: 'ReleaseInactive' } as const;
    if (!current.isActive || current.release === release) return undefined;
    if (this.#work?.of !== current || this.#work.release !== release)
      this.#work = { of: current, release, find: strandedWorkSearch(current.fsm.setup, setup) };
    const loss = this.#work.find(runtime.clock());
    return loss === undefined ? undefined : ({ loss, reason: 'WorkStranded' } as const);
  }

  /** True while activating would lose deliveries or timers. A long wait is reported once. */
  #waitsForWork(release: NodeRelease): boolean {
    const { runtime, state } = this.#parts;
    const lost = this.#lostWork(release);
    if (lost === undefined) return false;
    this.#reportAt ??= runtime.elapsed() + WORK_WAIT_MS;
    if (runtime.elapsed() < this.#reportAt) return true;
    this.#reportAt = Infinity;
    const message = `release ${release.number} is not activated yet: ${lost.loss}`;
    state.report(new MemoirError('SchemaIncompatible', message, { reason: lost.reason }));
    return true;
  }

  /** Lists what blocks an activation, from fresh reports: a member may have joined, or stopped for a rollback. */
  async #blockersOf(release: NodeRelease): Promise<readonly string[]> {
    const { members, consensus, runtime } = this.#parts;
    const since = runtime.elapsed();
    members.list = await consensus.members();
    await this.#awaitReports(since);
    return this.#knownBlockers(release, since);
  }

  async #awaitReports(since: number): Promise<void> {
    const { members, runtime, state } = this.#parts;
    using deadline = new Deadline(runtime, { timeoutMs: 3 * REPORT_MS });
    await state.until(() => members.haveReported(since), deadline);
  }

  #knownBlockers(release: { readonly number: number; readonly digest?: string }, since?: number): readonly string[] {
    const { members } = this.#parts;
    return [...members.blockers(release, since), ...checksumConflicts(release.number, members.statuses())];
  }

  async #run(release: NodeRelease): Promise<void> {
    const { machines, members, runtime, settings, state, propose } = this.#parts;
    const machine = machines.current;
    const { number, digests } = release;
    // Another call may have begun meanwhile.
    if (this.isRunning || machine.fsm.setup.hosted.release.number >= number) throw activating(number);
    this.#proposing = number;
    try {
      await this.#stopCommands();
      const { head: offset, lineage: own } = machine.fsm.store;
      if (offset > 0) this.#refuseIfAny(release, []);
      using trial = offset > 0 && !machines.canContinueAs(release) ? await this.#convertOnTrial(release) : undefined;
      state.activation.trial = trial;
      if (offset > 0) this.#refuseIfAny(release, this.#knownBlockers(release));
      // A new cluster must not have the lineage of an earlier one, whose positions would then seem valid.
      const lineage = machine.isActive || (settings.hasLineage && offset > 0) ? own : runtime.randomId();
      const message = { kind: 'activate', at: runtime.clock(), release: number, digests, offset, lineage } as const;
      const adopted = release.subscriptions.length > 0 && { positions: members.localOffsets(release.subscriptions) };
      if ((await propose({ ...message, ...adopted, ...checksumFields(release) }, machine)) === undefined)
        throw refused('the state has changed meanwhile');
    } finally {
      this.#proposing = undefined;
      this.#work = undefined;
      state.changed.notify();
    }
  }

  /** Converts the state, but throws for an unaccounted name, an impure step, an invalid row, or missing history. */
  async #convert(release: NodeRelease): Promise<LoadedMachine> {
    const { machines } = this.#parts;
    const { fsm, isActive } = machines.current;
    const { hosted } = fsm.setup;
    const checks = isActive ? release.encoder.setup.hosted.conversionFrom(hosted.schema) : undefined;
    checks?.checkNames(hosted.release.digests);
    const next = await convertState(machines, release);
    try {
      const error = next.fsm.setup.hosted.purityWatch?.stepError() ?? missingHistory(machines.current, next);
      if (error !== undefined) throw error;
      if (checks !== undefined) await hosted.checkSteps(checks);
      await next.fsm.setup.hosted.checkRows();
      return next;
    } catch (error) {
      next.fsm.close();
      throw error;
    }
  }

  async #convertOnTrial(release: NodeRelease): Promise<Trial> {
    const { machines } = this.#parts;
    const { retired } = machines.current;
    try {
      const trial = await Trial.run(machines.current, () => this.#convert(release));
      this.#failure = undefined;
      return trial;
    } catch (cause) {
      if (retired.aborted) throw refused('the state was replaced');
      const problem = `the state cannot be converted: ${messageOf(cause)}`;
      this.#failure = { release: release.number, state: 'failed', problem };
      throw notActivated(release.number, cause);
    }
  }
}

function checksumFields({ checksum }: NodeRelease): Pick<Activate, 'rules' | 'checksum'> {
  return checksum === undefined ? {} : { rules: WRITE_SET_RULES, checksum: checksumDigest(checksum) };
}

function notActivated(release: number, cause: unknown): MemoirError {
  const advice =
    'The cluster goes on with its active release: correct the rows and call node.activate(), or the release';
  const problem = `release ${release} was not activated, because the state cannot be converted: ${messageOf(cause)}`;
  return new MemoirError('SchemaIncompatible', `${problem}. ${advice}`, { reason: 'ReleaseInactive', cause });
}
