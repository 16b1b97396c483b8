/**
 * Runs random transactions, some of which are rolled back, and compares stats with the number of rows, index entries
 * and changes found by reading everything.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, table } from '../../../../../src/entries/index.js';
import { runs } from '../../../../support/setup/runs.js';

const Item = t.strict({ id: t.Int, rank: t.number, tags: t.array(t.string) });
const items = table(Item, {
  primaryKey: 'id',
  indexes: { byRank: ['rank'], byTag: { each: 'tags' }, high: { on: ['rank'], where: ({ rank }) => rank > 2 } },
});

const row = fc.record({
  id: fc.integer({ min: 0, max: 15 }),
  rank: fc.integer({ min: 0, max: 5 }),
  tags: fc.subarray(['x', 'y', 'z']),
});
const step = fc.record({
  rows: fc.uniqueArray(row, { maxLength: 6, selector: ({ id }) => id }),
  isDelete: fc.boolean(),
  abort: fc.boolean(),
});

it('stats equal the counts of a full traversal', async () => {
  const keep = fc.constantFrom('all' as const, { batches: 3 });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), keep, (steps, retention) => {
      const store = createStore({ tables: { items }, keep: retention });
      for (const { rows, isDelete, abort } of steps) {
        const run = (): void => {
          store.transact((tx) => {
            for (const one of rows) {
              if (isDelete) tx.items.delete(one.id);
              else tx.items.put(one);
            }
            if (abort) throw new RangeError('abort');
          });
        };
        if (abort) expect(run).toThrow(RangeError);
        else run();
        const stats = store.stats();
        const all = [...store.now().items.scan()];
        const entries = {
          primaryKey: all.length,
          byRank: all.length,
          byTag: all.reduce((sum, { tags }) => sum + tags.length, 0),
          high: all.filter(({ rank }) => rank > 2).length,
        };
        const counted = stats.tables.items;
        expect(counted.rows).toBe(all.length);
        for (const name of ['primaryKey', 'byRank', 'byTag', 'high'] as const)
          expect(counted.indexes[name].entries).toBe(entries[name]);
        expect(stats.log.batches).toBe(store.head - store.retainedFrom + 1);
        if (retention !== 'all') continue;
        const changes = Array.from({ length: store.head }, (_, i) => store.batch(i + 1).changes).flat();
        expect(counted.past).toBe(changes.length - new Set(changes.map(({ key }) => key)).size);
        const deletes = changes.filter(({ kind }) => kind === 'delete').length;
        expect(counted.indexes.primaryKey.past).toBe(deletes);
      }
    }),
    { numRuns: runs(60) },
  );
});
