import type { Row } from '../../codecs/definitions/index-definition.js';
import type { KeyPart } from '../../codecs/keys/key.js';
import type { Column, Selection } from '../checked-query.js';
import type { Run } from '../engine/run.js';
import { compileAfter, compileKey, compileOrder, idOfAll, type Comparator } from '../engine/values.js';
import { routesOf, type Field, type Route } from './routes.js';
import type { Step } from './step.js';
import { Tracker, type Scope } from './tracker.js';

/** A row or a group in a window. A change replaces its item. */
export interface Item {
  readonly id: unknown;
  /** What the order reads. */
  readonly row: Row;
  /** What the result shows. Subscribers share it, so it is frozen unless it is a stored row. */
  value: unknown;
}

/** The result of a selection for one join key. All rows with that key share it. */
export interface Window {
  readonly id: unknown;
  /** Undefined for the window of all keys that match nothing, such as null. */
  readonly key: readonly KeyPart[] | undefined;
  /** In order. Those past the limit replace others that leave. */
  items: Item[];
  /** The items whose values contain this result. */
  readonly owners: Set<Item>;
  /** The result as its owners contain it. */
  result: unknown;
  unwatch: readonly (() => void)[];
}

/** Keeps the windows of one selection of a query up to date. */
export abstract class Operator<W extends Window = Window> {
  readonly compare: Comparator<Item>;
  readonly limit: number;
  protected readonly tracker: Tracker;
  /** Whether a row or a group comes after the cursor. */
  protected readonly isOnPage: (row: Row) => boolean;
  readonly #windows = new Map<unknown, W>();
  readonly #keyOf: (row: unknown) => KeyPart[] | undefined;
  readonly #keyFields: readonly Field[];
  readonly #routes: readonly Route[];

  constructor(
    protected readonly scope: Scope,
    readonly selection: Selection,
    columns: readonly Column[],
    run: Run,
  ) {
    const { key, order, after, where } = selection;
    const compare = compileOrder(order);
    const isAfter = compileAfter(order);
    this.compare = (a, b) => compare(a.row, b.row);
    this.limit = selection.limit;
    this.tracker = new Tracker(scope, selection, columns, run);
    this.isOnPage = (row) => after === undefined || isAfter(row, after);
    this.#keyOf = compileKey(key);
    this.#keyFields = key.map((field) => ({ via: [], path: [field] }));
    const routes = routesOf(where);
    // Related rows can have many windows, so each gets one route.
    this.#routes = key.length > 0 && routes.length > 1 ? [[]] : routes;
    scope.cleanups.push(() => this.#windows.forEach(unwatch));
  }

  /** The fields that identify an item's row. */
  abstract readonly identity: readonly string[];

  /** Applies a batch, and returns the windows whose items may have changed. */
  abstract update(step: Step): Iterable<Window>;

  /** Reads the items of a new window, and adds the operator's own state to it. */
  protected abstract read(window: Window, run: Run): W;

  /** Releases what the items of a window hold. */
  protected abstract drop(window: W): void;

  /** Returns the window for a key, which is read unless it is open already. */
  open(key: readonly KeyPart[] | undefined, run: Run): Window {
    const id = key && idOfAll(key);
    const known = this.#windows.get(id);
    if (known !== undefined) return known;
    const window = this.read({ id, key, items: [], owners: new Set(), result: undefined, unwatch: [] }, run);
    this.#windows.set(id, window);
    if (key === undefined) return window;
    const filters = this.#keyFields.map((field, i) => ({ field, value: key[i] }));
    window.unwatch = this.#routes.map((route) =>
      this.scope.router.add(this.selection.table, [...route, ...filters], this.tracker.watcher),
    );
    return window;
  }

  /** The items that are part of the result. */
  shown({ items }: Window): Item[] {
    return items.slice(0, this.limit);
  }

  /** The result that consists of these values. */
  resultOf(values: readonly unknown[]): unknown {
    return this.selection.one ? (values[0] ?? null) : values;
  }

  /** Closes a window if this was its last owner. */
  release(window: W, owner: Item): void {
    window.owners.delete(owner);
    if (window.owners.size > 0) return;
    unwatch(window);
    this.#windows.delete(window.id);
    this.drop(window);
  }

  /** The open window that a row belongs to, if it meets the condition. */
  protected windowOf(row: Row | undefined, run: Run): W | undefined {
    const key = row && this.#keyOf(row);
    const window = key && this.#windows.get(idOfAll(key));
    return window && this.tracker.matches(row, run) ? window : undefined;
  }
}

function unwatch(window: Window): void {
  for (const remove of window.unwatch) remove();
}
