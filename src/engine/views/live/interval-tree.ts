import type { Key } from '../../../codecs/keys/key.js';
import { compareBounds, type RangeBound, type KeyInterval } from '../../../codecs/keys/key-range.js';

export interface IntervalEntry<O> {
  readonly interval: KeyInterval;
  readonly owners: ReadonlySet<O>;
}

interface Node<O> extends IntervalEntry<O> {
  readonly owners: Set<O>;
  readonly priority: number;
  left: Node<O> | undefined;
  right: Node<O> | undefined;
  /** The greatest upper end of the intervals in this subtree. */
  highest: RangeBound;
}

/**
 * Finds the owners of intervals that contain a key. It is a treap ordered by the intervals, in which each node has the
 * greatest upper end of its subtree. Equal intervals share a node, since many live queries often read the same range.
 * All operations take logarithmic time, a search also for each result.
 * (Cormen et al., Introduction to Algorithms, 'Interval trees'; Seidel and Aragon, 'Randomized search trees', 1996.)
 */
export class IntervalTree<O> {
  #root: Node<O> | undefined;
  /** The number of different intervals. */
  size = 0;
  #seed = 0x9e3779b9;

  add(interval: KeyInterval, owner: O): IntervalEntry<O> {
    const equal = find(this.#root, interval);
    if (equal !== undefined) {
      equal.owners.add(owner);
      return equal;
    }
    const priority = this.#nextPriority();
    const owners = new Set([owner]);
    const node: Node<O> = { interval, owners, priority, left: undefined, right: undefined, highest: interval.high };
    const [left, right] = split(this.#root, interval);
    this.#root = join(join(left, node), right);
    this.size++;
    return node;
  }

  /** @param entry returned by `add` for this owner */
  remove(entry: IntervalEntry<O>, owner: O): void {
    const node = entry as Node<O>;
    if (!node.owners.delete(owner) || node.owners.size > 0) return;
    this.#root = without(this.#root, node);
    this.size--;
  }

  /** Calls `found` for the owners of every interval that contains a key. */
  findContaining(parts: Key, found: (owner: O) => void): void {
    visit(this.#root, { parts, side: 0, isPrefix: false }, found);
  }

  // xorshift32. Priorities must not correlate with the keys; a fixed seed makes runs reproducible.
  #nextPriority(): number {
    this.#seed ^= this.#seed << 13;
    this.#seed ^= this.#seed >>> 17;
    this.#seed ^= this.#seed << 5;
    return this.#seed >>> 0;
  }
}

function visit<O>(node: Node<O> | undefined, key: RangeBound, found: (owner: O) => void): void {
  if (node === undefined || compareBounds(node.highest, key) < 0) return;
  visit(node.left, key, found);
  if (compareBounds(node.interval.low, key) > 0) return;
  const { high } = node.interval;
  // `highest` has been compared already.
  if (high === node.highest || compareBounds(high, key) >= 0) node.owners.forEach(found);
  visit(node.right, key, found);
}

/** The order of the nodes. */
export function compareIntervals(a: KeyInterval, b: KeyInterval): number {
  return compareBounds(a.low, b.low) || compareBounds(a.high, b.high);
}

function find<O>(root: Node<O> | undefined, interval: KeyInterval): Node<O> | undefined {
  let node = root;
  while (node !== undefined) {
    const order = compareIntervals(interval, node.interval);
    if (order === 0) return node;
    node = order < 0 ? node.left : node.right;
  }
  return undefined;
}

/** Splits a tree into the nodes before an interval and those after it. */
function split<O>(root: Node<O> | undefined, interval: KeyInterval): [Node<O> | undefined, Node<O> | undefined] {
  if (root === undefined) return [undefined, undefined];
  if (compareIntervals(root.interval, interval) < 0) {
    const [left, right] = split(root.right, interval);
    root.right = left;
    return [updated(root), right];
  }
  const [left, right] = split(root.left, interval);
  root.left = right;
  return [left, updated(root)];
}

/** Joins two trees. All nodes of the first must come before those of the second. */
function join<O>(a: Node<O> | undefined, b: Node<O> | undefined): Node<O> | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  if (a.priority > b.priority) {
    a.right = join(a.right, b);
    return updated(a);
  }
  b.left = join(a, b.left);
  return updated(b);
}

function without<O>(root: Node<O> | undefined, node: Node<O>): Node<O> | undefined {
  if (root === undefined) return undefined;
  if (root === node) return join(root.left, root.right);
  if (compareIntervals(node.interval, root.interval) < 0) root.left = without(root.left, node);
  else root.right = without(root.right, node);
  return updated(root);
}

function updated<O>(node: Node<O>): Node<O> {
  let { high: highest } = node.interval;
  if (node.left !== undefined && compareBounds(node.left.highest, highest) > 0) highest = node.left.highest;
  if (node.right !== undefined && compareBounds(node.right.highest, highest) > 0) highest = node.right.highest;
  node.highest = highest;
  return node;
}
