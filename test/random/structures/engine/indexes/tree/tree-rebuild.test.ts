import * as t from 'io-ts';
import { afterEach, describe, expect, it, vi } from 'vitest';

import { tableDefinitions } from '../../../../../../src/core/store-settings.js';
import { table } from '../../../../../../src/core/table.js';
import { DeferredEntries } from '../../../../../../src/engine/indexes/tree/deferred-entries.js';
import { TreeRebuild } from '../../../../../../src/engine/indexes/tree/tree-rebuild.js';
import { Engine } from '../../../../../../src/engine/tables/engine.js';
import { checkEngine } from '../../../../../../src/engine/consistency/check-engine.js';
import { treeEntries } from '../../../../../../src/engine/consistency/check-tree.js';
import { TestRandom } from '../../../../../support/random/test-random.js';

const ROWS = 7000;

const Item = t.intersection([t.strict({ id: t.number, rank: t.number }), t.partial({ label: t.string })]);
const indexes = { byRank: ['rank'], byLabel: { on: ['label'], sparse: true } } as const;
const definitions = tableDefinitions({ items: table(Item, { primaryKey: 'id', indexes }) });

/** An engine with rows of even ids, loaded as those of a snapshot are. */
class Loaded {
  readonly engine = new Engine(definitions);
  readonly items = this.engine.tables.get('items')!;

  constructor(
    readonly random: TestRandom,
    { isOrdered = true, labelStart = '' } = {},
  ) {
    this.engine.begin();
    for (let i = 0; i < ROWS; i++) {
      const id = 2 * (isOrdered ? i : (i * 7919) % ROWS);
      this.engine.load(this.items, this.items.ensureSlot([id]), this.#rowOf(id, labelStart));
    }
    if (isOrdered) this.items.orderedSlots = ROWS;
    this.engine.endTransaction();
  }

  /** Writes or deletes rows in one transaction. Without history, the slots of deleted rows are soon reused. */
  write(ids: readonly number[], { deletes = 0, rollsBack = false, keepsHistory = false } = {}): void {
    const { engine, items } = this;
    engine.begin();
    for (const id of ids) {
      const slot = items.slotOf([id]);
      if (!this.random.bool(deletes)) engine.put(items, [id], slot, this.#rowOf(id));
      else if (slot >= 0 && items.rows.at(slot) !== undefined) engine.remove(items, slot);
    }
    if (rollsBack) engine.rollback(0);
    const version = engine.endTransaction();
    if (!keepsHistory) engine.trim(version, Infinity);
  }

  #rowOf(id: number, labelStart = '') {
    const label = `${labelStart}${this.random.below(10 ** 6)}`;
    return { id, rank: this.random.below(20), ...(this.random.bool(0.9) && { label }) };
  }
}

const range = (from: number, count: number): number[] => Array.from({ length: count }, (_, i) => from + i);

/** Counts the deferred entries that are inserted without a rebuild. */
const spyOnPlainInsertions = () => vi.spyOn(DeferredEntries.prototype, 'shift');

afterEach(() => void vi.restoreAllMocks());

describe('the rebuild of a tree', () => {
  it.each([1, 2, 3, 4])('has the right entries and versions despite writes between its steps, seed %i', (seed) => {
    const random = new TestRandom(seed);
    const loaded = new Loaded(random, { isOrdered: seed !== 4 });
    // As after a large transaction with ascending keys.
    if (seed === 3) loaded.items.orderedSlots = 0;
    const plain = spyOnPlainInsertions();
    const keepsHistory = seed % 2 === 0;
    loaded.engine.catchUp();
    while (loaded.items.indexes.some(({ tree }) => tree.hasDeferred)) {
      const ids = Array.from({ length: 10 }, () => random.below(2 * ROWS + 100));
      loaded.write(ids, { deletes: 0.4, rollsBack: random.bool(0.2), keepsHistory });
      if (random.bool(0.2)) loaded.items.indexes.forEach(({ tree }) => tree.flush(1));
      loaded.engine.catchUp();
    }
    checkEngine(loaded.engine);
    if (seed <= 2) expect(plain).not.toHaveBeenCalled();
  });

  it('removes whole leaves whose rows were deleted while it ran', () => {
    const loaded = new Loaded(new TestRandom(1));
    loaded.engine.catchUp();
    for (const from of [0, 5000, 2 * ROWS - 600]) loaded.write(range(from, 600), { deletes: 1 });
    loaded.engine.completeIndexes();
    checkEngine(loaded.engine);
  });

  it('is finished by a reader after a deletion, an insertion into the freed slot, and a slice', () => {
    const loaded = new Loaded(new TestRandom(1));
    const plain = spyOnPlainInsertions();
    loaded.write([2], { deletes: 1 });
    loaded.write([9001, 1]);
    expect(loaded.items.slotOf([9001])).toBe(1);
    loaded.engine.catchUp();
    expect(loaded.items.primary.tree.hasDeferred).toBe(true);
    checkEngine(loaded.engine);
    expect(plain).not.toHaveBeenCalled();
  });

  it('does not rely on the order of slots after thousands were reused', () => {
    const loaded = new Loaded(new TestRandom(1));
    for (let round = 0; round < 5; round++) {
      const ids = range(0, 2000).map((i) => (round === 0 ? 2 * i : -2000 * round - i));
      loaded.write(ids, { deletes: 1 });
      loaded.write(range(0, 2000).map((i) => -2000 * (round + 1) - i));
    }
    expect(loaded.items.orderedSlots).toBe(0);
    checkEngine(loaded.engine);
  });

  it('leaves rows that a load has added after the ordered ones to the sort by prefixes', () => {
    const loaded = new Loaded(new TestRandom(1));
    const { engine, items } = loaded;
    for (const id of range(0, 3000).map((i) => 2 * ((i * 7919) % ROWS) + 1))
      engine.load(items, items.ensureSlot([id]), { id, rank: id % 20 });
    engine.endTransaction();
    const plain = spyOnPlainInsertions();
    items.primary.tree.catchUp();
    loaded.write([1]);
    loaded.write([1], { deletes: 1 });
    checkEngine(engine);
    expect(plain).toHaveBeenCalledTimes(2 * 2999);
  });

  it('gives way to insertion in slices if too many entries change, and is not tried again', () => {
    const loaded = new Loaded(new TestRandom(1));
    const { tree } = loaded.items.primary;
    const step = vi.spyOn(TreeRebuild.prototype, 'step');
    tree.catchUp();
    loaded.write(range(2 * ROWS, 17_000), { rollsBack: true });
    while (tree.isBehind) tree.catchUp();
    expect(step.mock.results.map(({ value }) => value)).toEqual([true, false]);
    expect(Array.from(treeEntries(tree), ([slot]) => slot)).toEqual(range(0, ROWS));
  });

  it('gives way to the sort by prefixes for keys with a very long common beginning', () => {
    const loaded = new Loaded(new TestRandom(1), { labelStart: 'x'.repeat(80) });
    const plain = spyOnPlainInsertions();
    loaded.engine.completeIndexes();
    expect(loaded.engine.isBehind).toBe(false);
    expect(plain).toHaveBeenCalledTimes(loaded.items.registry.named('byLabel').tree.size);
    checkEngine(loaded.engine);
  });
});
