// The commands whose effects a client has yet to receive, in the order in which the server has to run them.
//
// Invariants:
// - A command keeps the `client` and `sequence` that its tab gave it, whichever tab sends it. The server runs each such
//   pair once, and answers a repetition with the stored outcome. So any tab may send any command at any time.
// - A request has only the first commands that lack an outcome. None overtakes another, even if tabs send at once.
// - A tab gets the outcomes of its own commands from the server, never from another tab. Only it confirms them, so the
//   server keeps them for a tab that is frozen.
// - A command leaves when it is refused, or when the client's state includes it.
// - No tab sends another one's command that has left the storage: it was answered, or discarded at a logout.

import { MemoirError, type Position } from '../../../core/facade.js';
// Not imported from the entry point: the package would then have this code in one chunk with the state machine.
import { rejectionOfRefusal, type Rejection } from '../../../commands/rejection.js';
import { sequenceId } from '../../../commands/sessions/caller.js';
import type { CommandOutcome } from '../../protocol/commands.js';
import type { Refusal } from '../../../commands/sessions/outcomes.js';
import { readWire } from '../../protocol/wire-values.js';
import type { RefusedCommand, WaitingCommand } from '../client-types.js';
import { RefusedCommands } from './refused-commands.js';

/** A command as it is stored. */
export interface QueuedCommand {
  /** The id of the client that has made it. */
  readonly client: string;
  readonly sequence: number;
  readonly name: string;
  readonly version: number;
  /** The input in wire format. It changes only when an undo or a redo gets its target. */
  input: unknown;
  /** When it was made, in ms since 1970. */
  readonly at: number;
  /** When it was first sent. */
  sentAt?: number | undefined;
  /** The position of the sender's state when the command was first sent. That state lacks the command. */
  sentAfter?: Position | undefined;
  /** A log position that includes the command, once the server has accepted it. */
  acceptedAt?: Position | undefined;
  refusal?: Refusal | undefined;
  /** Set if its tab has the option `keepRefused`. */
  readonly isKept?: true;
}

export function idOfCommand({ client, sequence }: QueuedCommand): string {
  return sequenceId(client, sequence);
}

export function describe(command: QueuedCommand, needsServer?: string): WaitingCommand {
  const described = { id: idOfCommand(command), name: command.name, input: readWire(command.input) };
  return needsServer === undefined ? described : { ...described, needsServer };
}

export function rejectionOf({ name, refusal }: QueuedCommand): Rejection {
  return rejectionOfRefusal(name, refusal!);
}

export function describeRefused(command: QueuedCommand): RefusedCommand {
  return { ...describe(command), error: rejectionOf(command) };
}

/** Where the outcome of a command goes. */
export interface Waiter {
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/** All waiting commands run again after each change from the server, so their number is limited. */
const COMMANDS_MAX = 10_000;

/** If no state includes a command this long after it has left the storage, it has never run. In ms. */
const REMOVED_MS = 30_000;

export class CommandQueue {
  /** The id of this client. Unlike `randomUUID`, this also works in pages without HTTPS. */
  readonly client = crypto.getRandomValues(new BigUint64Array(2)).reduce((id, part) => id + part.toString(36), '');
  /** The commands that were stored before this client began. */
  inherited = new WeakSet<QueuedCommand>();
  readonly refused = new RefusedCommands<QueuedCommand>();
  #sequence = 0;
  #commands: QueuedCommand[] = [];
  /** The callers of this client's own commands. */
  readonly #waiters = new Map<QueuedCommand, Waiter & { value?: unknown }>();
  /** The commands that another tab has removed from the storage, each with the time when this tab noticed. */
  readonly #removedAt = new WeakMap<QueuedCommand, number>();
  readonly #ended = new WeakSet<QueuedCommand>();
  /** The commands that have an outcome in the storage, each with its stored refusal. */
  readonly #decided = new WeakMap<QueuedCommand, Refusal | undefined>();

  constructor(readonly keepsRefused = false) {}

  /** A new command is appended to this list. Any other change replaces it. */
  get all(): readonly QueuedCommand[] {
    return this.#commands;
  }

  /** The commands that this client has to send. */
  get unanswered(): readonly QueuedCommand[] {
    return this.#commands.filter((command) => this.isUnanswered(command));
  }

  isOwn({ client }: QueuedCommand): boolean {
    return client === this.client;
  }

