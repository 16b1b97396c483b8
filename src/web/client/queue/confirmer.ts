// The server keeps a result or a rejection until the client's next command confirms it. A client that has no next
// command sends `memoir.confirm` instead (src/web/client/README.md#queued-commands).
//
// Invariants:
// - A confirmation is sent only while all of this client's commands have outcomes: it would drop any other.
// - None is sent while a kept refusal is not stored. If the page ends, the next one must get it from the server again.
// - It takes a sequence, but is not in the queue. If it is lost or refused, the next command confirms that sequence.
// - Nothing waits for it, and its failure is not reported.

import { platform, type Tables } from '../../../core/facade.js';
import { CONFIRM, type CommandOutcome, type CommandsRequest } from '../../protocol/commands.js';
import type { ConnectOptions } from '../client-types.js';
import { poster, type Post } from '../network/transport.js';
import type { CommandQueue } from './command-queue.js';

/** How long a client waits for a next command, in ms. A confirmation costs the server a batch. */
const IDLE_MS = 10_000;

/** How long a confirmation may take, in ms. Its request keeps a Node process from exiting. */
const REQUEST_MS = 5000;

export class Confirmer {
  readonly #queue: CommandQueue;
  readonly #post: Post;
  #hasUnconfirmed = false;
  #cancelTimer: (() => void) | undefined;

  constructor(queue: CommandQueue, options: ConnectOptions<Tables, unknown>) {
    const { fetch: given } = options;
    // With `keepalive`, a request outlives its page: https://fetch.spec.whatwg.org/#request-keepalive-flag.
    const send = (url: string, init: RequestInit) => (given ?? fetch)(url, { ...init, keepalive: true });
    this.#queue = queue;
    this.#post = poster({ ...options, fetch: send }, ignore);
  }

  /** Call with the outcomes of this client's own commands. */
  noteAnswer(outcomes: readonly CommandOutcome[]): void {
    if (outcomes.some((one) => one.status === 'rejected' || one.value !== undefined)) this.#hasUnconfirmed = true;
    // The server ignores the `confirmed` of a repeated command.
    else if (outcomes.some(({ repeated }) => !repeated)) this.#hasUnconfirmed = false;
    this.restart();
  }

  /** Starts the idle time again. */
  restart(): void {
    this.stop();
    if (this.#hasUnconfirmed) this.#cancelTimer = platform.after(IDLE_MS, this, confirmNow);
  }

  stop(): void {
    this.#cancelTimer?.();
  }

  /** Sends a confirmation, if one is needed and allowed. */
  confirm(): void {
    const queue = this.#queue;
    if (!this.#hasUnconfirmed || queue.unanswered.some((command) => queue.isOwn(command))) return;
    if (queue.refused.unstored.size > 0) return;
    this.#hasUnconfirmed = false;
    this.#send(queue.nextSequence()).catch(() => (this.#hasUnconfirmed = true));
  }

  async #send(sequence: number): Promise<void> {
    const request: CommandsRequest = {
      client: this.#queue.client,
      confirmed: sequence - 1,
      commands: [{ sequence, name: CONFIRM, input: null }],
    };
    const controller = new AbortController();
    const timer = setTimeout(() => controller.abort(), REQUEST_MS);
    try {
      await (await this.#post('commands', request, controller.signal)).text();
    } finally {
      clearTimeout(timer);
    }
  }
}

function confirmNow(confirmer: Confirmer): void {
  confirmer.confirm();
}

function ignore(): void {}
