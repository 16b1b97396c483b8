// The undo and redo stacks of the commands that a server has run. A step is a batch on one of these stacks.
//
// 1. The stacks are a function of the newest batches of the log. So they survive a restart, and all processes agree.
// 2. A step gets on a stack only through a batch that also records the outcome of its user's command.
// 3. A step leaves its stack through the batch that undoes it (`meta.undoes`), or through the batch that records that
//    its undo was rejected (`meta.skips`).
// 4. A step is chosen before its transaction, because the log may have to be read in slices. The transaction checks
//    that the steps down to the chosen one are still the same, and is aborted otherwise.

import { equalPlain } from '../../codecs/values/equality.js';
import type { BatchToUndo } from '../../log/history/archive.js';
import type { AnyBatch, AnyChange, Meta } from '../../log/batch.js';
import { changesForCaller, eventForCaller } from '../../log/batches/defensive-copies.js';
import { MemoirError } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { SerialQueue } from '../../platform/async/serial-queue.js';
import type { Steps } from '../../platform/async/steps.js';
import type { StoreParts } from '../../core/store-parts.js';
import { lastErasure } from '../../txn/metadata/erases.js';
import { PublicTransaction } from '../../txn/transaction.js';
import { sequenceId } from '../../commands/sessions/caller.js';
import { SlicedRead } from '../../history/sliced-read.js';
import { COMMAND_IDS, roleOf, SESSIONS } from '../../codecs/schema/table-roles.js';
import { ActorStacks, type Move, type Stacks } from './actor-stacks.js';
import { changesToRevert, readBatch, revertBatch, type UndoParts } from './undo-transaction.js';

/** The stacks cover this many of the newest batches. That bounds their memory, and the time to build them. */
const BATCHES_MAX = 100_000;

/** How many of the newest steps are searched for a named command. All of them are read if it was rejected. */
const SEARCHED_MAX = 100;

/** What a step has done. */
type Undone = Pick<AnyBatch, 'changes' | 'events'>;

/** What the command of a step adds to its undo. */
export interface StepHooks {
  /** Runs before anything is written, and throws to refuse. */
  readonly check: (undone: Undone) => void;
  readonly compensate: ((undone: Undone) => void) | undefined;
}

/** A batch on a stack: that of a command, or of its undo or redo. */
export interface UndoStep {
  /** The name of the original command, however often the step has been undone and redone since. */
  readonly command: string;
  /** The `meta` for the batch that undoes this step. */
  readonly undoneMeta: Meta;
  /** The `meta` for the batch that records a rejection instead. */
  readonly skippedMeta: Meta;
  /** @throws as `store.undo` */
  undo(tx: object, hooks: StepHooks): void;
}

/** The top of a stack, as it was read before a transaction. */
export interface StackTop {
  /** Undefined if the stack was empty, or lacked the named command. */
  readonly step: UndoStep | undefined;
  /** Call first in the transaction. @throws `Aborted` if the top has changed */
  confirm(): void;
}

/** The names of a server's commands. */
export interface CommandNames {
  /** The commands that can be undone. */
  readonly undoable: ReadonlySet<string>;
  /** The undo command. Any other command that undoes a batch is a redo. */
  readonly undo: string;
}

/** What a store gives a server to undo commands. */
export interface CommandStacks {
  /**
   * Reads the log as far as necessary, in time slices, and returns the newest step on a stack of a user.
   *
   * @param id if given, only the step of the command with this id counts
   */
  top(actor: string, stack: keyof Stacks, id?: string): Promise<StackTop>;
}

export class LoggedCommandStacks implements CommandStacks {
  readonly #parts: StoreParts & UndoParts;
  readonly #names: CommandNames;
  readonly #stacks: ActorStacks;
  /** Serializes reads of the log, since concurrent readers would each read the same batches. */
  readonly #reads = new SerialQueue();

