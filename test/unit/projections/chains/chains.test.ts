import { describe, expect, it, onTestFinished } from 'vitest';

import { count, groupBy } from '../../../../src/entries/folds.js';
import {
  createStore,
  openStore,
  projection,
  type MemoirError,
  type Projection,
} from '../../../../src/entries/index.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { amounts, audit, bids, events, prices, tables, wealth } from '../../../support/projections/auctions.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';
import { unverified } from '../../../support/projections/verification.js';

const chain = (source = prices(), shape = {}) => [wealth(), source, bids(1, shape), audit()] as const;
const offer = (n: number) => ({ item: 'lamp', person: 'ada', n });

/** A log with the prices 10 and 20, and a bid of 2 after each. */
async function auction(first: readonly Projection[] = chain()) {
  const medium = new MemoryMedium();
  const warnings: string[] = [];
  const onError = (error: unknown) =>
    warnings.push(`${(error as MemoirError).reason} ${(error as MemoirError).projection}`);
  const open = async (list: readonly Projection[], options = {}) => {
    const projections = list as ReturnType<typeof chain>;
    const store = await openStore({
      tables,
      events,
      projections,
      log: medium.plan(),
      retain: 'all',
      onError,
      ...options,
    });
    onTestFinished(() => store.close());
    return store;
  };
  const store = await open(first);
  for (const price of [10, 20]) {
    await store.transact((tx) => tx.emit('Listed', offer(price)));
    await store.transact((tx) => tx.emit('Bid', offer(2)));
  }
  await store.close();
  return { open, warnings, onError };
}

/** Copies the price at each bid, and fails for one price. */
const picky = (refused: number) =>
  projection({
    name: 'picky',
    events,
    sources: { prices: amounts },
    tables: { picky: amounts },
    on: {
      Bid(tx) {
        const price = tx.prices.getOrThrow('lamp');
        if (price.n === refused) throw new Error('refused');
        tx.picky.put(price);
      },
    },
  });

describe('a projection that reads another', () => {
  it('sees the rows that its source would have had, if both are added later', async () => {
    const { open, warnings } = await auction([]);
    const store = await open(chain());
    expect([store.now().bids.get('lamp')?.n, store.now().audit.get('lamp')?.n]).toEqual([34, 46]);
    store.check();
    expect(warnings).toEqual([]);
  });

  it('keeps its rows when its source gets a column', async () => {
    const { open } = await auction();
    const store = await open(chain(prices(2, { isWide: true, factor: 1 }), { isWide: true }));
    expect(store.now().bids.get('lamp')?.n).toBe(34);
  });

  it('is rebuilt for a new column of its source, even after an online build', async () => {
    const { open, warnings } = await auction();
    const online = await open(chain(prices(2)), { rebuild: 'online' });
    await online.waitForRebuilds();
    await online.transact((tx) => tx.emit('Bid', offer(2)));
    await online.close();
    const store = await open(chain(prices(2, { isWide: true }), { isWide: true }));
    expect([store.now().prices.get('lamp')?.n, store.now().bids.get('lamp')?.n, warnings]).toEqual([40, 106, []]);
  });

  it('is rebuilt in the same batch as its source, and not again at the next start', async () => {
    const { open, warnings } = await auction();
    const store = await open(chain(prices(2)));
    expect((await store.batch(5)).changes.map(({ table, after }) => `${table} ${after?.n}`)).toEqual([
      'prices 40',
      'bids 64',
      'audit 86',
    ]);
    await store.close();
    expect((await open(chain(prices(2)))).head).toBe(5);
    expect(warnings).toEqual([]);
  });

  it('is unchanged if the rebuild of its source is not accepted', async () => {
    const store = await (await auction()).open(chain());
    await expect(store.rebuild(prices(2), { accept: () => false })).rejects.toMatchObject({ code: 'WaitAborted' });
    expect([store.head, store.now().bids.get('lamp')?.n]).toEqual([4, 34]);
  });

  it('keeps its rows with a warning if its rebuild fails, while other dependents are rebuilt', async () => {
    const { open, warnings } = await auction([...chain(), picky(40)]);
    const store = await open([...chain(prices(2)), picky(40)]);
    expect((await store.batch(5)).changes.map(({ table }) => table)).toEqual(['prices', 'bids', 'audit']);
    expect(warnings).toEqual(['ReaderNotRebuilt picky', 'CheckSkipped picky']);
    expect(store.check({ report: true }).skipped).toMatchObject([{ name: 'picky', reason: 'Stale' }]);
  });

  it('keeps its rows with a warning if the first batches are gone', async () => {
    const { warnings, onError } = await auction();
    const sizes = groupBy({ name: 'sizes', of: { wealth: amounts }, by: 'n', measures: { people: count() } });
    const options = { tables, events, projections: [...chain(), sizes] as const, onError };
    const old = createStore(options);
    old.transact((tx) => tx.people.put({ id: 'ada', n: 5 }));
    const store = createStore(options);
    await store.restore(await old.snapshot().toBytes());
    await store.rebuild(wealth(2));
    expect([...store.now().sizes.scan()]).toEqual([{ n: 10, people: 1 }]);
    expect(warnings).toEqual(['ReaderNotRebuilt bids', 'ReaderNotRebuilt audit']);
  });

  it('fails `check` if its rows fit neither a new fold nor the logged rows of its source', async () => {
    const { open } = await auction([prices(), picky(0)]);
    const idle = projection({
      name: 'picky',
      events,
      sources: { prices: amounts },
      tables: { picky: amounts },
      on: { Bid() {} },
    });
    const store = await unverified(() => open([prices(), idle]));
    expect(() => store.check()).toThrow(expect.objectContaining({ reason: 'ProjectionDiffers', projection: 'picky' }));
  });
});

