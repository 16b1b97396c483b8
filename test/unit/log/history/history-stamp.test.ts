import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../../src/entries/index.js';
import { FORK_LINK } from '../../../../src/corrections/merge/fork-link.js';
import { HistoryStamp } from '../../../../src/log/history/history-stamp.js';
import { internalsOf } from '../../../../src/store/internals.js';
import { StateReader } from '../../../../src/web/server/resources/state-reader.js';

const tables = { people: table(t.strict({ id: t.number }), { primaryKey: 'id' }) };

function storeWith(...ids: number[]) {
  const store = createStore({ tables, lineage: 'same' });
  for (const id of ids) store.transact((tx) => tx.people.insert({ id }));
  return store;
}

type Store = ReturnType<typeof storeWith>;

async function stampOfLog(store: Store) {
  using fork = await store.fork();
  return internalsOf(fork)[FORK_LINK]!.parent.retained.stamp();
}

const stampOfServer = (store: Store) => Promise.resolve(new StateReader(store as never).stamp());

const answers = (stamp: HistoryStamp) =>
  (['isValid', 'wasErased', 'wasRestored', 'hasDiverged'] as const).filter((name) => stamp[name]);

describe.each([
  ['a log', stampOfLog],
  ['a server', stampOfServer],
])('the stamp of %s', (_, stampOf) => {
  it('stays valid through appends and compaction', async () => {
    using store = storeWith(1, 2);
    const stamp = await stampOf(store);
    store.transact((tx) => tx.people.delete(1));
    store.compact(store.head);
    expect(answers(stamp)).toEqual(['isValid']);
  });

  it('detects an erasure made after the stamp was taken, but not an earlier one', async () => {
    using store = storeWith(1, 2);
    const stamp = await stampOf(store);
    await store.erase({ table: 'people', key: 1 });
    expect([answers(stamp), answers(await stampOf(store))]).toEqual([['wasErased'], ['isValid']]);
  });

  it('detects a restore to an earlier offset', async () => {
    using store = storeWith(1, 2);
    const stamp = await stampOf(store);
    await store.restore(await storeWith(1).snapshot().toBytes());
    expect(answers(stamp)).toEqual(['wasRestored', 'hasDiverged']);
  });
});

it('a stamp reports a restore, but no divergence, if the restore only skips ahead', async () => {
  using store = storeWith(1);
  const stamp = await stampOfLog(store);
  await store.restore(await storeWith(1, 2).snapshot().toBytes(), { lineage: 'same' });
  expect(answers(stamp)).toEqual(['wasRestored']);
});

it('is not valid once a stored log has changed, even before the cause is known', () => {
  const stored = { version: 0 };
  const stamp = new HistoryStamp({ restores: 0, discontinuities: 0, erasures: 0 }, stored);
  stored.version++;
  expect(answers(stamp)).toEqual([]);
});
