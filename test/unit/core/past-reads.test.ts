import { lastValueFrom } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore, openStore, timeline, type View } from '../../../src/entries/index.js';
import { sharedLog } from '../../../src/storage/blocks/shared-log.js';
import { rejectionOf } from '../../support/assertions/thrown-errors.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { fill, LedgerFolder, tables, type Ledger } from '../../support/stores/ledger.js';

const isEarly = (db: View<typeof tables>): boolean => db.accounts.get(2)?.cents === 2;

describe('a call without `from`', () => {
  it('reads the batches of a folder that have left the memory', async () => {
    const folder = new LedgerFolder();
    const store = await folder.open({ keep: { batches: 5 }, retain: 'all' });
    await fill(store, 30);
    expect((await store.firstWhere(isEarly))?.batch?.offset).toBe(2);
    expect(await Array.fromAsync(store.steps(), ({ batch }) => batch.offset)).toHaveLength(30);
    expect(await store.history('accounts', 2)).toHaveLength(3);
    await store.close();
    expect(folder.errors).toEqual([]);
  });

  it('reads the batches of a shared log that have left the memory', async () => {
    const log = sharedLog(() => Promise.resolve(new BlockMedium().open()), { name: 'test' });
    const store = await openStore({ tables, log, keep: { batches: 5 }, retain: 'all' });
    onTestFinished(() => store.close());
    await fill(store as unknown as Ledger, 30, false);
    expect((await store.firstWhere(isEarly))?.offset).toBe(2);
    expect(await store.history('accounts', 2)).toHaveLength(3);
    expect(await Array.fromAsync(store.steps(), ({ batch }) => batch.offset)).toHaveLength(30);
  });
});

describe('after history was deleted', () => {
  /** It has the batches 4 and 5. Account 1 changed only before them, 2 before and in them, and 3 only in them. */
  function shortened() {
    const store = createStore({ tables, keep: { batches: 2 } });
    for (const [cents, id] of [1, 2, 2, 2, 3].entries()) store.transact((tx) => tx.accounts.put({ id, cents }));
    return store;
  }
  const { signal } = new AbortController();
  type Read = (store: ReturnType<typeof shortened>) => unknown;

  it.each<[string, string, Read]>([
    ['an empty history of a row that exists', 'store.retainedFrom', (store) => store.history('accounts', 1)],
    ['the same up to an offset', 'store.retainedFrom', (store) => store.history('accounts', 1, { to: 4 })],
    ['a history that begins with an update', 'store.retainedFrom', (store) => store.history('accounts', 2)],
    ['the same in time slices', 'store.retainedFrom', (store) => store.history('accounts', 2, { signal })],
    ['a history that begins with an insert', 'store.retainedFrom', (store) => store.history('accounts', 3)],
    ['the history of a row that may have been deleted', 'store.retainedFrom', (store) => store.history('accounts', 9)],
    [
      'a history inside a transaction',
      'store.retainedFrom',
      (store) => store.transact(() => store.history('accounts', 3)),
    ],
    ['a search', 'store.retainedFrom - 1', (store) => store.firstWhere(isEarly)],
    ['a search in time slices', 'store.retainedFrom - 1', (store) => store.firstWhere(isEarly, { signal })],
    ['steps', 'store.retainedFrom', (store) => store.steps()],
    ['steps up to a time', 'store.retainedFrom', (store) => store.steps({ to: new Date() })],
    ['a timeline', 'store.retainedFrom', (store) => lastValueFrom(timeline(store, isEarly, { to: 5 }))],
  ])('%s is refused, and the error suggests %s', async (_, from, read) => {
    const error = await rejectionOf(Promise.resolve(shortened()).then(read));
    expect(error).toMatchObject({ code: 'OffsetCompacted', floor: 4, message: expect.stringContaining(`${from} }`) });
  });

  it('a call with `from` reads the rest', () => {
    const store = shortened();
    expect(store.history('accounts', 2, { from: store.retainedFrom })).toMatchObject([{ offset: 4, kind: 'update' }]);
    expect(store.firstWhere(isEarly, { from: store.retainedFrom - 1 })?.offset).toBe(3);
    expect(Array.from(store.steps({ from: store.retainedFrom }), ({ batch }) => batch.offset)).toEqual([4, 5]);
  });
});
