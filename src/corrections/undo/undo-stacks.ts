import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { AnyBatch } from '../../log/batch.js';
import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import { isThenable } from '../../platform/async/promises.js';
import { NothingToDo } from '../../txn/commit/commit-errors.js';
import { isFiring } from '../../commands/timers/fire-timer.js';
import { changesSession } from '../../commands/sessions/outcomes.js';
import { ChosenBatch } from './undo-transaction.js';
import type { UndoMethod, Undone, UndoOptions } from './undo-types.js';
import { ActorStacks, WRITTEN_BATCHES, type HasWrittenBatches, type Move, type Stacks } from './actor-stacks.js';

/** An undo stack and a redo stack for each user. A batch belongs to the user named in its `meta.actor`. */
export interface UndoStacks<S extends Tables, E extends Events, R> {
  /** The offsets of the batches of a user that can be undone, newest first. */
  undoable(actor: string): readonly number[];
  /** The offsets of the user's undo batches, newest first. `redo` works by undoing these batches. */
  redoable(actor: string): readonly number[];
  /**
   * Undoes the user's newest `undoable` batch, even if that batch is not yet durable.
   *
   * @returns the result of `store.undo`, or undefined if there is nothing to undo. On a shared log, it can also return
   *   a promise that resolves to undefined.
   * @throws the errors of `store.undo`; the batch then remains `undoable`. To pass over it, give the next offset of
   *   `undoable` to `store.undo`.
   */
  undo<A = undefined>(actor: string, options?: UndoOptions<S, E, A>): R | undefined;
  /** Redoes what the user undid last, by undoing the newest `redoable` batch. Returns and throws like `undo`. */
  redo<A = undefined>(actor: string, options?: UndoOptions<S, E, A>): R | undefined;
}

/**
 * Creates undo and redo stacks for each user, identified by `meta.actor`. The stacks are derived from the log, so they
 * survive a restart if the log does, and need no closing. The first call of a method reads all readable batches; later
 * calls read only new batches.
 *
 * @param store the store whose batches to undo
 * @param options `from`: the first batch to read, such as `store.head + 1` to start with empty stacks
 * @returns the stacks; see {@link UndoStacks}
 * @throws `OptionInvalid`
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table, undoStacks } from 'memoir';
 *
 * const store = createStore({ tables: { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
 * const stacks = undoStacks(store);
 * store.transact((tx) => tx.notes.insert({ id: 'n1' }), { meta: { actor: 'ada' } });
 * store.transact((tx) => tx.notes.insert({ id: 'n2' }), { meta: { actor: 'bob' } });
 * stacks.undo('ada');
 * console.log(store.now().notes.has('n1'), stacks.undoable('ada'), stacks.redoable('ada')); // false [] [ 3 ]
 * stacks.redo('ada');
 * console.log(store.now().notes.has('n1'), stacks.undoable('ada'), stacks.redoable('ada')); // true [ 4 ] []
 * ```
 */
export function undoStacks<S extends Tables, E extends Events = NoEvents>(
  store: UndoMethod<S, E, false>,
  options?: { readonly from?: number },
): UndoStacks<S, E, Undone<S, E, unknown>>;
export function undoStacks<S extends Tables, E extends Events = NoEvents>(
  store: UndoMethod<S, E, true>,
  options?: { readonly from?: number },
): UndoStacks<S, E, Promise<Undone<S, E, unknown>>>;
export function undoStacks(store: object, options: { readonly from?: number } = {}): unknown {
  checkOptions('undoStacks', options, ['from']);
  const { from = 0 } = options;
  if (!Number.isSafeInteger(from)) throw new MemoirError('OptionInvalid', `from must be an offset, got ${show(from)}`);
  if (!(WRITTEN_BATCHES in store)) throw new MemoirError('OptionInvalid', 'undoStacks needs a store that has `undo`');
  return new LoggedStacks(store as UndoableStore, from);
}

/** What the stacks need of a store. */
interface UndoableStore extends HasWrittenBatches {
  undo(batch: ChosenBatch, options: object): unknown;
}

/** Pushes each batch that has an actor and changes rows or emits events, except for timer firings. */
function moveOf(batch: AnyBatch): Move {
  const { meta, changes, events } = batch;
  if (changes.some((change) => isFiring(batch, change))) return { removes: undefined };
  const { actor, undoes } = meta;
  const hasEffect = typeof actor === 'string' && (events.length > 0 || !changes.every(changesSession));
  return { removes: undoes, actor: hasEffect ? actor : undefined };
}

class LoggedStacks {
  readonly #store: UndoableStore;
  readonly #stacks: ActorStacks;
  readonly #mayBeBehind: () => boolean;

  constructor(store: UndoableStore, from: number) {
    this.#store = store;
    const written = store[WRITTEN_BATCHES]();
    const { log } = written;
    // Without a start, the stacks reach as far back as `keep`: reading a whole folder could take minutes.
    const floor = (start: number): number => (start > 0 ? log.floor : log.windowFloor);
    this.#stacks = new ActorStacks(written, from, { floor, moveOf });
    this.#mayBeBehind = written.hasQueuedCalls;
  }

  undoable(actor: string): readonly number[] {
    return this.#stacksOf(actor).undo.toReversed();
  }

  redoable(actor: string): readonly number[] {
    return this.#stacksOf(actor).redo.toReversed();
  }

  undo(actor: string, options?: UndoOptions<Tables>): unknown {
    return this.#undoNewest('undo', actor, options);
  }

  redo(actor: string, options?: UndoOptions<Tables>): unknown {
    return this.#undoNewest('redo', actor, options);
  }

  #undoNewest(stack: keyof Stacks, actor: string, options: UndoOptions<Tables> = {}): unknown {
    if (this.#stacksOf(actor)[stack].length === 0 && !this.#mayBeBehind()) return undefined;
    const newest = new ChosenBatch(() => {
      const offset = this.#stacksOf(actor)[stack].at(-1);
      if (offset === undefined) throw new NothingToDo();
      return offset;
    });
    const undone = this.#store.undo(newest, { ...options, meta: { ...options.meta, actor } });
    if (!isThenable(undone)) return undone;
    return undone.then(undefined, (error: unknown) => {
      if (!(error instanceof NothingToDo)) throw error;
    });
  }

  #stacksOf(actor: unknown): Stacks {
    if (typeof actor === 'string') return this.#stacks.of(actor);
    throw new MemoirError('OptionInvalid', `the actor must be a string, as in \`meta\`, got ${show(actor)}`);
  }
}
