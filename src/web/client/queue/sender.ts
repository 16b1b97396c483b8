// Sends the queue of commands, one request at a time.
//
// Invariants:
// - Before a command is sent, it is stored with its place in the queue, and marked as sent.
// - A command is given up only if the server cannot read it, and no reload of the page would change that. An
//   invalid input is then sent under its sequence. So the server refuses it for all tabs, or tells that it has run.
// - So is a command whose refusal another tab has stored. Otherwise it could run after a restore of the server.

import { settlesWithin, type Position } from '../../../core/facade.js';
import { CONFIRM, type CommandsRequest, type CommandsResponse } from '../../protocol/commands.js';
import type { Refusal } from '../../../commands/sessions/outcomes.js';
import { readWire } from '../../protocol/wire-values.js';
import type { ClientCommands } from './client-commands.js';
import { describe, type CommandQueue, type QueuedCommand } from './command-queue.js';
import type { Confirmer } from './confirmer.js';
import { DEPLOY_MS, RetryLoop, type Attempt } from '../network/retry-loop.js';
import type { ClientStorage } from '../storage/storage.js';
import { isUnreadable, needOf, ServerError, type Post } from '../network/transport.js';

/** The most commands that a server takes in one request by default. */
const REQUEST_COMMANDS_MAX = 256;

/** How long another open tab has to send its commands itself, in ms. */
const HEAD_START_MS = 1000;

/** How long a flush waits for the next answer of the server, in ms. */
const FLUSH_MS = 5000;

/** Replaces a command that is given up. Every server knows this name, and refuses this input. */
const GIVEN_UP = { name: CONFIRM, version: 1, input: 'a command that was given up' };

export interface SenderParts {
  readonly queue: CommandQueue;
  readonly commands: ClientCommands;
  readonly storage: ClientStorage | undefined;
  readonly post: Post;
  readonly confirmer: Confirmer;
  /** The position of the state which the client shows. */
  readonly position: () => Position | undefined;
  /** Called with the outcomes' newest position, and true if that shows that the server has lost batches. */
  readonly onAnswer: (position: Position | undefined, isRewound: boolean) => void;
  readonly onProblem: () => void;
}

export class Sender {
  readonly loop: RetryLoop;
  readonly #parts: SenderParts;
  readonly #givenUp = new WeakMap<QueuedCommand, Refusal>();
  #requestCommandsMax = REQUEST_COMMANDS_MAX;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #flushed: PromiseWithResolvers<void> | undefined;
  #answers = 0;

  constructor(parts: SenderParts) {
    this.#parts = parts;
    this.loop = new RetryLoop((attempt) => this.#send(attempt), parts.onProblem);
  }

  /** Call when the commands of other tabs have changed. */
  sendForOthers(): void {
    const { queue, storage } = this.#parts;
    const others = queue.unanswered.filter((command) => !queue.isOwn(command));
    if (others.some(({ client }) => storage?.isOpenTab(client) !== true)) this.loop.wake();
    else if (others.length > 0) this.#timer ??= setTimeout(this.#wake, HEAD_START_MS);
    else this.#cancelTimer();
  }

  /** Sends the commands of all tabs now. Resolves when none is left, the server stops answering, or at `endFlush`. */
  async flush(): Promise<void> {
    const { promise } = (this.#flushed = Promise.withResolvers());
    this.loop.wake();
    this.loop.hurry();
    for (let answers = -1; answers < this.#answers;) {
      answers = this.#answers;
      if (await settlesWithin(FLUSH_MS, promise)) return;
    }
  }

  endFlush(): void {
    this.#flushed?.resolve();
  }

  stop(): void {
    this.endFlush();
    this.#cancelTimer();
    this.loop.stop();
  }

  readonly #wake = (): void => {
    this.#cancelTimer();
    this.loop.wake();
  };

  #cancelTimer(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /** Sends the next commands. Returns false if there are none. */
  async #send({ signal, succeeded }: Attempt): Promise<boolean> {
    const { queue, storage, confirmer } = this.#parts;
    await storage?.opened;
    signal.throwIfAborted();
    const marked = new Set(this.#next());
    if (marked.size === 0) {
      this.endFlush();
      return false;
    }
    for (const command of marked) this.#markAsSent(command);
    await storage?.syncQueue();
    signal.throwIfAborted();
    // Syncing with the storage may have put other tabs' commands ahead of the marked ones.
    const commands = leading(this.#next(), (command) => marked.has(command));
    if (commands.length === 0) return true;
    try {
      const before = this.#parts.position();
      const { outcomes } = await this.#post(commands, signal);
      // Another tab may have got a refusal first, and the user may have dismissed it there.
      if (queue.keepsRefused && outcomes.some(({ status }) => status === 'rejected')) await storage?.syncQueue();
      signal.throwIfAborted();
      queue.answer(commands, outcomes, this.#givenUp);
      this.#answers++;
      if (queue.isOwn(commands[0]!)) confirmer.noteAnswer(outcomes);
      this.#requestCommandsMax = Math.min(REQUEST_COMMANDS_MAX, this.#requestCommandsMax + 1);
      const { position, repeated } = outcomes.at(-1)!;
      succeeded();
      this.#parts.onAnswer(
        position,
        !repeated && position.lineage === before?.lineage && position.offset <= before.offset,
      );
    } catch (error) {
      if (signal.aborted || !(error instanceof ServerError)) throw error;
      if (!this.#avoid(error, commands)) throw error;
      succeeded();
      this.#parts.onAnswer(undefined, false);
    }
    void storage?.syncQueue();
    return true;
  }

  /** The next commands that fit in one request: consecutive, and from one tab. */
  #next(): readonly QueuedCommand[] {
    const due = this.#parts.queue.unanswered.slice(0, this.#requestCommandsMax);
    const first = due[0]!;
    return leading(due, ({ client, sequence }, i) => client === first.client && sequence === first.sequence + i);
  }

  #markAsSent(command: QueuedCommand): void {
    if (command.sentAt !== undefined) return;
    command.sentAt = Date.now();
    command.sentAfter = this.#parts.position();
  }

  #isReplaced(command: QueuedCommand): boolean {
    return this.#givenUp.has(command) || this.#parts.queue.wasRefused(command);
  }

