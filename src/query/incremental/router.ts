// The router finds the watchers that a change concerns. The routes of each table form a trie, in which a field is read
// once for all filters on it, and its value is looked up in a hash table and an interval tree.
//
// Callers can rely on this:
// - A watcher is called if the row passes all filters of one of its routes, either before or after the change. A filter
//   on related rows reads them in the same state as the row.
// - A watcher may also be called for other changes, and more than once for one change. It is only a hint where to look.
// - Routing does not fail if related rows cannot be read: the row then passes the filters on them.
// - Removing the last watcher of a route frees the nodes that only this route needed.
//
// Callers must not add or remove routes from within a watcher. Routes are not counted: if a watcher is added to equal
// routes twice, the first removal ends both.

import { isKeyPart } from '../../codecs/keys/key.js';
import { IntervalTree } from '../../engine/views/live/interval-tree.js';
import { ALWAYS } from '../checked-query.js';
import { lower } from '../engine/condition.js';
import { compileRead } from '../engine/read.js';
import type { Run } from '../engine/run.js';
import { compileKey, compilePath, idOf, idOfAll } from '../engine/values.js';
import type { FilterField, Filter, Route } from './routes.js';
import type { ChangedRow, Step } from './step.js';

/** Gets the changes that pass its routes. */
export type Watcher = (change: ChangedRow) => void;

/** A node of the route trie, reached by a sequence of filters. */
interface Node {
  watchers?: Set<Watcher>;
  /** The filters that follow, by field. */
  branches?: Map<string, Branch>;
  /** Removes the node from its branch, if it has one. */
  readonly detach?: () => void;
}

/** All filters on one field that follow a node. */
interface Branch {
  readonly read: (row: unknown, run: Run) => readonly unknown[];
  readonly readsOtherRows: boolean;
  /** The child nodes, keyed by the id of the filter's value or interval. */
  readonly nodes: Map<unknown, Node>;
  readonly intervals: IntervalTree<Node>;
}

/** With so few filters on a field of related rows, it is cheaper to let a row pass them than to read those rows. */
const FEW_FILTERS = 4;

/** The windows of a relation share their fields, so the text that identifies a field is computed once. */
const fieldIds = new WeakMap<FilterField, string>();

/** Finds the watchers that a change concerns. */
export class Router {
  readonly #tables = new Map<string, Node>();

  /** Returns a function that removes the watcher from the route. */
  add(table: string, route: Route, watcher: Watcher): () => void {
    const root = this.#tables.get(table) ?? {};
    this.#tables.set(table, root);
    const node = route.reduce(nodeAfter, root);
    node.watchers ??= new Set();
    const { watchers } = node;
    watchers.add(watcher);
    return () => {
      if (watchers.delete(watcher)) detachIfUnused(node);
    };
  }

  /** Calls the watchers whose routes the row passes before or after the change. */
  route(table: string, change: ChangedRow, step: Step): void {
    const root = this.#tables.get(table);
    if (root === undefined) return;
    if (change.before !== undefined) visit(root, change.before, step.before, change);
    if (change.after !== undefined) visit(root, change.after, step.after, change);
  }
}

function visit({ watchers, branches }: Node, row: unknown, run: Run, change: ChangedRow): void {
  if (watchers !== undefined) for (const watcher of watchers) watcher(change);
  if (branches === undefined) return;
  for (const branch of branches.values())
    for (const node of nodesPassed(branch, row, run)) visit(node, row, run, change);
}

/** The nodes of the filters in a branch that a row passes, and possibly of others. */
function nodesPassed({ read, readsOtherRows, nodes, intervals }: Branch, row: unknown, run: Run): Iterable<Node> {
  if (readsOtherRows && nodes.size <= FEW_FILTERS) return nodes.values();
  let values: readonly unknown[];
  try {
    values = read(row, run);
  } catch {
    // The related rows are unreadable, so pass all filters. Queries that need them get the error during their update.
    return nodes.values();
  }
  const found: Node[] = [];
  for (const value of values) {
    const node = nodes.get(idOf(value));
    if (node !== undefined) found.push(node);
    if (intervals.size > 0 && isKeyPart(value)) intervals.findContaining([value], (within) => found.push(within));
  }
  return values.length > 1 ? new Set(found) : found;
}

/** Finds or adds the node that a filter leads to. */
function nodeAfter(parent: Node, { field, value, interval }: Filter): Node {
  parent.branches ??= new Map();
  const { branches } = parent;
  const fieldId = idOfField(field);
  const branch = branches.get(fieldId) ?? emptyBranch(field);
  branches.set(fieldId, branch);
  const { nodes, intervals } = branch;
  const id = idOf(interval ?? value);
  const known = nodes.get(id);
  if (known !== undefined) return known;
  const node: Node = {
    detach() {
      nodes.delete(id);
      if (entry !== undefined) intervals.remove(entry, node);
      if (nodes.size === 0) branches.delete(fieldId);
      detachIfUnused(parent);
    },
  };
  const entry = interval === undefined ? undefined : intervals.add(interval, node);
  nodes.set(id, node);
  return node;
}

function idOfField(field: FilterField): string {
  const id = fieldIds.get(field) ?? JSON.stringify(field);
  fieldIds.set(field, id);
  return id;
}

function emptyBranch(field: FilterField): Branch {
  const readsOtherRows = field.via.length > 0;
  return { read: compileField(field), readsOtherRows, nodes: new Map(), intervals: new IntervalTree() };
}

function detachIfUnused({ watchers, branches, detach }: Node): void {
  const hasWatchers = watchers !== undefined && watchers.size > 0;
  const hasBranches = branches !== undefined && branches.size > 0;
  if (!hasWatchers && !hasBranches) detach?.();
}

function compileField({ via, path, within, ignoreCase }: FilterField): Branch['read'] {
  const read = compilePath(path);
  if (via.length === 0 && within === undefined && !ignoreCase) return (row) => [read(row)];
  const joins = via.map(({ table, from, key }) => ({
    keyOf: compileKey(from),
    find: compileRead({ table, key, where: ALWAYS }),
  }));
  const readElement = within === undefined ? undefined : compilePath(within);
  return (row, run) => {
    let rows = [row];
    for (const { keyOf, find } of joins) rows = distinctKeys(rows, keyOf).flatMap((key) => find(run, key));
    let values = rows.map(read);
    if (readElement !== undefined) values = values.filter(Array.isArray).flat().map(readElement);
    return ignoreCase ? values.map(lower) : values;
  };
}

/** The different keys by which rows are joined. */
function distinctKeys<K extends readonly unknown[]>(
  rows: readonly unknown[],
  keyOf: (row: unknown) => K | undefined,
): K[] {
  const keys = new Map<unknown, K>();
  for (const key of rows.map(keyOf)) if (key !== undefined) keys.set(idOfAll(key), key);
  return [...keys.values()];
}
