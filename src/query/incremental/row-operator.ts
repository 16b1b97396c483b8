import type { Row } from '../../codecs/definitions/index-definition.js';
import type { KeyPart } from '../../codecs/keys/key.js';
import { equalPlain } from '../../codecs/values/equality.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Selection } from '../checked-query.js';
import { each } from '../engine/pausing.js';
import type { Run } from '../engine/run.js';
import { compileFirstRows, project, projectedBytes } from '../engine/selection.js';
import { compileSortKey, sortKeyBytes } from '../engine/sort-key.js';
import { compileKey, compilePath, idBytes } from '../engine/values.js';
import { GroupOperator } from './group-operator.js';
import { Operator, type Edit, type Item, type Window } from './operator.js';
import { insertSorted, removeSorted, replaceSorted } from './sorted.js';
import type { Step } from './step.js';
import type { QueryContext } from './tracker.js';
import { rowProtector } from '../../engine/views/protected-table.js';
import type { UntypedTableReader } from '../../engine/views/table-reader.js';

interface RowWindow extends Window {
  /** True if the window holds all matching rows, with none after its last item. */
  isComplete: boolean;
}

interface RowItem extends Item {
  /** The stored row. It differs from `row`, the sort key, only if the order uses related rows. */
  readonly stored: Row;
  readonly window: RowWindow;
  /** A window for each relation. Like `value`, it is undefined until the item is first shown. */
  related: readonly Window[] | undefined;
}

interface Relation {
  readonly operator: Operator;
  readonly keyOf: (row: unknown) => KeyPart[] | undefined;
}

type RowEdit = Edit<RowItem>;

/**
 * A window keeps this many rows beyond its limit, so that few removals have to read the table. Once a window runs out
 * of spare rows, all windows of its operator keep up to `limit` spare rows, if that is more.
 */
const SPARE_MIN = 4;

/** The memory of an item without its value, in bytes. */
const ITEM_BYTES = 150;

const NO_WINDOWS: readonly Window[] = [];

export function operatorFor(context: QueryContext, selection: Selection, view: object): Operator {
  if (selection.group === undefined) return new RowOperator(context, selection, view);
  return new GroupOperator(context, selection, selection.group, view);
}

/** Keeps the first rows of a selection, with their related rows. */
class RowOperator extends Operator<RowWindow> {
  readonly identity: readonly string[];
  #capacity: number;
  readonly #protect: (row: Row) => Row;
  readonly #relations: readonly Relation[];
  /** The count and size of all items created so far. Their average estimates the size of the items held now. */
  readonly #made = { items: 0, bytes: 0 };
  readonly #sortKeyOf: (row: Row, run: Run) => Row;
  /** The items of all windows, by id. */
  readonly #items = new Map<unknown, RowItem>();

