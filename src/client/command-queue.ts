import { MemoirError, type Position } from '../entries/core.js';
// Not from the entry: the package would then have it in one chunk with the state machine.
import { Rejection } from '../commands/rejection.js';
import { sequenceId } from '../protocol/caller.js';
import type { CommandOutcome, CommandsRequest, Refusal } from '../protocol/commands.js';
import { fromWire } from '../protocol/wire-values.js';
import type { WaitingCommand } from './client-types.js';

/** A command as it is stored. */
export interface QueuedCommand {
  /** The id of the queue: each client makes one, and takes over those of closed tabs. */
  readonly client: string;
  readonly sequence: number;
  readonly name: string;
  readonly version: number;
  /** In the form of the wire. */
  readonly input: unknown;
  /** When it was made, in ms since 1970. */
  readonly at: number;
  /** When it was first sent. */
  sentAt?: number;
  /** The state that the client showed then, which therefore lacks it. */
  sentAfter?: Position | undefined;
  /** A state that includes it, once the server has accepted it. */
  acceptedAt?: Position;
}

export function describe({ client, sequence, name, input }: QueuedCommand): WaitingCommand {
  return { id: sequenceId(client, sequence), name, input: fromWire(input) };
}

/** Where the outcome of a command goes. */
export interface Waiter {
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/** The most commands that a server takes in one request by default. */
const REQUEST_COMMANDS_MAX = 256;

/** All waiting commands run again after each change from the server, so their number is limited. */
const COMMANDS_MAX = 10_000;

/** The commands that the server has not answered, or whose effects have not arrived, in order. */
export class CommandQueue {
  /** The id of the client's own queue. Unlike `randomUUID`, this also works in pages without HTTPS. */
  readonly client = crypto.getRandomValues(new BigUint64Array(2)).reduce((id, part) => id + part.toString(36), '');
  #sequence = 0;
  #commands: QueuedCommand[] = [];
  readonly #waiters = new Map<QueuedCommand, Waiter & { value?: unknown }>();
  readonly #onChange: (command: QueuedCommand, isGone: boolean) => void;
  #requestCommandsMax = REQUEST_COMMANDS_MAX;

  /** @param onChange is called for each command that has to be stored again, or removed */
  constructor(onChange: (command: QueuedCommand, isGone: boolean) => void) {
    this.#onChange = onChange;
  }

  get all(): readonly QueuedCommand[] {
    return this.#commands;
  }

  add(made: Omit<QueuedCommand, 'client' | 'sequence'>, waiter: Waiter): QueuedCommand {
    if (this.#commands.length >= COMMANDS_MAX)
      throw new MemoirError('PendingFull', `${COMMANDS_MAX} commands are waiting for the server: await some first`);
    const command = { ...made, client: this.client, sequence: ++this.#sequence };
    this.#commands.push(command);
    this.#waiters.set(command, waiter);
    this.#onChange(command, false);
    return command;
  }

  /** Takes over the commands of a closed tab. They go before those of this one. */
  adopt(commands: readonly QueuedCommand[], waiter: Waiter): void {
    const firstOwn = this.#commands.findIndex(({ client }) => client === this.client);
    this.#commands = this.#commands.toSpliced(firstOwn < 0 ? Infinity : firstOwn, 0, ...commands);
    for (const command of commands) this.#waiters.set(command, { ...waiter });
  }

  /** The next commands to send, all of one queue. @param position that of the state which the client shows */
  takeUnanswered(
    now: number,
    position: Position | undefined,
  ): { readonly commands: readonly QueuedCommand[]; readonly request: CommandsRequest } | undefined {
    const unanswered = this.#commands.filter(({ acceptedAt }) => acceptedAt === undefined);
    if (unanswered.length === 0) return undefined;
    const { client, sequence: first } = unanswered[0]!;
    const commands = unanswered.filter((one) => one.client === client).slice(0, this.#requestCommandsMax);
    const onWire = commands.map((command) => {
      const { sequence, name, version, input, sentAt } = command;
      if (sentAt !== undefined) return { sequence, name, version, input, age: Math.max(0, now - sentAt) };
      command.sentAt = now;
      command.sentAfter = position;
      this.#onChange(command, false);
      return { sequence, name, version, input };
    });
    // Outcomes arrive in order, so all earlier commands have theirs.
    return { commands, request: { client, confirmed: first - 1, commands: onWire } };
  }

  answer(commands: readonly QueuedCommand[], outcomes: readonly CommandOutcome[]): void {
    for (const [i, command] of commands.entries()) {
      const outcome = outcomes[i]!;
      if (outcome.status === 'rejected') {
        const isInputInvalid = outcome.path?.startsWith('input') === true;
        this.#refuse(command, isInputInvalid ? { ...outcome, data: describe(command) } : outcome);
        continue;
      }
      command.acceptedAt = outcome.position;
      this.#waiters.get(command)!.value = outcome.value;
      this.#onChange(command, false);
    }
    this.#requestCommandsMax = Math.min(REQUEST_COMMANDS_MAX, this.#requestCommandsMax + 1);
  }

  /** Call if the server cannot read a request: fewer commands are sent next, and a single one is given up. */
  split(commands: readonly QueuedCommand[], refusal: Refusal): void {
    this.#requestCommandsMax = Math.ceil(commands.length / 2);
    if (commands.length === 1) this.#refuse(commands[0]!, refusal);
  }

  /** Ends the accepted commands that the client's state includes. */
  settle(isIncluded: (command: QueuedCommand) => boolean): void {
    for (const [command, { resolve, value }] of this.#waiters) {
      if (command.acceptedAt === undefined || !isIncluded(command)) continue;
      this.#end(command);
      resolve(value);
    }
    this.#commands = this.#commands.filter((command) => this.#waiters.has(command));
  }

  /** Gives the callers of accepted commands their results, without waiting for a state that includes them. */
  resolveAccepted(): void {
    for (const [command, { resolve, value }] of this.#waiters) if (command.acceptedAt !== undefined) resolve(value);
  }

  /** Tells the callers that no outcome will come. The commands stay stored. */
  close(error: Error): void {
    for (const [command, { resolve, reject, value }] of this.#waiters) {
      if (command.acceptedAt !== undefined) resolve(value);
      else if (command.client === this.client) reject(error);
    }
    this.#waiters.clear();
  }

  #refuse(command: QueuedCommand, { code, message, data }: Refusal): void {
    const { reject } = this.#waiters.get(command)!;
    this.#end(command);
    this.#commands = this.#commands.filter((other) => other !== command);
    reject(new Rejection(code, message ?? `the server has refused the command ${command.name}: ${code}`, data));
  }

  #end(command: QueuedCommand): void {
    this.#waiters.delete(command);
    this.#onChange(command, true);
  }
}
