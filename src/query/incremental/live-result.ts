import { equalPlain } from '../../codecs/values/equality.js';
import { protect } from '../../codecs/values/protect.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Selection } from '../checked-query.js';
import type { Run } from '../engine/run.js';
import { applyEdit, keepsValues, listEditOf, type ListEdit } from './list-edit.js';
import type { Item, Operator, Window } from './operator.js';
import { changesBetween, type ResultChanges } from './result-changes.js';
import type { Router } from './router.js';
import { operatorFor } from './row-operator.js';
import { SPLICES_MAX } from './sorted.js';
import type { Step } from './step.js';

/** A shorter result is copied and compared as a whole, which is faster than finding positions in it. */
const EDITED_LENGTH_MIN = 64;

/** Gets each state of a result, and the error that ends it. */
export interface Observer {
  /** @param edit what the last update has returned; an observer that is newer than that update gets it, too */
  next(result: LiveResult, offset: number, edit?: ListEdit): void;
  error(error: unknown): void;
}

/** What the live results of a store have in common. */
export interface StoreContext {
  readonly router: Pick<Router, 'add'>;
  readonly schedule: (result: LiveResult) => boolean;
}

/** The result of one query with its arguments, for all its subscribers. */
export class LiveResult {
  readonly observers = new Set<Observer>();
  /** The offset that the result reflects: that of the last applied batch, or of the state it was read from. */
  offset = 0;
  /** The rows of the result. A change replaces the list, unless `update` returns an edit. */
  items: Item[] = [];
  /** Counts the changes of `items`. */
  version = 0;
  /** Set if the query has ended with an error. */
  failure: { readonly error: unknown } | undefined;
  #values: readonly unknown[] | undefined;
  #root!: Operator;
  #window!: Window;
  readonly #cleanups: (() => void)[] = [];

  /** @param order the place of this result among those that one batch changes */
  constructor(
    readonly key: unknown,
    readonly selection: Selection,
    readonly order: number,
  ) {}

  /** The values of the items. A change replaces the list. */
  get values(): readonly unknown[] {
    this.#values ??= this.items.map(({ value }) => value);
    return this.#values;
  }

  /** An estimate of its memory, without the stored rows. */
  get bytes(): number {
    return this.#root.bytes;
  }

  /** Reads the whole result. Rows that equal those of the last one keep their identity. */
  *start({ router, schedule }: StoreContext, run: Run, offset: number): Steps<void> {
    this.stop();
    this.offset = offset;
    const context = { router, cleanups: this.#cleanups, schedule: () => schedule(this) };
    this.#root = operatorFor(context, this.selection, run.view);
    this.#window = yield* this.#root.open([], run);
    const oldValues = new Map(this.items.map(({ id, value }) => [id, value]));
    this.#takeItems();
    if (oldValues.size === 0) return;
    for (const item of this.items) {
      const oldValue = oldValues.get(item.id);
      if (equalPlain(oldValue, item.value)) item.value = oldValue;
    }
  }

  /** Applies a batch. If that changes few rows of a long result, it edits `items` in place, and returns the edit. */
  *update(step: Step, offset: number): Steps<ListEdit | undefined> {
    this.offset = offset;
    // The root has only one window.
    const [changed] = yield* this.#root.update(step);
    if (changed === undefined) return undefined;
    const [window, windowEdit] = changed;
    const { offset: skipped, limit, isBackward } = this.selection;
    const isFew = Math.max(windowEdit.removed.length, windowEdit.added.length) <= SPLICES_MAX;
    if (skipped || isBackward || !isFew || this.items.length < EDITED_LENGTH_MIN) {
      this.#takeItems();
      return undefined;
    }
    const edit = listEditOf(windowEdit, this.items, window.items, limit, this.#root.compare);
    applyEdit(this.items, edit, (item) => item);
    if (this.#values && !keepsValues(edit)) this.#values = applyEdit(this.#values.slice(), edit, ({ value }) => value);
    this.version++;
    return edit;
  }

  stop(): void {
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
  }

  /** The result that consists of these values, for one subscriber. */
  resultOf(values: readonly unknown[]): unknown {
    return this.#root.resultOf(values.slice());
  }

  /** @param edit must be given if it has changed `old` in place */
  changesSince(old: readonly Item[], edit?: ListEdit): ResultChanges<unknown> {
    const { identity, compare } = this.#root;
    const keyOf = ({ row }: Item) =>
      protect(identity.length === 1 ? row[identity[0]!] : identity.map((name) => row[name]));
    const compareShown: typeof compare = this.selection.isBackward ? (a, b) => compare(b, a) : compare;
    return changesBetween(edit?.old ?? { items: old }, edit?.now ?? { items: this.items }, compareShown, keyOf);
  }

  #takeItems(): void {
    this.items = this.#root.shown(this.#window);
    this.#values = undefined;
    this.version++;
  }
}