  constructor(context: QueryContext, selection: Selection, view: object) {
    const columns = selection.order.flatMap(({ column }) => column ?? []);
    super(context, selection, columns, view);
    this.identity = this.tracker.primaryKey;
    this.#capacity = this.end + SPARE_MIN;
    this.#protect = rowProtector(Reflect.get(view, selection.table) as UntypedTableReader);
    this.#relations = selection.with.map((included) => ({
      operator: operatorFor(context, included, view),
      keyOf: compileKey(included.from),
    }));
    this.#sortKeyOf = compileSortKey(selection.order);
  }

  override get bytes(): number {
    const { items, bytes } = this.#made;
    const own = super.bytes + (items && (bytes / items) * this.#items.size);
    return this.#relations.reduce((sum, { operator }) => sum + operator.bytes, own);
  }

  *update(step: Step): Steps<Iterable<readonly [Window, Edit]>> {
    const run = step.after;
    for (const { operator } of this.#relations) yield* this.#updateRelation(operator, step);
    const changes = yield* this.tracker.take(step);
    if (changes.size === 0) return [];
    const edits = new Map<RowWindow, RowEdit>();
    const replaced = new Map<unknown, RowItem>();
    yield* each(run.meter, changes, ([id, { after }]) => this.#edit(edits, replaced, id, after, run));
    for (const [window, edit] of edits) yield* this.#apply(window, edit, run, replaced);
    // Release the old items last, so that related rows which they share with new items are not read again.
    for (const { removed } of edits.values()) yield* this.#releaseRelated(removed, run);
    return edits;
  }

  protected *read(empty: Window, run: Run): Steps<RowWindow> {
    const window = Object.assign(empty, { isComplete: false });
    yield* this.#refill(window, run);
    yield* this.#computeValues(this.shown(window), run);
    return window;
  }

  protected *drop({ items }: RowWindow, run: Run): Steps<void> {
    yield* each(run.meter, items, ({ id }) => this.#items.delete(id));
    yield* this.#releaseRelated(items as RowItem[], run);
  }

  /** Updates related rows. An item that contains a changed result counts as changed itself. */
  *#updateRelation(operator: Operator, step: Step): Steps<void> {
    const { meter } = step.after;
    for (const [window] of yield* operator.update(step)) {
      if (meter.isDue()) yield;
      if (refreshResult(operator, window))
        yield* each(meter, window.owners as Set<RowItem>, ({ id, stored }) => this.tracker.touch(id, stored));
    }
  }

  /** Records a row's change in `edits`: moves its old item to `replaced`, and adds a new one if it is in a window. */
  #edit(
    edits: Map<RowWindow, RowEdit>,
    replaced: Map<unknown, RowItem>,
    id: unknown,
    row: Row | undefined,
    run: Run,
  ): void {
    const window = this.windowOf(row, run);
    // `#itemOf` may throw `Suspended`, so call it before mutating anything.
    const item = window && this.#itemOf(window, row!, run);
    const old = this.#items.get(id);
    if (old !== undefined) {
      editOf(edits, old.window).removed.push(old);
      replaced.set(id, old);
      this.#items.delete(id);
    }
    if (item !== undefined && this.isOnPage(item.row)) editOf(edits, item.window).added.push(item);
  }

  /** Applies an edit to a window, and adds the items for which there is no more room to its `removed`. */
  *#apply(window: RowWindow, { removed, added }: RowEdit, run: Run, replaced: ReadonlyMap<unknown, Item>): Steps<void> {
    const { meter } = run;
    if (replaceSorted(window.items, removed, added, this.compare)) {
      for (const item of added) this.#items.set(item.id, item);
      // No item has moved, so one needs a value only if the old one had it.
      const shown = added.filter((_, i) => removed[i]!.related !== undefined);
      return yield* this.#computeValues(shown, run, replaced);
    }
    const showedAll = this.#showsAll(window);
    const kept = yield* removeSorted(meter, window.items, removed, this.compare);
    const last = kept.at(-1);
    const inserted: RowItem[] = [];
    yield* each(meter, added, (item) => {
      // Skip a row that sorts after the last item of an incomplete window, because unread rows may lie between.
      if (!window.isComplete && (last === undefined || this.compare(item, last) > 0)) return;
      inserted.push(item);
      this.#items.set(item.id, item);
    });
    window.items = yield* insertSorted(meter, kept, inserted, this.compare);
    if (window.items.length > this.#capacity) yield* this.#evictSurplus(window, removed, run);
    if (!window.isComplete && window.items.length < this.end) {
      this.#capacity = this.end + Math.max(this.selection.limit, SPARE_MIN);
      yield* this.#refill(window, run);
    }
    // Without spare or skipped items, only the inserted ones can lack values, so skip the others.
    yield* this.#computeValues(showedAll && this.#showsAll(window) ? inserted : this.shown(window), run, replaced);
  }

  #showsAll({ isComplete, items }: RowWindow): boolean {
    return isComplete && items.length <= this.end && !this.selection.offset;
  }

  #evictSurplus(window: RowWindow, evicted: Item[], run: Run): Steps<void> {
    window.isComplete = false;
    return each(run.meter, window.items.splice(this.#capacity), (item) => {
      this.#items.delete(item.id);
      evicted.push(item);
    });
  }

  /** Reads the rows that follow the last item, until the window is full. */
  *#refill(window: RowWindow, run: Run): Steps<void> {
    const { selection } = this;
    // Compile the read per run instead of keeping it in memory, because most queries never refill.
    const find = run.once(this, () => compileFirstRows({ ...selection, offset: 0, limit: this.#capacity }));
    const last = window.items.at(-1);
    const after = last === undefined ? selection.after : selection.order.map(({ path }) => compilePath(path)(last.row));
    const room = this.#capacity - window.items.length;
    const rows = yield* find(run, window.key, after, room);
    window.isComplete = rows.length < room;
    yield* each(run.meter, rows, (row) => {
      const item = this.#itemOf(window, row, run);
      window.items.push(item);
      this.#items.set(item.id, item);
    });
  }

  #itemOf(window: RowWindow, row: Row, run: Run): RowItem {
    const sortKey = this.#sortKeyOf(row, run);
    const id = this.tracker.idOf(row);
    const keyBytes =
      (this.identity.length > 1 ? idBytes(id) : 0) + (sortKey === row ? 0 : sortKeyBytes(this.selection.order));
    const bytes = ITEM_BYTES + projectedBytes(this.selection, row) + keyBytes;
    run.meter.allocate(bytes);
    this.#made.items++;
    this.#made.bytes += bytes;
    return { id, row: sortKey, stored: row, value: undefined, window, related: undefined };
  }

  /** Computes the values that items lack. One that equals the value of the replaced item keeps its identity. */
  *#computeValues(items: readonly Item[], run: Run, replaced?: ReadonlyMap<unknown, Item>): Steps<void> {
    for (let i = 0; i < items.length; i++) {
      const item = items[i] as RowItem;
      if (item.related !== undefined) continue;
      if (run.meter.isDue()) yield;
      item.related = this.#relations.length === 0 ? NO_WINDOWS : yield* this.#openRelated(item, run);
      const results = item.related.map(({ result }) => result);
      const row = this.#protect(item.stored);
      const value = project(this.selection, row, results);
      const oldValue = replaced?.get(item.id)?.value;
      if (equalPlain(oldValue, value)) item.value = oldValue;
      else item.value = value === row ? row : Object.freeze(value);
    }
  }

  *#openRelated(owner: RowItem, run: Run): Steps<Window[]> {
    const windows: Window[] = [];
    for (const { operator, keyOf } of this.#relations) {
      const window = yield* operator.open(keyOf(owner.stored), run);
      const isNew = window.owners.size === 0;
      if (isNew) refreshResult(operator, window);
      window.owners.add(owner);
      windows.push(window);
    }
    // Copy the array to drop its spare capacity.
    return windows.slice();
  }

  *#releaseRelated(items: readonly RowItem[], run: Run): Steps<void> {
    for (const [i, { operator }] of this.#relations.entries()) {
      for (const item of items) {
        if (run.meter.isDue()) yield;
        if (item.related !== undefined) yield* operator.release(item.related[i]!, item, run);
      }
    }
  }
}

function editOf(edits: Map<RowWindow, RowEdit>, window: RowWindow): RowEdit {
  let edit = edits.get(window);
  if (edit === undefined) {
    edit = { removed: [], added: [] };
    edits.set(window, edit);
  }
  return edit;
}

/** Computes the result of a window of related rows. Returns true if it has changed. */
function refreshResult(operator: Operator, window: Window): boolean {
  const result = operator.resultOf(operator.shown(window).map(({ value }) => value));
  if (equalPlain(window.result, result)) return false;
  window.result = Object.freeze(result);
  return true;
}
