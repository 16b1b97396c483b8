import { onAbort, type Abort } from '../../../core/facade.js';
import { Deadline, type Runtime } from '../runtime.js';
import type { NodeState } from '../state/node-state.js';
import { isRefusal, noLeader, type Applied, type Proposal, type Proposals } from './proposals.js';
import { NO_LEADER } from './requests.js';

/** The maximum number of commands that a node has in flight: enough to fill two groups of raftd. */
export const IN_FLIGHT_MAX = 1024;

/** Frees a command's place in the window. Further calls do nothing. */
type Leave = () => void;

/**
 * Limits the commands that a node has in flight. The rest of a burst waits here, so that it delays neither the leader
 * nor the other members, and a command that times out here has certainly not run.
 */
export class CommandWindow {
  readonly #proposals: Proposals;
  readonly #state: NodeState;
  readonly #runtime: Runtime;
  readonly #waiting = new Set<() => void>();
  #inFlight = 0;

  constructor(proposals: Proposals, state: NodeState, runtime: Runtime) {
    this.#proposals = proposals;
    this.#state = state;
    this.#runtime = runtime;
  }

  get waiting(): number {
    return this.#waiting.size;
  }

  /** Proposes a command once it has a place. @throws (rejects) `LogRefused`, `OutcomeUnknown` */
  async propose({ encode, send }: Proposal, deadline: Abort): Promise<Applied> {
    const leave = this.#inFlight < IN_FLIGHT_MAX ? this.#enter() : await this.#waitToEnter(deadline);
    let unanswered = 0;
    const countedSend = async (entry: Uint8Array): Promise<void> => {
      unanswered++;
      try {
        await send(entry);
      } catch (error) {
        // Free the place now: the entry may be lost, and a command without a timeout would hold it forever.
        if (!isRefusal(error)) leave();
        throw error;
      } finally {
        unanswered--;
      }
    };
    try {
      return await this.#proposals.propose({ encode, send: countedSend }, deadline);
    } finally {
      // A timed-out entry keeps its place until it is answered, or a burst of timeouts would bypass the window.
      if (deadline.aborted) this.#waitUntil(() => unanswered === 0).then(leave, leave);
      else leave();
    }
  }

  #enter(): Leave {
    this.#inFlight++;
    let hasLeft = false;
    return () => {
      if (hasLeft) return;
      hasLeft = true;
      this.#inFlight--;
      const [admitNext] = this.#waiting;
      admitNext?.();
    };
  }

  #waitToEnter(deadline: Abort): Promise<Leave> {
    return new Promise((resolve, reject) => {
      const end = (): void => {
        this.#waiting.delete(end);
        stopListening();
        if (!deadline.aborted) return resolve(this.#enter());
        const why = this.#state.leader === undefined ? NO_LEADER : 'it was waiting behind other commands of this node';
        reject(noLeader('the command was not run', this.#state.activation.refusal ?? why));
      };
      const stopListening = onAbort(deadline, end);
      if (deadline.aborted) end();
      else this.#waiting.add(end);
    });
  }

  /** Waits for a condition with a timeout, since a consensus library may never answer a lost request. */
  async #waitUntil(condition: () => boolean): Promise<void> {
    using deadline = new Deadline(this.#runtime);
    await this.#state.until(condition, deadline);
  }
}
