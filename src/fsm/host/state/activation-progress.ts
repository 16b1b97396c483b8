import { MemoirError } from '../../../core/facade.js';
import type { NodeStatus } from '../status-types.js';
import type { Trial } from '../releases/trial.js';
import type { Runtime } from '../runtime.js';

export type ActivationStatus = NonNullable<NodeStatus['activation']>;

/** What a node knows of the next activation, from its leader and from its own log. */
export class ActivationProgress {
  /** The release whose activation this node is applying. */
  applying: number | undefined;
  /** This node's last trial conversion as the leader. It holds no state once the activation attempt has ended. */
  trial: Trial | undefined;
  readonly #runtime: Runtime;
  #ofLeader: ActivationStatus | undefined;
  #runningAt = -Infinity;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** The time since an activation was last known to run, in ms. It grows if the leader falls silent. */
  get idleMs(): number {
    return this.applying === undefined ? this.#runtime.elapsed() - this.#runningAt : 0;
  }

  get status(): ActivationStatus | undefined {
    return this.applying === undefined ? this.#ofLeader : { release: this.applying, state: 'running' };
  }

  /** Why commands wait, if an activation is running. */
  get refusal(): MemoirError | undefined {
    const { status } = this;
    return status?.state === 'running' ? activating(status.release) : undefined;
  }

  /** @param active the release of this node, which can be ahead of the leader's answer */
  onLeaderStatus(status: ActivationStatus | undefined, active = 0): void {
    if (status?.state === 'running') this.#runningAt = this.#runtime.elapsed();
    this.#ofLeader = status !== undefined && status.release > active ? status : undefined;
  }

  async apply<A>(release: number, work: () => Promise<A>): Promise<A> {
    this.applying = release;
    try {
      return await work();
    } finally {
      this.applying = undefined;
      this.#ofLeader = undefined;
      this.#runningAt = this.#runtime.elapsed();
    }
  }
}

export function activating(release: number): MemoirError {
  return new MemoirError('LogRefused', `release ${release} is being activated`, { reason: 'ActivationPending' });
}
