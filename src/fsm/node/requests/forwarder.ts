import { detached, messageOf, onAbort, type Abort } from '../../../core/facade.js';
import type { EncodedCall } from '../../../commands/command-runner.js';
import { NODE_USER } from '../../../commands/own-calls.js';
import type { NodeState } from '../node-state.js';
import { isRefusal } from '../refusals.js';
import type { Forwarded, Calls } from './calls.js';
import type { CallHeader } from './request-types.js';
import { askLeader, type RequestHost } from './requests.js';

type ForwarderHost = RequestHost &
  Pick<NodeState, 'opened' | 'process' | 'state'> & {
    readonly calls: Pick<Calls, 'headerOf'>;
  };

/** The most calls in one request, and the size of their inputs at which it is sent. */
const CALLS_MAX = 1024;
const REQUEST_BYTES = 2 ** 20;

interface Gathered {
  readonly term: number;
  readonly headers: CallHeader[];
  readonly inputs: Uint8Array[];
  bytes: number;
}

/** Sends the calls of a follower to the leader, and waits for their answers. Calls of one tick share a request. */
export class Forwarder {
  readonly #host: ForwarderHost;
  readonly #waiting = new Map<number, { readonly term: number; readonly end: (outcome: Forwarded) => void }>();
  #gathered: Gathered | undefined;
  #count = 0;

  constructor(host: ForwarderHost) {
    this.#host = host;
  }

  /** Resolves with the error `LogRefused` if the call has certainly not run. */
  forward(encoded: EncodedCall, deadline: Abort): Promise<Forwarded> {
    if (deadline.aborted) return Promise.resolve(notRun('the call has timed out, or was aborted'));
    const number = ++this.#count;
    // The answers that have no batch return together, so a call that waits for a rebuild would hold up the others.
    const isAlone = encoded.call.user === NODE_USER && this.#host.opened.parts.rebuilds.hasStale;
    const gathered = isAlone ? this.#gather() : (this.#gathered ??= this.#gather());
    gathered.headers.push(this.#host.calls.headerOf(number, encoded));
    gathered.inputs.push(encoded.input);
    gathered.bytes += encoded.input.length;
    const isFull = gathered.headers.length === CALLS_MAX || gathered.bytes >= REQUEST_BYTES;
    if (isFull && !isAlone) this.#gathered = undefined;
    return new Promise((resolve) => {
      const end = (outcome: Forwarded): void => {
        this.#waiting.delete(number);
        stopListening();
        resolve(outcome);
      };
      const stopListening = onAbort(deadline, () => end(unknownOutcome('no answer has come in time')));
      this.#waiting.set(number, { term: gathered.term, end });
    });
  }

  /** @param text a JSON list, from an entry or from a response */
  onAnswers(text: string): void {
    for (const answer of JSON.parse(text) as readonly (Forwarded & { readonly number: number })[])
      this.#waiting.get(answer.number)?.end(answer);
  }

  /** A call that has no answer before the next claim will never run. */
  onClaim(term: number): void {
    for (const call of this.#waiting.values()) if (call.term < term) call.end(notRun('the leader has changed'));
  }

  /** Call it when this node will not see the entries that could have the answers. */
  giveUp(why: string): void {
    for (const { end } of this.#waiting.values()) end(unknownOutcome(why));
  }

  #gather(): Gathered {
    const gathered = { term: this.#host.state.term, headers: [], inputs: [], bytes: 0 };
    void detached(() => this.#send(gathered));
    return gathered;
  }

  async #send(gathered: Gathered): Promise<void> {
    const host = this.#host;
    const { term, headers: calls, inputs } = gathered;
    // The callers that one entry has answered continue a few microtasks apart.
    for (let count = -1; count < calls.length; await afterMicrotasks()) count = calls.length;
    if (this.#gathered === gathered) this.#gathered = undefined;
    try {
      this.onAnswers(await askLeader(host, 'calls', { process: host.process, term, calls }, inputs));
    } catch (error) {
      // After any other failure, the calls may have run, so they wait for the log.
      if (isRefusal(error)) for (const [number] of calls) this.#waiting.get(number)?.end(notRun(messageOf(error)));
    }
  }
}

async function afterMicrotasks(): Promise<void> {
  for (let i = 0; i < 4; i++) await Promise.resolve();
}

function notRun(message: string): Forwarded {
  return { error: { code: 'LogRefused', message } };
}

function unknownOutcome(why: string): Forwarded {
  const advice = 'Repeat it only if it has an `id`, or its handler recognizes a repetition';
  return { error: { code: 'OutcomeUnknown', message: `the command may have run, or may still: ${why}. ${advice}` } };
}