describe('a source whose rows the log does not reproduce', () => {
  it('is read from its logged rows if `migrate` has edited them', async () => {
    const { open, warnings } = await auction([prices()]);
    const store = await open(chain(), {
      migrate: { prices: { 2: (row: { n: number }) => ({ ...row, n: row.n + 100 }) } },
    });
    expect(store.now().bids.get('lamp')?.n).toBe(234);
    expect(warnings).toEqual(['SourceDiffers prices']);
  });

  it('is read from its logged rows if it cannot fold an old batch', async () => {
    const { open, warnings } = await auction([prices()]);
    const on = { Listed: () => expect.unreachable() };
    const store = await open([
      wealth(),
      projection({ name: 'prices', events, tables: { prices: amounts }, on }),
      bids(),
    ]);
    expect(store.now().bids.get('lamp')?.n).toBe(34);
    expect(warnings).toContain('SourceDiffers prices');
  });

  it('is folded with its current definition if that has changed without its version', async () => {
    const { open, warnings } = await auction([prices()]);
    const store = await unverified(() => open([wealth(), prices(1, { factor: 2 })]));
    const report = await store.project(bids());
    expect(report.now().bids.get('lamp')?.n).toBe(64);
    await report.waitFor((await store.transact((tx) => tx.emit('Bid', offer(2)))).offset);
    // Later bids see the stored price.
    expect(report.now().bids.get('lamp')?.n).toBe(64 + 22);
    expect(warnings).toContain('SourceDiffers prices');
  });

  it('does not reintroduce text erased by `eraseIn` when a dependent projection is rebuilt', async () => {
    const { warnings, onError } = await auction();
    const names = (canFold: () => boolean) =>
      projection({
        name: 'names',
        events,
        sources: tables,
        tables: { bids: amounts },
        on: {
          Bid(tx, { data }) {
            if (!canFold()) throw new Error('cannot fold');
            // The log has no copy of this text, and the row does not last.
            if (data.n === 2) tx.bids.put({ id: `Love${data.item}`, n: 1 });
            else tx.bids.delete(`Love${data.item}`);
          },
        },
      });
    let isErasing = false;
    const store = createStore({ tables, events, projections: [names(() => !isErasing), audit()], onError });
    store.transact((tx) => tx.people.put({ id: 'Lovelace', n: 1 }));
    for (const n of [2, 3]) store.transact((tx) => tx.emit('Bid', { item: 'lace', person: 'bob', n }));
    isErasing = true;
    const eraseIn = ['projection:names', 'projection:audit'].map((place) => ({ place, by: 'id' }));
    const { searched } = await eraseAsAdvised(store, { table: 'people', key: 'Lovelace' }, { eraseIn });
    expect(searched).toEqual(['names', 'audit']);
    isErasing = false;
    await store.rebuild(audit(2));
    expect([...store.now().audit.scan()]).toEqual([]);
    expect(warnings).toContain('SourceDiffers names');
  });
});

describe('a background projection of a stored one', () => {
  it('is corrected in the batch that rebuilds its source, and keeps its history and subscribers', async () => {
    const stored = [wealth(), prices()];
    const store = await (await auction(stored)).open(stored);
    const report = await store.project(bids(), { keep: 'all' });
    const seen: unknown[] = [];
    report.changes().subscribe(({ changes }) => seen.push(changes.find(({ table }) => table === 'bids')?.after?.n));
    await report.waitFor((await store.rebuild(prices(2))).offset);
    expect([seen, (await report.asOf(2)).bids.get('lamp')?.n]).toEqual([[64], 12]);
  });

  it('waits for the online build of its source, instead of failing for the missing rows', async () => {
    const { open, warnings } = await auction([]);
    const store = await open([prices()], { rebuild: 'online' });
    const report = await store.project(picky(0), { retry: { times: 0 } });
    const bid = store.transact((tx) => tx.emit('Bid', offer(2)));
    expect(store.stats().rebuilds).toHaveLength(1);
    await Promise.all([bid, store.waitForRebuilds()]);
    await report.waitFor(store.head);
    expect([report.now().picky.get('lamp')?.n, report.parked, warnings]).toEqual([20, [], []]);
    await expect(async () => (await report.asOf(5)).picky.size).rejects.toThrow(
      expect.objectContaining({ code: 'ProjectionStale' }),
    );
  });

  it('stops if it cannot fold the rows of the rebuilt source, unless it may park batches', async () => {
    const { open } = await auction([prices()]);
    const store = await open([prices()]);
    const strict = await store.project(picky(40));
    const parking = await store.project(picky(40), { retry: { times: 0 }, parkedMax: 1 });
    const { offset } = await store.rebuild(prices(2));
    await expect(strict.waitFor(offset)).rejects.toMatchObject({ cause: { code: 'ProjectionFailed', offset: 4 } });
    await parking.waitFor(offset);
    expect(parking.parked).toMatchObject([{ offset: 4 }]);
  });
});
