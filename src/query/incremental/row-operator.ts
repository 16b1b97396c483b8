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
import type { RowChange, Step } from './step.js';
import type { QueryContext } from './tracker.js';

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

/** What a batch does to one window. */
interface Edit {
  readonly removed: RowItem[];
  readonly added: RowItem[];
}

/** A window keeps twice its limit, and at least this many rows more, so that few removals have to read the table. */
const SPARE_MIN = 4;

export function operatorFor(context: QueryContext, selection: Selection, run: Run): Operator {
  if (selection.group === undefined) return new RowOperator(context, selection, run);
  return new GroupOperator(context, selection, selection.group, run);
}

/** Keeps the first rows of a selection, with their related rows. */
class RowOperator extends Operator<RowWindow> {
  readonly identity: readonly string[];
  readonly #capacity: number;
  readonly #relations: readonly Relation[];
  readonly #find: FindRows;
  readonly #orderValues: readonly ((row: Row) => unknown)[];
  /** The items of all windows, by id. */
  readonly #items = new Map<unknown, RowItem>();

  constructor(context: QueryContext, selection: Selection, run: Run) {
    super(context, selection, [], run);
    this.identity = this.tracker.primaryKey;
    this.#capacity = this.limit + Math.max(this.limit, SPARE_MIN);
    this.#relations = selection.with.map((included) => ({
      operator: operatorFor(context, included, run),
      keyOf: compileKey(included.from),
    }));
    this.#find = compileRead({ ...selection, limit: this.#capacity });
    this.#orderValues = selection.order.map(({ path }) => compilePath(path));
  }

  update(step: Step): Iterable<Window> {
    this.#updateRelations(step);
    const changes = this.tracker.take(step);
    if (changes.size === 0) return [];
    const { edits, replaced } = this.#editsFor(changes, step.after);
    for (const [window, edit] of edits) this.#apply(window, edit, step.after, replaced);
    // Last, so that related rows which a new item shares with an old one are not read again.
    for (const { removed } of edits.values()) for (const item of removed) this.#releaseRelated(item);
    return edits.keys();
  }

  protected read(empty: Window, run: Run): RowWindow {
    const window = Object.assign(empty, { isComplete: false });
    this.#refill(window, run);
    this.#computeValues(this.shown(window), run);
    return window;
  }

  protected drop({ items }: RowWindow): void {
    for (const item of items) {
      this.#items.delete(item.id);
      this.#releaseRelated(item as RowItem);
    }
  }

  /** Updates the related rows. An item that contains a changed result counts as changed itself. */
  #updateRelations(step: Step): void {
    for (const { operator } of this.#relations) {
      for (const window of operator.update(step)) {
        const hasChanged = refreshResult(operator, window);
        if (hasChanged) for (const { id, row } of window.owners) this.tracker.touch(id, row);
      }
    }
  }

  /** Each changed row loses its old item, which is returned in `replaced`, and gets a new one if it is in a window. */
  #editsFor(changes: ReadonlyMap<unknown, RowChange>, run: Run) {
    const edits = new Map<RowWindow, Edit>();
    const replaced = new Map<unknown, RowItem>();
    for (const [id, { after }] of changes) {
      const old = this.#items.get(id);
      if (old !== undefined) {
        editOf(edits, old.window).removed.push(old);
        replaced.set(id, old);
        this.#items.delete(id);
      }
      if (after === undefined) continue;
      const window = this.windowOf(after, run);
      if (window !== undefined && this.isOnPage(after)) editOf(edits, window).added.push(this.#itemOf(window, after));
    }
    return { edits, replaced };
  }

  /** Applies an edit to a window, and adds the items for which there is no more room to its `removed`. */
  #apply(window: RowWindow, { removed, added }: Edit, run: Run, replaced: ReadonlyMap<unknown, Item>): void {
    const kept = removeSorted(window.items, removed, this.compare);
    // In an incomplete window, unknown rows may lie between the last item and a row that follows it.
    const inserted = window.isComplete ? added : this.#itemsBefore(kept.at(-1), added);
    for (const item of inserted) this.#items.set(item.id, item);
    window.items = insertSorted(kept, inserted, this.compare);
    this.#evictSurplus(window, removed);
    if (!window.isComplete && window.items.length < this.limit) this.#refill(window, run);
    // Without a limit, all other items are shown already, and there may be many.
    this.#computeValues(this.limit === Infinity ? inserted : this.shown(window), run, replaced);
  }

  #itemsBefore(last: Item | undefined, items: readonly RowItem[]): readonly RowItem[] {
    return last === undefined ? [] : items.filter((item) => this.compare(item, last) < 0);
  }

  #evictSurplus(window: RowWindow, evicted: RowItem[]): void {
    while (window.items.length > this.#capacity) {
      const item = window.items.pop() as RowItem;
      this.#items.delete(item.id);
      evicted.push(item);
      window.isComplete = false;
    }
  }

  /** Reads the rows that follow the last item, until the window is full. */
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
  #computeValues(items: readonly Item[], run: Run, replaced?: ReadonlyMap<unknown, Item>): void {
    for (const item of items as readonly RowItem[]) {
      if (item.related !== undefined) continue;
      item.related = this.#relations.map((relation) => this.#openRelated(relation, item, run));
      const results = item.related.map(({ result }) => result);
      const row = this.context.development ? protect(item.row) : item.row;
      const value = project(this.selection, row, results);
      const oldValue = replaced?.get(item.id)?.value;
      if (equalPlain(oldValue, value)) item.value = oldValue;
      else item.value = value === row ? row : Object.freeze(value);
    }
  }

  #openRelated({ operator, keyOf }: Relation, owner: Item, run: Run): Window {
    const window = operator.open(keyOf(owner.row), run);
    const isNew = window.owners.size === 0;
    if (isNew) refreshResult(operator, window);
    window.owners.add(owner);
    return window;
  }

  #releaseRelated(item: RowItem): void {
    item.related?.forEach((window, i) => this.#relations[i]!.operator.release(window, item));
  }
}

function editOf(edits: Map<RowWindow, Edit>, window: RowWindow): Edit {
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
