import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, table, type MemoirError } from '../../../src/entries/index.js';
import { seededRandom } from '../../../src/txn/seeded-random.js';

const notes = table(t.strict({ id: t.Int, rank: t.Int }), { primaryKey: 'id', indexes: { byRank: ['rank'] } });

it('many checks of the same batches each find the first conflict, also after a restore', async () => {
  const random = seededRandom('changed keys');
  const below = (end: number) => Math.floor(random() * end);
  const store = createStore({ tables: { notes } });
  const empty = await store.snapshot().toBytes();
  for (let round = 0; round < 2; round++) {
    await store.restore(empty);
    for (let i = 0; i < 600; i++) store.transact((tx) => tx.notes.put({ id: below(300), rank: below(3000) }));
    const batches = Array.from({ length: store.head }, (_, i) => store.batch(i + 1));
    for (let check = 0; check < 400; check++) {
      const [since, gte] = [below(4) * below(150), below(3000)];
      const lte = gte + below(4);
      const isRead = (row?: { rank: number }) => row !== undefined && row.rank >= gte && row.rank <= lte;
      const first = batches.slice(since).find(({ changes: [one] }) => isRead(one!.before) || isRead(one!.after));
      let found: number | undefined;
      try {
        store.transact(() => undefined, {
          expect: { since, query: (db) => db.notes.count('byRank', { gte: [gte], lte: [lte] }) },
        });
      } catch (error) {
        found = (error as MemoirError).offset;
      }
      expect(found).toBe(first?.offset);
    }
  }
});

it('finds a conflict in a block of batches that has too many keys to cache', () => {
  const store = createStore({ tables: { notes } });
  for (let id = 0; id < 16; id++) {
    store.transact((tx) => {
      tx.notes.put({ id, rank: id });
      if (id === 9) for (let i = 0; i < 2 ** 16; i++) tx.notes.put({ id: 100 + i, rank: 100 });
    });
  }
  const check = () => store.transact(() => undefined, { expect: { since: 0, query: (db) => db.notes.get(12) } });
  // The cache is used only for blocks that were checked several times.
  for (let i = 0; i < 12; i++) expect(check).toThrow(expect.objectContaining({ code: 'Conflict', offset: 13 }));
});
