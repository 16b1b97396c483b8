import { MemoirError } from '../../../core/facade.js';
import type { Answer } from '../../types.js';
import { DELIVERIES_LEFT, notActivated } from '../activation.js';
import { refused } from '../proposals.js';
import type { NodeRelease } from '../releases.js';
import type { TaskParts } from './leader-parts.js';

/** How long an activation waits for deliveries before that is reported, in ms. */
const DELIVERIES_MS = 10_000;

/** Decides when the leader proposes to activate a release. */
export class Activator {
  /** Why no release is active yet. */
  obstacles: readonly string[] = [];
  readonly #parts: TaskParts;
  readonly #stopCommands: () => void;
  /** Each attempt pauses the cluster, so one that has failed is repeated only on request. */
  #hasFailed = false;
  #reportAt: number | undefined;

  constructor(parts: TaskParts, stopCommands: () => void) {
    this.#parts = parts;
    this.#stopCommands = stopCommands;
  }

  /** Returns true if it has proposed an activation. */
  async activateIfDue(): Promise<boolean> {
    const { releases, machines, members, settings } = this.#parts;
    const { fsm, release: running, isActive } = machines.current;
    const isEmpty = fsm.store.head === 0;
    // A cluster that ran without nodes first records the definitions that it has.
    const release = isActive || isEmpty ? releases.newest : running;
    if (this.#hasFailed || (isActive && (release === running || settings.activation === 'manual'))) return false;
    if (!isEmpty) {
      const known = members.obstacles(release);
      const obstacles = known.length > 0 ? known : await this.#obstaclesTo(release);
      this.obstacles = isActive ? [] : obstacles;
      if (obstacles.length > 0 || this.#waitsForDeliveries(release)) return false;
    }
    if (members.compareClocks(settings.clockSkewMax) !== 'agreed') return false;
    await this.#propose(release);
    return true;
  }

  /** Implements `node.activate`. @throws (rejects) `LogRefused`, `SchemaIncompatible` */
  async activate(number: number): Promise<void> {
    const { releases, machines } = this.#parts;
    if (machines.current.release.number >= number) return;
    const release = releases.all.find((one) => one.number === number);
    if (release === undefined) throw refused(`the leader lacks release ${number}`);
    const obstacles = await this.#obstaclesTo(release);
    if (obstacles.length > 0) throw refused(obstacles.join(', and '));
    const loss = this.#lostDeliveries(release);
    if (loss !== undefined) throw refused(loss);
    const answer = await this.#propose(release);
    if (answer.status !== 'rejected') return;
    throw answer.code === DELIVERIES_LEFT ? refused(answer.message) : notActivated(number, answer);
  }

  #lostDeliveries({ encoder }: NodeRelease): string | undefined {
    return this.#parts.machines.current.fsm.setup.effects?.lossIn(encoder.setup.effects);
  }

  /** Reports a wait that lasts, once. */
  #waitsForDeliveries(release: NodeRelease): boolean {
    const { runtime, state } = this.#parts;
    const loss = this.#lostDeliveries(release);
    if (loss === undefined) return false;
    this.#reportAt ??= runtime.elapsed() + DELIVERIES_MS;
    if (runtime.elapsed() < this.#reportAt) return true;
    this.#reportAt = Infinity;
    const message = `release ${release.number} is not activated yet: ${loss}`;
    state.report(new MemoirError('SchemaIncompatible', message, { reason: 'ReleaseInactive' }));
    return true;
  }

  /** A node may have joined since the members were listed. */
  async #obstaclesTo(release: NodeRelease): Promise<readonly string[]> {
    const { members, consensus } = this.#parts;
    members.list = await consensus.members();
    return members.obstacles(release);
  }

  async #propose({ number, digests }: NodeRelease): Promise<Answer<unknown>> {
    const { machines, runtime, settings, propose } = this.#parts;
    const machine = machines.current;
    // Another call may have activated it meanwhile.
    if (machine.fsm.setup.hosted.release.number >= number) throw refused('the release is being activated');
    const { store } = machine.fsm;
    // A new cluster must not have the lineage of an earlier one, whose positions would then seem valid.
    const lineage = machine.isActive || (settings.hasLineage && store.head > 0) ? store.lineage : runtime.randomId();
    this.#stopCommands();
    const message = { kind: 'activate', at: runtime.clock(), release: number, digests, lineage } as const;
    const answer = (await propose(message, machine))!;
    this.#hasFailed = answer.status === 'rejected' && answer.code !== DELIVERIES_LEFT;
    return answer;
  }
}
