import type { Row } from '../../codecs/definitions/index-definition.js';
import { assert } from '../../platform/assert.js';
import type { ChunkedArray } from '../indexes/chunked-array.js';
import { readRows } from '../indexes/leaf-rows.js';
import { ADDED, ENTRY_BITS } from '../indexes/tree/entry-array.js';
import { PREFIX_WORDS } from '../indexes/tree/key-prefix.js';
import { LEAF_BITS, LEAF_SIZE, type EntryPosition } from '../indexes/tree/leaf-storage.js';
import type { Leaves } from '../indexes/tree/leaves.js';
import type { OrderedTree } from '../indexes/tree/ordered-tree.js';

/** Every entry of a tree in order, with the version at which it was added. Inserts the pending entries first. */
export function* treeEntries(tree: OrderedTree): Generator<readonly [ref: number, added: number]> {
  const position: EntryPosition = { leaf: 0, at: 0 };
  for (tree.seek({ parts: [], side: -1, isPrefix: false }, position); !tree.isAtEnd(position); tree.next(position))
    yield [tree.refAt(position), tree.addedAt(position)];
}

/** Checks the structures of a tree against each other, and against the keys of its entries. */
export function checkTree(tree: OrderedTree): void {
  let before = -1;
  for (const [ref] of treeEntries(tree)) {
    assert(before < 0 || tree.compareRefs(before, ref) < 0, 'the entries of a tree are in order');
    before = ref;
  }
  const { leaves } = tree;
  let size = 0;
  for (let index = 0; index < leaves.length; index++) {
    const count = leaves.countOf(index);
    assert(count <= LEAF_SIZE && (count > 0 || leaves.length === 1), 'no leaf is empty or too large');
    if (count > 0) checkFirstEntry(leaves, index);
    checkLeaf(tree, index);
    size += count;
  }
  assert(size === leaves.size, 'the size of the tree is correct');
  assert(leaves.locator.balance === size, 'the locator has exactly the entries of the tree');
  assert(leaves.length === leaves.leavesInUse, 'every leaf is either in the directory or free');
}

function checkFirstEntry(leaves: Leaves, index: number): void {
  const there = leaves.cellAt(index, 0) << ENTRY_BITS;
  const first = leaves.leafAt(index) << ENTRY_BITS;
  for (let i = 0; i < ADDED; i++) {
    const same = leaves.firstEntries.numbers[first + i] === leaves.entriesOf(index).numbers[there + i];
    assert(same, 'the directory has the first prefix of every leaf');
  }
}

function checkLeaf(tree: OrderedTree, index: number): void {
  const { leaves } = tree;
  const { refs, numbers } = leaves.entriesOf(index);
  const start = leaves.startOf(index);
  const order = leaves.orderOf(index).subarray(start, start + LEAF_SIZE);
  const cells = order.map((packed) => packed & (LEAF_SIZE - 1));
  assert(new Set(cells).size === cells.length, 'the order of a leaf has each cell once');
  const prefix = new Float64Array(PREFIX_WORDS);
  for (let at = 0; at < leaves.countOf(index); at++) {
    const cell = cells[at]!;
    const ref = refs[start + cell]!;
    const isLocated = leaves.locator.cellOf(ref) === (leaves.leafAt(index) << LEAF_BITS) + cell;
    assert(isLocated, 'the locator has the cell of every entry');
    tree.encodePrefix(ref, 0, prefix);
    for (let i = 0; i < PREFIX_WORDS; i++)
      assert(prefix[i] === numbers[((start + cell) << ENTRY_BITS) + i], 'every entry has the prefix of its key');
    const hint = order[at]! >> LEAF_BITS;
    assert(hint === leaves.hintOf(index, prefix), 'every entry has the hint of its prefix');
    assert(at === 0 || hint >= order[at - 1]! >> LEAF_BITS, 'hints are in the order of the entries');
  }
}

/** Checks that the cached rows of each leaf are current. Only for trees whose entries refer to row slots. */
export function checkCachedRows(leaves: Leaves, rows: ChunkedArray<Row>): void {
  let size = 0;
  for (let index = 0; index < leaves.length; index++) {
    const cached = leaves.cache.get(leaves.leafAt(index));
    if (cached === undefined) continue;
    const current = readRows(leaves, index, rows);
    assert(cached.length === current.length && cached.every((row, i) => row === current[i]), 'cached rows are current');
    size += cached.length;
  }
  assert(size === leaves.cache.size, 'only leaves of the tree are cached');
}
