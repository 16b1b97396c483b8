// A live query is a tree of operators: one for the query, and one for each relation in `with`. An operator has a window
// for each join key in use. The root has one window, for the empty key.
//
// The caller, which is the parent operator or the `LiveResult`, must:
// 1. Call `update` once for each batch that has scheduled the query, after all changes of the batch have been routed.
// 2. Update an operator before it opens windows in the state after the batch. A new window is read from that state, so
//    a later update would apply the batch to it a second time.
// 3. Add each item that contains the result of a window to its `owners`, and call `release` when the item goes. The
//    root's window has no owner; the cleanups of the query remove the routes of all windows.
// 4. Run the steps of a call to their end before the next call. Discard the whole tree if they throw or are abandoned,
//    because the windows may be half updated.
//
// After `open` and `update`, the caller can rely on this:
// - The items of a window are the first rows or groups of the selection for its key, in order and without gaps. There
//   are at least `end` of them, unless the selection has fewer.
// - Each item that `shown` returns has its value. Values are never mutated: a change replaces the item, and a new value
//   that equals that of the replaced item is the same object.
// - `update` returns every window whose shown items have changed, and possibly others, each with its `Edit`.

import type { Row } from '../../codecs/definitions/index-definition.js';
import type { KeyPart } from '../../codecs/keys/key.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Column, Selection } from '../checked-query.js';
import type { Run } from '../engine/run.js';
import { compileAfter, compileKey, compileOrder, idBytes, idOfAll, type Comparator } from '../engine/values.js';
import { routesOf, UNFILTERED, type FilterField, type Route } from './routes.js';
import type { Step } from './step.js';
import { Tracker, type QueryContext } from './tracker.js';

/** A row or a group in a window. A change replaces its item. */
export interface Item {
  readonly id: unknown;
  /** The row by which the item is sorted. */
  readonly row: Row;
  /** The item's value in the result. Subscribers share it, so it is frozen unless it is a stored row. */
  value: unknown;
}

/** The result of a selection for one join key. All rows with that key share it. */
export interface Window {
  readonly id: unknown;
  /** Undefined for the window of all keys that match nothing, such as null. */
  readonly key: readonly KeyPart[] | undefined;
  /** The sorted items, including skipped ones. Items past the limit are spares, which move up when others leave. */
  items: Item[];
  /** The items whose values contain this result. */
  readonly owners: Set<Item>;
  /** The window's result, as embedded in the values of its owners. The parent operator sets it. */
  result: unknown;
  /** Functions that remove the routes of this window. */
  unwatch: readonly (() => void)[];
}

/**
 * What a batch does to one window. It has all items that leave, and all that enter before the last one that stays. It
 * may also have items that are in the window neither before nor after the batch.
 */
export interface Edit<I extends Item = Item> {
  readonly removed: I[];
  readonly added: I[];
}

/** The memory of a window with its routes, in bytes. */
const WINDOW_BYTES = 1200;

/** Keeps the windows of one selection of a query up to date. */
export abstract class Operator<W extends Window = Window> {
  readonly compare: Comparator<Item>;
  /** The number of items up to the last one that is shown. */
  protected readonly end: number;
  protected readonly tracker: Tracker;
  /** Whether a row or a group comes after the cursor. */
  protected readonly isOnPage: (row: Row) => boolean;
  readonly #windows = new Map<unknown, W>();
  #windowBytes = 0;
  readonly #keyOf: (row: unknown) => KeyPart[] | undefined;
  readonly #keyFields: readonly FilterField[];
  readonly #routes: readonly Route[];

  constructor(
    protected readonly context: QueryContext,
    readonly selection: Selection,
    columns: readonly Column[],
    view: object,
  ) {
    const { key, order, after, offset = 0, limit, where } = selection;
    const compare = compileOrder(order);
    const isAfter = compileAfter(order);
    this.compare = (a, b) => compare(a.row, b.row);
    this.end = offset + limit;
    this.tracker = new Tracker(context, selection, columns, view);
    this.isOnPage = (row) => after === undefined || isAfter(row, after);
    this.#keyOf = compileKey(key);
    this.#keyFields = key.map((field) => ({ via: [], path: [field] }));
    const routes = routesOf(where);
    // A relation can have many windows. Rather than several routes each, they get one that filters by the key alone.
    const isRelation = key.length > 0;
    this.#routes = isRelation && routes.length > 1 ? [UNFILTERED] : routes;
    context.cleanups.push(() => this.#windows.forEach(unwatch));
  }

  /** The fields that identify an item's row. */
  abstract readonly identity: readonly string[];

  /** An estimate of the memory that the operator and those of its relations hold. */
  get bytes(): number {
    return this.#windowBytes;
  }

  /** Applies a batch, and returns the windows whose items may have changed. */
  abstract update(step: Step): Steps<Iterable<readonly [Window, Edit]>>;

  /** Reads the items of a new window, and adds the operator's own state to it. */
  protected abstract read(window: Window, run: Run): Steps<W>;

  /** Releases what the items of a window hold. */
  protected abstract drop(window: W, run: Run): Steps<void>;

  /** Returns the window for a key, which is read unless it is open already. */
  *open(key: readonly KeyPart[] | undefined, run: Run): Steps<Window> {
    const id = key === undefined ? undefined : idOfAll(key);
    const known = this.#windows.get(id);
    if (known !== undefined) return known;
    run.meter.allocate(WINDOW_BYTES + idBytes(id));
    this.#windowBytes += WINDOW_BYTES + idBytes(id);
    const window = yield* this.read({ id, key, items: [], owners: new Set(), result: undefined, unwatch: [] }, run);
    this.#windows.set(id, window);
    if (key !== undefined) this.#watch(window, key);
    return window;
  }

  /** Routes the changes of rows that can belong to a window to the tracker. */
  #watch(window: Window, key: readonly KeyPart[]): void {
    const keyFilters = this.#keyFields.map((field, i) => ({ field, value: key[i] }));
    window.unwatch = this.#routes.map((route) =>
      this.context.router.add(this.selection.table, [...route, ...keyFilters], this.tracker.watcher),
    );
  }

  /** The items that are part of the result. */
  shown({ items }: Window): Item[] {
    const shown = items.slice(this.selection.offset, this.end);
    return this.selection.isBackward ? shown.reverse() : shown;
  }

  /** The result that consists of these values. */
  resultOf(values: readonly unknown[]): unknown {
    if (!this.selection.one) return values;
    return values[0] ?? null;
  }

  /** Closes a window if this was its last owner. */
  *release(window: W, owner: Item, run: Run): Steps<void> {
    window.owners.delete(owner);
    if (window.owners.size > 0) return;
    unwatch(window);
    this.#windows.delete(window.id);
    this.#windowBytes -= WINDOW_BYTES + idBytes(window.id);
    yield* this.drop(window, run);
  }

  /** The open window that a row belongs to, if it meets the condition. */
  protected windowOf(row: Row | undefined, run: Run): W | undefined {
    if (row === undefined) return undefined;
    const key = this.#keyOf(row);
    if (key === undefined) return undefined;
    const window = this.#windows.get(idOfAll(key));
    return window !== undefined && this.tracker.matches(row, run) ? window : undefined;
  }
}

function unwatch(window: Window): void {
  for (const remove of window.unwatch) remove();
}
