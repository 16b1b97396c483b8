import { assert } from '../../platform/assert.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { compareKeys, type Key } from '../../codecs/keys/key.js';
import { hashKey } from '../indexes/key-hash.js';
import type { TableIndex } from '../indexes/table-index.js';
import { historyEntries } from './check-history.js';
import { treeEntries } from './check-tree.js';

/** The versions of a row, oldest first, each with the version at which it was written. */
type VersionList = readonly (readonly [version: number, row: Row | undefined])[];
export type VersionsOf = (slot: number) => VersionList;

export interface CheckedIndex {
  readonly index: TableIndex;
  /** The oldest engine version at which the index is checked. */
  readonly since: number;
}

/**
 * Receives entries that are visible from one version until another. The delta is 1 if the index has the entry, and −1
 * if it follows from a row.
 */
interface EntryReceiver {
  add(slot: number, key: Key, from: number, to: number, delta: number): void;
}

/** A version at which an entry becomes visible or stops being visible. */
interface VisibilityChange {
  readonly key: Key;
  readonly version: number;
  /** 1 if an actual entry begins or an expected one ends; −1 if an actual one ends or an expected one begins. */
  readonly delta: number;
}

/**
 * Checks that indexes have exactly the entries that follow from the rows of the first `slots` slots. It computes the
 * keys of each row version again and compares how long each entry is visible, in the tree or the history. Throws if an
 * entry is missing or unexpected.
 */
export function checkAgainstRows(indexes: readonly CheckedIndex[], slots: number, versionsOf: VersionsOf): void {
  const all = indexes.map((one) => ({ ...one, sums: new VisibilitySums(slots, one.since) }));
  for (const { index, sums } of all) addActual(index, sums);
  for (let slot = 0; slot < slots; slot++) {
    const versions = versionsOf(slot);
    for (const { index, since, sums } of all) addExpected(index, slot, versions, since, sums);
  }
  for (const { index, since, sums } of all) {
    // Compare the differing slots in detail: a checksum also differs if the application has mutated a row.
    const different = sums.different();
    if (different.size > 0) compareEntries(index, different, versionsOf, since);
  }
}

function addActual(index: TableIndex, to: EntryReceiver): void {
  for (const [ref, added] of treeEntries(index.tree)) to.add(index.slotOf(ref), index.fullKey(ref), added, Infinity, 1);
  for (const { slot, key, added, removed } of historyEntries(index.history)) to.add(slot, key, added, removed, 1);
}

/** Adds the entries that follow from the versions of a row. */
function addExpected(index: TableIndex, slot: number, versions: VersionList, since: number, to: EntryReceiver): void {
  for (let i = 0; i < versions.length; i++) {
    const [from, row] = versions[i]!;
    const end = i + 1 < versions.length ? versions[i + 1]![0] : Infinity;
    if (row !== undefined && end > since) for (const key of index.keysOf(row)) to.add(slot, key, from, end, -1);
  }
}

/**
 * By slot, the sum of hashes of all visibility changes of its entries: 0 if actual and expected ones are equal. A list
 * of the changes would take gigabytes for a million rows.
 */
class VisibilitySums implements EntryReceiver {
  readonly #since: number;
  /** Two sums of 32 bits per slot. */
  readonly #sums: Int32Array;

  constructor(slots: number, since: number) {
    this.#since = since;
    this.#sums = new Int32Array(2 * slots);
  }

  add(slot: number, key: Key, from: number, to: number, delta: number): void {
    if (to <= this.#since) return;
    const hash = hashKey(key);
    this.#addChange(slot, hash, Math.max(from, this.#since), delta);
    // As many entries begin as end, so those that have not ended need no comparison.
    if (to !== Infinity) this.#addChange(slot, hash, to, -delta);
  }

  different(): ReadonlySet<number> {
    const slots = new Set<number>();
    for (let i = 0; i < this.#sums.length; i++) if (this.#sums[i] !== 0) slots.add(i >> 1);
    return slots;
  }

  #addChange(slot: number, hash: number, version: number, delta: number): void {
    assert(2 * slot < this.#sums.length, 'every entry belongs to a slot');
    this.#sums[2 * slot]! += delta * mix(hash, version, 0x9e3779b1);
    this.#sums[2 * slot + 1]! += delta * mix(hash, version, 0xc2b2ae35);
  }
}

/** Mixes as the finalizer of MurmurHash3 (Austin Appleby, public domain). */
function mix(hash: number, version: number, seed: number): number {
  let mixed = Math.imul(hash ^ seed, 0x85ebca6b) ^ (version | 0);
  mixed = Math.imul(mixed ^ (mixed >>> 15), seed) ^ (version / 2 ** 32);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}

/** Compares the entries of some slots one by one. */
function compareEntries(index: TableIndex, slots: ReadonlySet<number>, versionsOf: VersionsOf, since: number): void {
  const changes = new Map<number, VisibilityChange[]>();
  for (const slot of slots) changes.set(slot, []);
  const receiver: EntryReceiver = {
    add: (slot, key, from, to, delta) => {
      if (to <= since) return;
      changes.get(slot)?.push({ key, version: Math.max(from, since), delta }, { key, version: to, delta: -delta });
    },
  };
  addActual(index, receiver);
  for (const slot of slots) addExpected(index, slot, versionsOf(slot), since, receiver);
  for (const [slot, all] of changes) {
    // If a row can be mutated from outside, the index keeps the original keys: only the number of entries is compared.
    const hasMutableRow = (): boolean => versionsOf(slot).some(([, row]) => isMutable(row));
    const isCorrect = isBalanced(all, compareKeys) || (hasMutableRow() && isBalanced(all, () => 0));
    assert(isCorrect, `the index ${index.plan.name} has exactly the entries of the rows, at every version`);
  }
}

/** True if actual and expected entries of each key begin and end at the same versions. */
function isBalanced(changes: VisibilityChange[], compare: (a: Key, b: Key) => number): boolean {
  changes.sort((a, b) => compare(a.key, b.key) || (a.version === b.version ? 0 : a.version - b.version));
  let sum = 0;
  for (const [i, { key, version, delta }] of changes.entries()) {
    const before = changes[i - 1];
    const isSame = before !== undefined && before.version === version && compare(before.key, key) === 0;
    if (!isSame && sum !== 0) return false;
    sum += delta;
  }
  return sum === 0;
}

/** True if the value contains a Date or bytes, which cannot be frozen. */
function isMutable(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return value instanceof Date || ArrayBuffer.isView(value) || Object.values(value).some(isMutable);
}