  async #post(commands: readonly QueuedCommand[], signal: AbortSignal): Promise<CommandsResponse> {
    const { queue, post, storage } = this.#parts;
    const first = commands[0]!;
    // Another open tab may run a newer release, so this tab's input digests do not apply to its commands.
    const isComparable = queue.isOwn(first) || queue.inherited.has(first);
    const digestOf = (name: string): string =>
      (isComparable ? this.#parts.commands.digestOf(name) : undefined) ?? 'unknown';
    const names = new Set(commands.filter((one) => !this.#isReplaced(one)).map(({ name }) => name));
    const definitions = Object.fromEntries([...names].map((name) => [name, digestOf(name)]));
    const send = async (confirmed: number): Promise<CommandsResponse> => {
      const request: CommandsRequest = {
        client: first.client,
        confirmed,
        definitions,
        commands: commands.map((command) => {
          const { name, version, input } = this.#isReplaced(command) ? GIVEN_UP : command;
          return { sequence: command.sequence, name, version, input, age: Math.max(0, Date.now() - command.sentAt!) };
        }),
      };
      return readWire(JSON.parse(await (await post('commands', request, signal)).text())) as CommandsResponse;
    };
    try {
      // The server must keep a refusal until the storage has it.
      const mayConfirm = queue.isOwn(first) && (storage === undefined || queue.refused.unstored.size === 0);
      return await send(mayConfirm ? first.sequence - 1 : 0);
    } catch (error) {
      if (!(error instanceof ServerError) || error.problem.reason !== 'OutOfOrder') throw error;
      // The server has forgotten the earlier commands, or one of them has never reached it.
      return send(first.sequence - 1);
    }
  }

  /**
   * Handles a refusal by halving the next request, or by giving up its only command. Returns false if the same request
   * may succeed later, as after a login or a reload.
   */
  #avoid({ problem, message }: ServerError, commands: readonly QueuedCommand[]): boolean {
    const { code, reason, path = '' } = problem;
    if (commands.length === 1 && this.#isReplaced(commands[0]!)) return false;
    const halve = (refusal: Refusal): true => {
      this.#requestCommandsMax = Math.ceil(commands.length / 2);
      if (commands.length === 1) this.#givenUp.set(commands[0]!, refusal);
      return true;
    };
    if (isUnreadable(problem)) return halve({ code, message });
    const command = commands[Number(path.split('.')[1])];
    if (command === undefined || (needOf(problem) !== 'reload' && reason !== 'ClientTooNew')) return false;
    // The commands before the refused one can run, in a smaller request.
    if (command !== commands[0]) return halve({ code, message });
    if (!this.#isObsolete(command, reason)) return false;
    return halve({ code, message: `${message} (the command is given up)`, data: describe(command) });
  }

  /** True for a command that neither the server nor this page has, although the page was loaded after it was made. */
  #isObsolete(command: QueuedCommand, reason: string | undefined): boolean {
    const { queue, commands } = this.#parts;
    if (!queue.inherited.has(command)) return false;
    const version = commands.versionOf(command.name);
    if (reason === 'ClientTooNew') return (version ?? 0) < command.version && Date.now() - command.sentAt! > DEPLOY_MS;
    return version === undefined || (reason === 'ClientTooOld' && version > command.version);
  }
}

/** The items before the first one that fails a test. */
function leading<A>(items: readonly A[], test: (item: A, i: number) => boolean): readonly A[] {
  const end = items.findIndex((item, i) => !test(item, i));
  return end < 0 ? items : items.slice(0, end);
}
