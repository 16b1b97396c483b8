/**
 * Strategy: random versions of a few rows, and the entries that an index without faults has for them, in its tree or
 * its history. Then one entry is lost, added, or changed.
 *
 * Invariants: the check accepts the entries without a fault, and no others.
 */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import type { Row } from '../../../../../src/codecs/definitions/index-definition.js';
import type { Key } from '../../../../../src/codecs/keys/key.js';
import { checkAgainstRows } from '../../../../../src/engine/consistency/check-against-rows.js';
import type { TableIndex } from '../../../../../src/engine/indexes/table-index.js';
import type { EntryPosition } from '../../../../../src/engine/indexes/tree/leaf-storage.js';

interface Entry {
  readonly slot: number;
  readonly key: Key;
  readonly added: number;
  /** Infinity for an entry of the tree. */
  readonly removed: number;
}

/** An index with these entries. Its key is the field `k`. */
function indexOf(entries: readonly Entry[]): TableIndex {
  const current = entries.filter(({ removed }) => removed === Infinity);
  const partitions = entries
    .filter(({ removed }) => removed < Infinity)
    .map(({ slot, key, added, removed }) => ({
      leaves: [{ start: 0, count: 1, columns: { lifetimes: [added, removed], slots: [slot] } }],
      keyAt: () => key,
    }));
  return {
    plan: { name: 'byK' },
    tree: {
      seek: () => undefined,
      next: (position: EntryPosition) => position.at++,
      isAtEnd: ({ at }: EntryPosition) => at === current.length,
      refAt: ({ at }: EntryPosition) => at,
      addedAt: ({ at }: EntryPosition) => current[at]!.added,
    },
    history: { contents: { levels: [partitions], pending: { chunks: [] } } },
    slotOf: (ref: number) => current[ref]!.slot,
    fullKey: (ref: number) => current[ref]!.key,
    keysOf: ({ k }: Row) => (k === undefined ? [] : [[k]]),
  } as unknown as TableIndex;
}

/** The versions of a row, from 1 on; undefined where it is deleted, `{}` where it is not in the index. */
const row = fc.option(fc.record({ k: fc.integer({ min: 0, max: 2 }) }, { requiredKeys: [] }), { nil: undefined });
const rows = fc.array(fc.array(row, { minLength: 1, maxLength: 5 }), { minLength: 1, maxLength: 4 });

/** An entry stays as it is while the key of its row does. */
function entriesOf(versions: readonly (Row | undefined)[], slot: number): readonly Entry[] {
  const entries: Entry[] = [];
  versions.forEach((version, i) => {
    const before = entries.at(-1);
    const isOpen = before?.removed === Infinity;
    if (isOpen && version?.['k'] === before.key[0]) return;
    if (isOpen) entries[entries.length - 1] = { ...before, removed: i + 1 };
    if (version?.['k'] !== undefined)
      entries.push({ slot, key: [version['k'] as number], added: i + 1, removed: Infinity });
  });
  return entries;
}

it('finds every entry that is missing, unexpected or different', async () => {
  await fc.assert(
    fc.property(rows, fc.nat(), fc.constantFrom('lost', 'extra', 'key', 'added', 'slot'), (all, at, fault) => {
      const versionsOf = (slot: number) => all[slot]!.map((version, i) => [i + 1, version] as const);
      const check = (entries: readonly Entry[]) =>
        checkAgainstRows([{ index: indexOf(entries), since: 0 }], all.length, versionsOf);
      const entries = all.flatMap(entriesOf);
      check(entries);
      if (entries.length === 0) return;
      const i = at % entries.length;
      const { slot, key, added, removed } = entries[i]!;
      if (fault === 'slot' && all.length === 1) return;
      const faulty = {
        lost: [],
        extra: [entries[i]!, { slot, key: [7], added, removed }],
        key: [{ slot, key: [7], added, removed }],
        added: [{ slot, key, added: added - 0.5, removed }],
        slot: [{ slot: (slot + 1) % all.length, key, added, removed }],
      }[fault];
      expect(() => check(entries.toSpliced(i, 1, ...faulty))).toThrow('has exactly the entries of the rows');
    }),
  );
});
