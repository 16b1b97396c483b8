import type { AnyBatch } from '../../log/batch.js';
import { isCompacted } from '../../log/position.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import type { HistoryStamp } from '../../log/history/history-stamp.js';
import { MemoirError } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Committer } from '../../txn/commit/committer.js';
import { WeakMembers } from '../../platform/collections/weak-members.js';

/** The batches of a store that writes, including those that wait for the log. */
export interface WrittenBatches {
  readonly log: RetainedLog;
  readonly committer: Committer;
  /** `mayBeBehind` of `StoreWriter`. The name stays, since other copies of memoir use it. */
  readonly hasQueuedCalls: () => boolean;
}

export const WRITTEN_BATCHES = Symbol.for('memoir.writtenBatches');

export interface HasWrittenBatches {
  [WRITTEN_BATCHES](): WrittenBatches;
}

/** Offsets of a user's batches, ascending. */
export interface Stacks {
  readonly undo: number[];
  readonly redo: number[];
}

/** What a batch does to the stacks. */
export interface Move {
  /** If this is a number, the batch at that offset is removed from its stack. */
  readonly removes: unknown;
  /** The user whose stacks hold the batch `removes`. Default: the actor of that batch. */
  readonly owner?: string;
  /** The user on whose stacks the batch itself goes, if any. */
  readonly actor?: string | undefined;
  /**
   * The stack that the batch is pushed onto. Default: the opposite stack if it removes a batch of the same user.
   * Otherwise it is a new write, which is pushed onto the undo stack and empties the redo stack.
   */
  readonly onto?: keyof Stacks | undefined;
}

/** Which batches are on the stacks. */
export interface StackRules {
  /** The oldest batch that may be on a stack. @param from the first batch to read; 0 if none was given */
  floor(from: number): number;
  moveOf(batch: AnyBatch): Move;
}

/** The most batches that `of` reads without noticeably blocking the process. */
const UNREAD_MAX = 1000;

/** The memory of a user's empty stacks, and of an offset on them, in bytes. */
const ACTOR_BYTES = 300;
const OFFSET_BYTES = 10;

/** The stacks of each log. Held weakly, because an application can create any number, and never closes them. */
const stacksOfLog = new WeakMap<RetainedLog, WeakMembers<ActorStacks>>();

function countMemory(log: RetainedLog, stacks: ActorStacks): void {
  const all = stacksOfLog.get(log) ?? new WeakMembers();
  stacksOfLog.set(log, all);
  all.add(stacks);
  log.usage.register('undoStacks', { bytes: () => all.list().reduce((sum, { bytes }) => sum + bytes, 0) });
}

/** An edit of a stack by a batch that may still be reverted. */
interface Edit {
  readonly offset: number;
  readonly stack: number[];
  readonly revert: (stack: number[]) => void;
}

/** The stacks of all users, folded from the batches of a store when they are asked for. */
export class ActorStacks {
  readonly #log: RetainedLog;
  readonly #committer: Committer;
  readonly #rules: StackRules;
  readonly #byActor = new Map<string, Stacks>();
  /** The first batch to read, and the next one. */
  #from: number;
  #next: number;
  /** The state of the store when it was read last. */
  #read: { readonly head: number; readonly stamp: HistoryStamp; readonly reverts: number };
  /** The stack edits made by batches that were still pending at the last read, oldest first. */
  #edits: Edit[] = [];
  /** The floor when `#sweep` ran last. */
  #sweptFloor = 0;

  constructor({ log, committer }: Pick<WrittenBatches, 'log' | 'committer'>, from: number, rules: StackRules) {
    this.#log = log;
    this.#committer = committer;
    this.#rules = rules;
    this.#from = from;
    this.#next = from;
    this.#read = { head: log.head, stamp: log.memory.stamp(), reverts: committer.reverts };
    countMemory(log, this);
  }

