import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore, openStore, type MemoirError, type View } from '../../../src/entries/index.js';
import { sharedLog } from '../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { fill, LedgerFolder, tables, type Ledger } from '../../support/stores/ledger.js';

const isEarly = (db: View<typeof tables>): boolean => db.accounts.get(2)?.cents === 2;

function collector() {
  const errors: MemoirError[] = [];
  return {
    onError: (error: unknown) => void errors.push(error as MemoirError),
    async warnings(): Promise<readonly MemoirError[]> {
      await Promise.resolve();
      return errors;
    },
  };
}

describe('a call without `from`', () => {
  it('reads the batches of a folder that have left the memory', async () => {
    const folder = new LedgerFolder();
    const store = await folder.open({ keep: { batches: 5 }, retain: 'all' });
    await fill(store, 30);
    expect(store.firstWhere(isEarly)?.batch?.offset).toBe(2);
    expect(Array.from(store.steps(), ({ batch }) => batch.offset)).toHaveLength(30);
    expect(store.history('accounts', 2)).toHaveLength(3);
    await store.close();
    expect(folder.errors).toEqual([]);
  });

  it('names the asynchronous call if a shared log has older batches', async () => {
    const { onError, warnings } = collector();
    const log = sharedLog(() => Promise.resolve(new BlockMedium().open()), { name: 'test' });
    const store = await openStore({ tables, log, keep: { batches: 5 }, retain: 'all', onError });
    onTestFinished(() => store.close());
    await fill(store as unknown as Ledger, 30, false);
    expect((await store.firstWhereAsync(isEarly))?.offset).toBe(2);
    expect(await store.historyAsync('accounts', 2)).toHaveLength(3);
    expect(await warnings()).toEqual([]);
    expect(store.firstWhere(isEarly)).toBeUndefined();
    store.history('accounts', 2);
    expect((await warnings()).map(({ message }) => /Use `(\w+)`/.exec(message)?.[1])).toEqual([
      'firstWhereAsync',
      'historyAsync',
    ]);
  });
});

describe('after history was deleted', () => {
  /** It has the batches 4 and 5. Account 1 changed only before them, 2 before and in them, and 3 only in them. */
  function shortened() {
    const { onError, warnings } = collector();
    const store = createStore({ tables, keep: { batches: 2 }, onError });
    for (const [cents, id] of [1, 2, 2, 2, 3].entries()) store.transact((tx) => tx.accounts.put({ id, cents }));
    return { store, warnings };
  }
  type Read = (store: ReturnType<typeof shortened>['store']) => unknown;

  it.each<[string, string, Read]>([
    ['an empty history of a row that exists', 'history', (store) => store.history('accounts', 1)],
    ['the same up to an offset', 'history', (store) => store.history('accounts', 1, { to: 4 })],
    ['a history that begins with an update', 'history', (store) => store.history('accounts', 2)],
    ['the same in time slices', 'history', (store) => store.historyAsync('accounts', 2)],
    ['a search', 'firstWhere', (store) => store.firstWhere(isEarly)],
    ['a search in time slices', 'firstWhere', (store) => store.firstWhereAsync(isEarly)],
    ['steps', 'steps', (store) => store.steps()],
  ])('%s warns once', async (_, path, read) => {
    const { store, warnings } = shortened();
    await read(store);
    await read(store);
    expect(await warnings()).toMatchObject([{ reason: 'HistoryIncomplete', path, floor: 4, isWarning: true }]);
  });

  it.each<[string, Read]>([
    ['a history that begins with the insert', (store) => store.history('accounts', 3)],
    ['a history that ends before the insert', (store) => store.history('accounts', 3, { to: 4 })],
    ['the history of an unknown row', (store) => store.history('accounts', 9)],
    [
      'the history of a row that is being inserted',
      (store) => store.transact((tx) => store.history('accounts', tx.accounts.insert({ id: 9, cents: 0 }).id)),
    ],
    ['a history with `from`', (store) => store.history('accounts', 1, { from: store.floor })],
    ['a search with `from`', (store) => store.firstWhere(isEarly, { from: store.floor - 1 })],
    ['steps with `from`', (store) => store.steps({ from: store.floor })],
  ])('%s does not warn', async (_, read) => {
    const { store, warnings } = shortened();
    read(store);
    expect(await warnings()).toEqual([]);
  });
});
