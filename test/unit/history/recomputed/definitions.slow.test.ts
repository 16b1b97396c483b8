import { firstValueFrom, takeWhile, tap, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { count, groupBy } from '../../../../src/entries/folds.js';
import { event, openStore, projection, readAt, table, upgrade } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { replay } from '../../../../src/entries/replay.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import {
  ADA,
  HER_ADDRESS,
  amountsAt,
  commands,
  NOT_RECOMPUTABLE,
  Sale,
  saleOf,
  sales,
  salesProjections,
  totalAt,
} from '../../../support/projections/sales.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';
import { unverified } from '../../../support/projections/verification.js';

/** A folder with sales of 1 and 20 cents. `open` replaces some of the definitions that have written it. */
async function written(first = {}) {
  const log = fileLog({ dir: testFolder(), fsync: 'never' });
  const open = (options: object = {}) => openStore({ ...sales, projections: salesProjections(1), log, ...options });
  await using store = await open(first);
  for (const cents of [1, 20]) {
    await store.transact((tx) => {
      tx.buyers.put({ id: 'ada', email: 'ada@example.org' });
      tx.emit('Sold', saleOf(cents));
    });
    await store.saveSnapshot();
  }
  return open;
}

describe('a recomputed past', () => {
  it('folds migrated events', async () => {
    const open = await written();
    const migrate = { 2: (sale: z.infer<typeof Sale>) => ({ ...sale, cents: 100 * sale.cents }) };
    await using store = await open({ events: { Sold: event(Sale, { migrate }) } });
    expect(await amountsAt(store, [1, 2, store.head])).toEqual([100, 2100, 2100]);
  });

  it('folds migrated rows, and those of an upgrade from its batch on', async () => {
    const { tables } = sales;
    const projections = [groupBy({ name: 'emails', of: tables, by: 'email', measures: { n: count() } })] as const;
    const open = await written({ projections });
    const migrate = { buyers: { 2: ({ id }: { id: string }) => ({ id, email: 'migrated' }) } };
    const addBob = upgrade({
      name: 'add Bob',
      from: tables,
      to: tables,
      run: (_, tx) => void tx.buyers.put({ id: 'bob', email: 'upgraded' }),
    });
    await using store = await open({ projections, migrate, upgrades: [addBob] });
    const emailsAt = async (offset: number) =>
      (await store.diff(0, offset)).filter((change) => (change.table as string) === 'emails').map(({ key }) => key);
    expect([await emailsAt(2), await emailsAt(store.head)]).toEqual([['migrated'], ['migrated', 'upgraded']]);
  });

  it('has a field that was added without a rebuild', async () => {
    const open = await written({ projections: [salesProjections(1)[0]] });
    const totals = projection({
      name: 'totals',
      events: sales.events,
      tables: { totals: table(Sale.extend({ last: z.int().optional() }), { primaryKey: 'id' }) },
      on: {
        Sold: (tx, { data }) =>
          void tx.totals.put({ ...data, cents: (tx.totals.get(data.id)?.cents ?? 0) + data.cents, last: data.cents }),
      },
    });
    for (const head of [2, 3]) {
      await using store = await unverified(() => open({ projections: [totals] }));
      expect(store.head).toBe(head);
      expect(await totalAt(store, 1)).toMatchObject({ cents: 1, last: 1 });
      await store.transact((tx) => tx.emit('Sold', saleOf(300)));
      expect(await totalAt(store, 3)).toMatchObject({ cents: 321, last: 300 });
    }
  });

  it('is refused for a projection that an erasure has only searched, and for its readers', async () => {
    const open = await written();
    const projections = salesProjections(2, ({ email, cents }) => {
      if (email === 'erased' && cents === 20) throw new Error('not an address');
    });
    await using store = await open({ projections, onError: () => undefined });
    expect(await amountsAt(store, [1])).toEqual([2]);
    expect((await eraseAsAdvised(store, ADA, HER_ADDRESS)).searched).toContain('totals');
    await expect(totalAt(store, 1)).rejects.toMatchObject(NOT_RECOMPUTABLE);
    await expect(amountsAt(store, [1])).rejects.toThrow(/an erasure has searched.*'recorded'/);
    await expect(readAt(store, 1, (db) => db.totals.size, { projections })).rejects.toMatchObject(NOT_RECOMPUTABLE);
    expect(await amountsAt(store, [store.head])).toEqual([42]);
  });

  it('is adopted and given up without reloading a subscriber', async () => {
    const open = await written({ projectionPast: 'recorded' });
    const isLoaded = [];
    for (const projectionPast of ['recorded', 'recomputed', 'recorded']) {
      await using store = await open({ projectionPast, environment: 'test' });
      await store.transact((tx) => tx.emit('Sold', saleOf(300)));
      const messages = store.changes({ name: 'copy', initial: true, tables: ['totals'], markers: true }).pipe(
        tap((message) => message.ack()),
        takeWhile(({ marker }) => marker !== 'caughtUp'),
        toArray(),
      );
      isLoaded.push((await firstValueFrom(messages)).some(({ marker }) => marker === 'reset'));
    }
    expect(isLoaded).toEqual([true, false, false]);
  });

  it.each([1, 2])('is right after a standby with version %i has taken over', async (version) => {
    const open = await written({ projections: [] });
    const old = await open({ projectionPast: 'recorded' });
    let isWaiting = false;
    const opening = open({ projections: salesProjections(version), standby: { onChange: () => (isWaiting = true) } });
    await expect.poll(() => isWaiting, { interval: 5 }).toBe(true);
    await old.rebuild(salesProjections(3)[0]);
    const { offset } = await old.transact((tx) => tx.emit('Sold', saleOf(300)));
    await old.close();
    await using store = await opening;
    expect(await amountsAt(store, [1, 2, offset, store.head])).toEqual([1, 21, 321, 321].map((n) => version * n));
  });

  it('is the start of a replay across a rebuild, which can be merged', async () => {
    const open = await written();
    await using store = await open({ projections: salesProjections(2) });
    await store.transact((tx) => tx.emit('Sold', saleOf(300)));
    using fork = await store.fork({ at: 1 });
    const { counts } = await replay(store, { onto: fork, commands });
    expect(counts.differentBatches).toBe(0);
    expect((await fork.history('totals', 'ada')).map(({ after }) => after?.cents)).toEqual([2, 42, 642]);
    await store.merge(fork);

    using draft = await store.fork({ at: 1 });
    draft.transact((tx) => tx.emit('Sold', saleOf(4000)));
    await store.merge(draft, { events: true });
    expect(await amountsAt(store, [1, 2, store.head])).toEqual([2, 42, 8642]);
  });
});