  constructor(parts: StoreParts & UndoParts, names: CommandNames) {
    const { retained: log, committer } = parts;
    this.#parts = parts;
    this.#names = names;
    this.#stacks = new ActorStacks({ log, committer }, 0, {
      floor: () => Math.max(log.retainedFrom, log.head + 1 - BATCHES_MAX),
      moveOf: (batch) => this.#moveOf(batch),
    });
  }

  top(actor: string, stack: keyof Stacks, id?: string): Promise<StackTop> {
    const read = new SlicedRead(this.#parts, undefined);
    return this.#reads.run(() => read.run((pacer) => this.#readTop(actor, stack, id, pacer)));
  }

  *#readTop(actor: string, stack: keyof Stacks, id: string | undefined, pacer: Pacer): Steps<StackTop> {
    const { retained, committer } = this.#parts;
    yield* this.#stacks.catchUp(pacer);
    const readAt = retained.head;
    const stamp = retained.stamp();
    const erasure = lastErasure({ metadata: this.#parts.pending });
    const newest = (): number[] => this.#stacks.of(actor)[stack].slice(id === undefined ? -1 : -SEARCHED_MAX);
    const offsets = newest();
    // A pending batch can be reverted, and another one of the same user can get its offset.
    const pending = offsets.filter((offset) => offset > readAt).map((offset) => committer.find(offset)!);
    const isReplaced = (batch: AnyBatch): boolean => committer.find(batch.offset)?.id !== batch.id;
    const read = yield* this.#find(offsets, id, pacer);
    const hasChanged = (): boolean => {
      const isErased = lastErasure({ metadata: this.#parts.pending }) > erasure;
      if (!stamp.isValid || isErased || this.#stacks.isFarBehind()) return true;
      return !equalPlain(newest(), offsets) || pending.some(isReplaced);
    };
    return {
      step: read && this.#stepOf(read),
      confirm() {
        if (hasChanged()) throw new MemoirError('Aborted', `the ${stack} stack has changed since it was read`);
      },
    };
  }

  /** Reads the newest of these batches, or the one of the command with an id. */
  *#find(offsets: readonly number[], id: string | undefined, pacer: Pacer): Steps<BatchToUndo | undefined> {
    for (const offset of offsets.toReversed()) {
      const read = yield* this.#read(offset, pacer);
      if (id === undefined || id === commandIdOf(read.batch)) return read;
    }
    return undefined;
  }

  *#read(offset: number, pacer: Pacer): Steps<BatchToUndo> {
    const { retained } = this.#parts;
    if (offset >= retained.memory.floor) return readBatch(this.#parts, offset);
    return yield* retained.archive!.batchToUndo(offset, pacer);
  }

  #stepOf(read: BatchToUndo): UndoStep {
    const parts = this.#parts;
    const { offset, meta } = read.batch;
    const command = commandOf(meta) as string;
    const undo = (tx: PublicTransaction, { check, compensate }: StepHooks): void => {
      const { settings } = PublicTransaction.openOf(tx);
      const batch = parts.erasures.redacted(read.batch);
      const changes = changesToRevert(parts, batch, batch.at).filter(({ table }) => !roleOf(parts, table).isUnlisted);
      const undone = {
        changes: changesForCaller(changes, settings),
        events: batch.events.map((event) => eventForCaller(event, settings)),
      };
      check(undone);
      revertBatch(parts, tx, read, compensate && (() => compensate(undone)));
    };
    return { command, undoneMeta: { undoes: offset, originalCommand: command }, skippedMeta: { skips: offset }, undo };
  }

  #moveOf(batch: AnyBatch): Move {
    const { meta } = batch;
    const user = callOf(batch)?.['user'] as string | undefined;
    // A batch without a command can also remove a step, if the application calls `store.undo` itself.
    if (user === undefined) return { removes: meta['undoes'] };
    const command = commandOf(meta);
    const isUndoable = meta.actor === user && typeof command === 'string' && this.#names.undoable.has(command);
    const isStep = isUndoable && (batch.events.length > 0 || changesToRevert(this.#parts, batch, batch.at).length > 0);
    return {
      removes: meta['undoes'] ?? meta['skips'],
      owner: user,
      actor: isStep ? user : undefined,
      onto: meta['undoes'] === undefined ? undefined : meta['command'] === this.#names.undo ? 'redo' : 'undo',
    };
  }
}

function commandOf(meta: Meta): unknown {
  return meta['originalCommand'] ?? meta['command'];
}

/** The row in which a batch records a user's command. Undefined for any other batch, whatever its `meta` says. */
function callOf({ changes }: AnyBatch): AnyChange['after'] {
  const record = changes.find(
    ({ table, after }) => after !== undefined && (table === SESSIONS || table === COMMAND_IDS),
  );
  return record?.after;
}

function commandIdOf(batch: AnyBatch): unknown {
  const row = callOf(batch);
  return row && (row['id'] ?? sequenceId(row['client'] as string, row['sequence'] as number));
}