  get bytes(): number {
    let offsets = 0;
    for (const { undo, redo } of this.#byActor.values()) offsets += undo.length + redo.length;
    return ACTOR_BYTES * this.#byActor.size + OFFSET_BYTES * offsets;
  }

  of(actor: string): Stacks {
    this.#update();
    const stacks = this.#byActor.get(actor);
    if (stacks === undefined) return { undo: [], redo: [] };
    dropBefore(stacks, this.#floor);
    return stacks;
  }

  /** Reads the log up to its head in time slices, including batches that cannot be read synchronously. */
  *catchUp(pacer: Pacer): Steps<void> {
    const reader = this.#log.reader(pacer);
    for (let offset = this.#seek(); offset <= this.#log.head; offset = this.#seek()) {
      try {
        const batch = yield* reader.at(offset);
        // During a pause, `of` may have read the batch.
        if (this.#seek() !== offset) continue;
        this.#add(batch);
        this.#next++;
      } catch (error) {
        if (isCompacted(error) && offset < this.#floor) continue;
        if (!(error instanceof MemoirError && error.code === 'SchemaIncompatible')) throw error;
        // This release cannot read the batch, so the stacks begin after it.
        this.#from = offset + 1;
        this.#startOver();
      }
    }
  }

  /** True if `catchUp` must run before `of`. */
  isFarBehind(): boolean {
    const next = this.#seek();
    return next < this.#log.floor || this.#log.head - next >= UNREAD_MAX;
  }

  get #floor(): number {
    return this.#rules.floor(this.#from);
  }

  /** The committer of a fork lacks the batches of its parent. */
  #find(offset: number): AnyBatch | undefined {
    return this.#committer.find(offset) ?? this.#log.find(offset);
  }

  #update(): void {
    for (this.#seek(); this.#next <= this.#committer.head; this.#next++) this.#add(this.#find(this.#next)!);
    const floor = this.#floor;
    // Sweep only once retention has removed more batches than remain, which amortizes the cost.
    if (floor - this.#sweptFloor > this.#log.head - floor) this.#sweep(floor);
  }

  /** Rolls back the stack edits of reverted, erased or replaced batches, and returns the next offset to read. */
  #seek(): number {
    const { head, memory } = this.#log;
    const { reverts } = this.#committer;
    if (this.#read.stamp.wasRestored) this.#from = 0;
    // An erasure may have changed the actor of any batch.
    if (!this.#read.stamp.isValid) this.#startOver();
    else if (reverts !== this.#read.reverts) this.#revertPending();
    else if (head !== this.#read.head) this.#edits = this.#edits.filter(({ offset }) => offset > head);
    this.#read = { head, stamp: memory.stamp(), reverts };
    this.#next = Math.max(this.#next, this.#floor);
    return this.#next;
  }

  #startOver(): void {
    this.#byActor.clear();
    this.#edits = [];
    this.#next = this.#from;
    this.#sweptFloor = this.#floor;
  }

  /** Undoes the stack edits of pending batches, after another process appended first and took their offsets. */
  #revertPending(): void {
    for (const { stack, revert } of this.#edits.splice(0).reverse()) revert(stack);
    this.#next = Math.max(this.#from, Math.min(this.#next, this.#read.head + 1));
  }

  #add(batch: AnyBatch): void {
    const { removes, owner, actor, onto } = this.#rules.moveOf(batch);
    const removed = typeof removes === 'number' ? this.#remove(removes, owner) : undefined;
    if (actor === undefined) return;
    const stacks = this.#byActor.getOrInsertComputed(actor, () => ({ undo: [], redo: [] }));
    const target = onto ?? (removed?.actor === actor ? removed.other : undefined);
    const stack = stacks[target ?? 'undo'];
    stack.push(batch.offset);
    this.#record(stack, (edited) => edited.pop());
    if (target === undefined && stacks.redo.length > 0) this.#cut(stacks.redo, 0, stacks.redo.length);
  }

  /** Removes a batch that has been undone from the stacks of its user; returns the stack that its undo belongs to. */
  #remove(offset: number, owner?: string): { readonly actor: string; readonly other: keyof Stacks } | undefined {
    const actor = owner ?? this.#find(offset)?.meta.actor;
    const stacks = actor === undefined ? undefined : this.#byActor.get(actor);
    if (stacks === undefined) return undefined;
    for (const [name, other] of [
      ['undo', 'redo'],
      ['redo', 'undo'],
    ] as const) {
      // An offset above the newest one is not searched for: it is in the other stack.
      const at = offset > (stacks[name].at(-1) ?? 0) ? -1 : stacks[name].lastIndexOf(offset);
      if (at < 0) continue;
      this.#cut(stacks[name], at, 1);
      return { actor: actor!, other };
    }
    return undefined;
  }

  #cut(stack: number[], at: number, count: number): void {
    const removed = stack.splice(at, count);
    this.#record(stack, (edited) => {
      const later = edited.splice(edited.findLastIndex((offset) => offset < removed[0]!) + 1);
      for (const offset of [...removed, ...later]) edited.push(offset);
    });
  }

  #record(stack: number[], revert: Edit['revert']): void {
    if (this.#next > this.#log.head) this.#edits.push({ offset: this.#next, stack, revert });
  }

  /** Drops what retention has removed, for all users. */
  #sweep(floor: number): void {
    this.#sweptFloor = floor;
    const edited = new Set(this.#edits.map(({ stack }) => stack));
    for (const [actor, stacks] of this.#byActor) {
      dropBefore(stacks, floor);
      if ([stacks.undo, stacks.redo].every((stack) => stack.length === 0 && !edited.has(stack)))
        this.#byActor.delete(actor);
    }
  }
}

function dropBefore({ undo, redo }: Stacks, floor: number): void {
  for (const offsets of [undo, redo]) {
    if (offsets.length === 0 || offsets[0]! >= floor) continue;
    const kept = offsets.findIndex((offset) => offset >= floor);
    offsets.splice(0, kept < 0 ? offsets.length : kept);
  }
}