  isUnanswered(command: QueuedCommand): boolean {
    return command.acceptedAt === undefined && (this.isOwn(command) || !this.#removedAt.has(command));
  }

  /** Call when a state arrives. Settles the answered commands that no later state will include. */
  dropLost({ lineage }: Position): void {
    this.settle((command) => {
      // A restore can lose accepted commands. A state from another lineage, received after the outcome, reveals it.
      if (command.acceptedAt !== undefined) return command.acceptedAt.lineage !== lineage;
      return performance.now() - this.#removedAt.get(command)! > REMOVED_MS;
    });
  }

  hasEnded(command: QueuedCommand): boolean {
    return this.#ended.has(command);
  }

  nextSequence(): number {
    return ++this.#sequence;
  }

  add(made: Omit<QueuedCommand, 'client' | 'sequence'>, waiter: Waiter): QueuedCommand {
    if (this.#commands.length >= COMMANDS_MAX)
      throw new MemoirError('PendingFull', `${COMMANDS_MAX} commands are waiting for the server: await some first`);
    const kept = this.keepsRefused && { isKept: true as const };
    const command = { ...made, ...kept, client: this.client, sequence: this.nextSequence() };
    this.#commands.push(command);
    this.#waiters.set(command, waiter);
    return command;
  }

  /**
   * Reorders the queue to match the storage. Commands that are not stored yet come last.
   *
   * @param removed the commands that have left the storage since the last call
   */
  arrange(stored: readonly QueuedCommand[], removed: readonly QueuedCommand[]): void {
    for (const command of removed) {
      this.#removedAt.set(command, performance.now());
      command.sentAt ??= command.at;
    }
    for (const command of stored) if (command.refusal !== undefined) this.#ended.add(command);
    // A removed command keeps its place. The server has run it, and so all commands before it.
    const answered = this.#commands.slice(0, this.#commands.findLastIndex((one) => this.#removedAt.has(one)) + 1);
    this.#commands = [...new Set([...answered, ...stored, ...this.#commands])];
    this.#dropEnded();
  }

  /** From now on, only the storage tells whether a command is listed as refused. */
  noteDecided(command: QueuedCommand, refusal?: Refusal): void {
    this.#decided.set(command, refusal ?? this.#decided.get(command));
    this.refused.unstored.delete(command);
  }

  /** True if the storage has had a refusal of the command. It must not run, even if the server has forgotten that. */
  wasRefused(command: QueuedCommand): boolean {
    return this.#decided.get(command) !== undefined || this.refused.dismissed.has(idOfCommand(command));
  }

  /** @param givenUp why commands were replaced by an invalid input */
  answer(
    commands: readonly QueuedCommand[],
    outcomes: readonly CommandOutcome[],
    givenUp: WeakMap<QueuedCommand, Refusal>,
  ): void {
    for (const [i, command] of commands.entries()) {
      const outcome = outcomes[i]!;
      // The command's own tab has already confirmed the outcome, so the server has deleted it.
      const isConfirmed = outcome.status === 'rejected' && outcome.repeated && outcome.reason === 'CommandExpired';
      if (outcome.status === 'accepted' || (isConfirmed && !this.isOwn(command))) {
        command.acceptedAt ??= outcome.position;
        if (this.#waiters.has(command) && 'value' in outcome) this.#waiters.get(command)!.value = outcome.value;
      } else if (outcome.path?.startsWith('input') === true) {
        const known = givenUp.get(command) ?? this.#decided.get(command);
        this.#refuse(command, known ?? { ...outcome, data: describe(command) });
      } else this.#refuse(command, outcome);
    }
    this.#dropEnded();
  }

  /** Ends the answered commands that the client's state includes. */
  settle(isIncluded: (command: QueuedCommand) => boolean): void {
    for (const command of this.#commands) {
      if (this.isUnanswered(command) || !isIncluded(command)) continue;
      const waiter = this.#end(command);
      waiter?.resolve(waiter.value);
    }
    this.#dropEnded();
  }

  /** Gives the callers of accepted commands their results, without waiting for a state that includes them. */
  resolveAccepted(): void {
    for (const [command, { resolve, value }] of this.#waiters) if (command.acceptedAt !== undefined) resolve(value);
  }

  /** Tells the callers that no outcome will come. The commands stay stored. */
  close(error: Error): void {
    this.resolveAccepted();
    for (const [command, { reject }] of this.#waiters) if (command.acceptedAt === undefined) reject(error);
    this.#waiters.clear();
  }

  #refuse(command: QueuedCommand, refusal: Refusal): void {
    command.refusal = refusal;
    // If a command has left the storage, another tab has had the outcome that the server has forgotten.
    const isStale = refusal.reason === 'CommandExpired' && this.#removedAt.has(command);
    const isNew = !isStale && !this.#decided.has(command) && !this.hasEnded(command);
    if (this.keepsRefused && isNew) this.refused.add(command, describeRefused(command));
    this.#end(command)?.reject(rejectionOf(command));
  }

  #end(command: QueuedCommand) {
    const waiter = this.#waiters.get(command);
    this.#waiters.delete(command);
    this.#ended.add(command);
    return waiter;
  }

  #dropEnded(): void {
    this.#commands = this.#commands.filter((command) => !this.#ended.has(command));
  }
}
