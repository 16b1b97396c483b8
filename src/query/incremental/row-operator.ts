import type { Row } from '../../codecs/definitions/index-definition.js';
import type { KeyPart } from '../../codecs/keys/key.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { protect } from '../../codecs/values/protect.js';
import type { Selection } from '../checked-query.js';
import { compileRead, type FindRows } from '../engine/read.js';
import type { Run } from '../engine/run.js';
import { project } from '../engine/selection.js';
import { compileKey, compilePath } from '../engine/values.js';
import { GroupOperator } from './group-operator.js';
import { Operator, type Item, type Window } from './operator.js';
import { insertSorted, removeSorted } from './sorted.js';
import type { Step } from './step.js';
import type { Scope } from './tracker.js';

interface RowWindow extends Window {
  /** True if no row follows the items. */
  isComplete: boolean;
}

interface RowItem extends Item {
  readonly window: RowWindow;
  /** A window for each relation. Like `value`, it is undefined until the item is first shown. */
  related: readonly Window[] | undefined;
}

interface Relation {
  readonly operator: Operator;
  readonly keyOf: (row: unknown) => KeyPart[] | undefined;
}

interface Edit {
  readonly removed: RowItem[];
  readonly added: RowItem[];
}

/** A window keeps twice its limit, and at least this many rows more, so that few removals have to read the table. */
const SPARE_MIN = 4;

export function operatorFor(scope: Scope, selection: Selection, run: Run): Operator {
  return new (selection.group === undefined ? RowOperator : GroupOperator)(scope, selection, run);
}

/** Keeps the first rows of a selection, with their related rows. */
class RowOperator extends Operator<RowWindow> {
  readonly identity: readonly string[];
  readonly #capacity: number;
  readonly #relations: readonly Relation[];
  readonly #find: FindRows;
  readonly #orderValues: readonly ((row: Row) => unknown)[];
  /** The items of all windows. */
  readonly #items = new Map<unknown, RowItem>();

  constructor(scope: Scope, selection: Selection, run: Run) {
    super(scope, selection, [], run);
    this.identity = this.tracker.primaryKey;
    this.#capacity = this.limit + Math.max(this.limit, SPARE_MIN);
    this.#relations = selection.with.map((one) => ({
      operator: operatorFor(scope, one, run),
      keyOf: compileKey(one.from),
    }));
    this.#find = compileRead({ ...selection, limit: this.#capacity });
    this.#orderValues = selection.order.map(({ path }) => compilePath(path));
  }

  update(step: Step): Iterable<Window> {
    for (const { operator } of this.#relations)
      for (const window of operator.update(step))
        if (this.#renew(operator, window)) for (const { id, row } of window.owners) this.tracker.touch(id, row);
    const changes = this.tracker.take(step);
    if (changes.size === 0) return [];
    const edits = new Map<RowWindow, Edit>();
    const editOf = (window: RowWindow): Edit =>
      edits.get(window) ?? edits.set(window, { removed: [], added: [] }).get(window)!;
    const left = new Map<unknown, RowItem>();
    for (const [id, { after }] of changes) {
      const old = this.#items.get(id);
      if (old !== undefined) editOf(old.window).removed.push(old);
      if (old !== undefined) left.set(id, old);
      this.#items.delete(id);
      const window = this.windowOf(after, step.after);
      if (window !== undefined && this.isOnPage(after!)) editOf(window).added.push(this.#itemOf(window, after!));
    }
    for (const [window, edit] of edits) this.#edit(window, edit, step.after, left);
    // Last, so that related rows which a new item shares with an old one are not read again.
    for (const { removed } of edits.values()) for (const item of removed) this.#releaseRelated(item);
    return edits.keys();
  }

  protected read(empty: Window, run: Run): RowWindow {
    const window = Object.assign(empty, { isComplete: false });
    this.#refill(window, run);
    this.#show(this.shown(window), run);
    return window;
  }

  protected drop({ items }: RowWindow): void {
    for (const item of items) {
      this.#items.delete(item.id);
      this.#releaseRelated(item as RowItem);
    }
  }

  /** Adds the items for which there is no more room to `removed`. @param left what the batch has removed, by id */
  #edit(window: RowWindow, { removed, added }: Edit, run: Run, left: ReadonlyMap<unknown, Item>): void {
    const kept = removeSorted(window.items, removed, this.compare);
    const last = kept.at(-1);
    // Unknown rows may lie between the last item and a row that follows it.
    const known = window.isComplete ? added : added.filter((item) => last && this.compare(item, last) < 0);
    for (const item of known) this.#items.set(item.id, item);
    window.items = insertSorted(kept, known, this.compare);
    while (window.items.length > this.#capacity) {
      const item = window.items.pop() as RowItem;
      this.#items.delete(item.id);
      removed.push(item);
      window.isComplete = false;
    }
    if (!window.isComplete && window.items.length < this.limit) this.#refill(window, run);
    this.#show(this.limit === Infinity ? known : this.shown(window), run, left);
  }

  #refill(window: RowWindow, run: Run): void {
    const last = window.items.at(-1);
    const after = last === undefined ? this.selection.after : this.#orderValues.map((read) => read(last.row));
    const room = this.#capacity - window.items.length;
    const rows = this.#find(run, window.key, after, room);
    window.isComplete = rows.length < room;
    for (const row of rows) {
      const item = this.#itemOf(window, row);
      window.items.push(item);
      this.#items.set(item.id, item);
    }
  }

  #itemOf(window: RowWindow, row: Row): RowItem {
    return { id: this.tracker.idOf(row), row, value: undefined, window, related: undefined };
  }

  /** Computes the values that items lack. One that equals the value of the replaced item keeps its identity. */
  #show(items: readonly Item[], run: Run, left?: ReadonlyMap<unknown, Item>): void {
    for (const item of items as readonly RowItem[]) {
      if (item.related !== undefined) continue;
      item.related = this.#relations.map((relation) => this.#openRelated(relation, item, run));
      const results = item.related.map(({ result }) => result);
      const row = this.scope.development ? protect(item.row) : item.row;
      const value = project(this.selection, row, results);
      const old = left?.get(item.id)?.value;
      item.value = equalPlain(old, value) ? old : value === row ? row : Object.freeze(value);
    }
  }

  #openRelated({ operator, keyOf }: Relation, owner: Item, run: Run): Window {
    const window = operator.open(keyOf(owner.row), run);
    if (window.owners.size === 0) this.#renew(operator, window);
    window.owners.add(owner);
    return window;
  }

  #releaseRelated(item: RowItem): void {
    item.related?.forEach((window, i) => this.#relations[i]!.operator.release(window, item));
  }

  /** Computes the result of a window of related rows. Returns true if it has changed. */
  #renew(operator: Operator, window: Window): boolean {
    const result = operator.resultOf(operator.shown(window).map(({ value }) => value));
    if (equalPlain(window.result, result)) return false;
    window.result = Object.freeze(result);
    return true;
  }
}
