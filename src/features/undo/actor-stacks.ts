import type { AnyBatch } from '../../log/batch.js';
import type { RetainedLog } from '../../log/retained-log.js';
import { getOrInsert } from '../../platform/maps.js';
import { SESSION_TABLES } from '../../protocol/session-table-names.js';
import type { Committer } from '../../txn/commit/committer.js';

/** The batches of a store that writes, including those that wait for the log. */
export interface WrittenBatches {
  readonly log: RetainedLog;
  readonly committer: Committer;
  /** As in `StoreWriter`. */
  readonly hasQueuedCalls: () => boolean;
}

/** The key of a store's method that returns them. */
export const WRITTEN_BATCHES = Symbol.for('memoir.writtenBatches');

/** Offsets of a user's batches, ascending. */
export interface Stacks {
  readonly undo: number[];
  readonly redo: number[];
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
  readonly #byActor = new Map<string, Stacks>();
  /** The first batch to read, and the next one. */
  #from: number;
  #next: number;
  /** The state of the store when it was read last. */
  #read: Pick<RetainedLog, 'head' | 'epoch' | 'erasures'> & Pick<Committer, 'reverts'>;
  /** The edits of the batches that were pending then, oldest first. */
  #edits: Edit[] = [];
  /** The floor when `#sweep` ran last. */
  #sweptFloor = 0;

  constructor({ log, committer }: WrittenBatches, from: number) {
    this.#log = log;
    this.#committer = committer;
    this.#from = from;
    this.#next = from;
    this.#read = { head: log.head, epoch: log.epoch, erasures: log.erasures, reverts: committer.reverts };
  }

  of(actor: string): Stacks {
    this.#update();
    const stacks = this.#byActor.get(actor);
    if (stacks === undefined) return { undo: [], redo: [] };
    dropBefore(stacks, this.#floor);
    return stacks;
  }

  /** Without a start, the stacks reach as far back as `keep`: reading a whole folder could take minutes. */
  get #floor(): number {
    return this.#from > 0 ? this.#log.floor : this.#log.windowFloor;
  }

  #update(): void {
    const { head, epoch, erasures } = this.#log;
    const { reverts } = this.#committer;
    if (epoch !== this.#read.epoch) this.#from = 0;
    // An erasure may have changed the actor of any batch.
    if (epoch !== this.#read.epoch || erasures !== this.#read.erasures) this.#startOver();
    else if (reverts !== this.#read.reverts) this.#revertPending();
    else if (head !== this.#read.head) this.#edits = this.#edits.filter(({ offset }) => offset > head);
    this.#read = { head, epoch, erasures, reverts };
    const floor = this.#floor;
    for (this.#next = Math.max(this.#next, floor); this.#next <= this.#committer.head; this.#next++)
      this.#add(this.#committer.find(this.#next)!);
    // Waits until as many batches have been removed as are left, so that it costs little per batch.
    if (floor - this.#sweptFloor > head - floor) this.#sweep(floor);
  }

  #startOver(): void {
    this.#byActor.clear();
    this.#edits = [];
    this.#next = this.#from;
    this.#sweptFloor = this.#floor;
  }

  /** Another process was first: other batches may have the offsets of those that were pending. */
  #revertPending(): void {
    for (const { stack, revert } of this.#edits.splice(0).reverse()) revert(stack);
    this.#next = Math.max(this.#from, Math.min(this.#next, this.#read.head + 1));
  }

  #add({ offset, meta, changes, events }: AnyBatch): void {
    const { actor, undoes } = meta;
    const owner = typeof undoes === 'number' ? this.#remove(undoes) : undefined;
    if (typeof actor !== 'string' || (events.length === 0 && changes.every(({ table }) => SESSION_TABLES.has(table))))
      return;
    const stacks = getOrInsert(this.#byActor, actor, () => ({ undo: [], redo: [] }));
    const isOwn = owner?.actor === actor;
    const stack = isOwn ? stacks[owner.other] : stacks.undo;
    stack.push(offset);
    this.#record(stack, (edited) => edited.pop());
    if (!isOwn && stacks.redo.length > 0) this.#cut(stacks.redo, 0, stacks.redo.length);
  }

  /** Removes a batch that has been undone from the stacks of its user; returns the stack that its undo belongs to. */
  #remove(offset: number): { readonly actor: string; readonly other: keyof Stacks } | undefined {
    const actor = this.#committer.find(offset)?.meta.actor;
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
