import { isKeyPart } from '../../codecs/keys/key.js';
import { IntervalTree, type IntervalEntry } from '../../projections/views/live/interval-tree.js';
import { ALWAYS } from '../checked-query.js';
import { lower } from '../engine/condition.js';
import { compileRead } from '../engine/read.js';
import type { Run } from '../engine/run.js';
import { compileKey, compilePath, idOf, idOfAll } from '../engine/values.js';
import type { Field, Filter, Route } from './routes.js';
import type { RowChange, Step } from './step.js';

/** Gets the changes that pass its routes, possibly more than once. */
export type Watcher = (change: RowChange) => void;

/** The end of a sequence of filters. */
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
  /** By the id of a value, or of an interval. */
  readonly nodes: Map<unknown, Node>;
  readonly intervals: IntervalTree<Node>;
}

/** With so few filters on a field of related rows, it is cheaper to let a row pass them than to read those rows. */
const FEW_FILTERS = 4;

const fieldIds = new WeakMap<Field, string>();

/**
 * Finds the watchers that a change concerns. The routes of each table form a trie, in which a field is read once for
 * all filters on it, and its value is looked up in a hash table and an interval tree.
 */
export class Router {
  readonly #tables = new Map<string, Node>();

  /** Returns a function that removes the watcher from the route. */
  add(table: string, route: Route, watcher: Watcher): () => void {
    if (!this.#tables.has(table)) this.#tables.set(table, {});
    const node = route.reduce(nodeAfter, this.#tables.get(table)!);
    (node.watchers ??= new Set()).add(watcher);
    return () => {
      if (node.watchers!.delete(watcher)) prune(node);
    };
  }

  /** Calls the watchers whose routes the row passes before or after the change. */
  route(table: string, change: RowChange, step: Step): void {
    const root = this.#tables.get(table);
    if (root === undefined) return;
    if (change.before !== undefined) visit(root, change.before, step.before, change);
    if (change.after !== undefined) visit(root, change.after, step.after, change);
  }
}

function visit({ watchers, branches }: Node, row: unknown, run: Run, change: RowChange): void {
  if (watchers !== undefined) for (const watcher of watchers) watcher(change);
  if (branches !== undefined)
    for (const branch of branches.values()) for (const node of passed(branch, row, run)) visit(node, row, run, change);
}

function passed({ read, readsOtherRows, nodes, intervals }: Branch, row: unknown, run: Run): Iterable<Node> {
  if (readsOtherRows && nodes.size <= FEW_FILTERS) return nodes.values();
  let values: readonly unknown[];
  try {
    values = read(row, run);
  } catch {
    // The store refuses to read the related rows. Queries that need them get the error when they are updated.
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
  const branches = (parent.branches ??= new Map<string, Branch>());
  const name = fieldIds.get(field) ?? JSON.stringify(field);
  fieldIds.set(field, name);
  if (!branches.has(name)) {
    const readsOtherRows = field.via.length > 0;
    branches.set(name, { read: compileField(field), readsOtherRows, nodes: new Map(), intervals: new IntervalTree() });
  }
  const { nodes, intervals } = branches.get(name)!;
  const id = idOf(interval ?? value);
  if (nodes.has(id)) return nodes.get(id)!;
  const node: Node = {
    detach() {
      nodes.delete(id);
      if (entry !== undefined) intervals.remove(entry, node);
      if (nodes.size === 0) branches.delete(name);
      prune(parent);
    },
  };
  const entry: IntervalEntry<Node> | undefined = interval && intervals.add(interval, node);
  nodes.set(id, node);
  return node;
}

function prune(node: Node): void {
  if (!node.watchers?.size && !node.branches?.size) node.detach?.();
}

function compileField({ via, path, within, ignoreCase }: Field): Branch['read'] {
  const read = compilePath(path);
  if (via.length === 0 && within === undefined && !ignoreCase) return (row) => [read(row)];
  const joins = via.map(
    ({ table, from, key }) => [compileKey(from), compileRead({ table, key, where: ALWAYS })] as const,
  );
  const readElement = within && compilePath(within);
  return (row, run) => {
    let rows = [row];
    for (const [keyOf, lookup] of joins) rows = distinctKeys(rows, keyOf).flatMap((key) => lookup(run, key));
    let values = rows.map(read);
    if (readElement !== undefined) values = values.filter(Array.isArray).flat().map(readElement);
    return ignoreCase ? values.map(lower) : values;
  };
}

/** The different keys by which rows are joined. */
export function distinctKeys<K extends readonly unknown[]>(
  rows: readonly unknown[],
  keyOf: (row: unknown) => K | undefined,
): K[] {
  const keys = new Map<unknown, K>();
  for (const key of rows.map(keyOf)) if (key !== undefined) keys.set(idOfAll(key), key);
  return [...keys.values()];
}
