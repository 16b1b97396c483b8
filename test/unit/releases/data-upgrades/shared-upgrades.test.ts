import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { openStore, table, upgrade, type Tables, type Upgrade } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';

allowWarnings('QuotaNearlyReached', 'QuotaReached');

// A process of the older release can follow the newer one only if it allows rows without a street.
const OldCustomer = t.intersection([t.strict({ id: t.string }), t.partial({ street: t.string })]);
const oldCustomers = table(OldCustomer, { primaryKey: 'id' });
const customers = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const addresses = table(t.strict({ customer: t.string, street: t.string }), { primaryKey: 'customer' });
const older = { customers: oldCustomers };
const newer = { customers, addresses };

const split = (act = () => {}) =>
  upgrade({
    name: 'addresses',
    from: older,
    to: newer,
    portions: { of: 'customers', rows: 2 },
    run(_, tx, rows) {
      act();
      for (const { id, street = '' } of rows) tx.addresses.insert({ customer: id, street });
    },
  });

async function open<const S extends Tables>(
  medium: BlockMedium,
  tables: S,
  upgrades: readonly Upgrade[],
  writers: 'one' | 'many' = 'one',
) {
  const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'test', takeoverMs: 100, writers });
  const store = await openStore({ tables, log, upgrades, retain: 'all' });
  onTestFinished(() => store.close());
  return store;
}

const fill = async (store: Awaited<ReturnType<typeof open<typeof older>>>) => {
  for (const id of ['a', 'b', 'c'])
    await store.transact((tx) => tx.customers.insert({ id, street: `street of ${id}` }));
};

describe('an upgrade of a shared log', () => {
  it.each(['one', 'many'] as const)(
    'runs in one process, and the others wait for it (writers: %s)',
    async (writers) => {
      const medium = new BlockMedium();
      const first = await open(medium, older, [], writers);
      await fill(first);
      await first.close();
      const stores = await Promise.all([1, 2, 3].map(() => open(medium, newer, [split()], writers)));
      expect(stores.map((store) => store.now().addresses.size)).toEqual([3, 3, 3]);
      expect(stores.map((store) => store.head)).toEqual([5, 5, 5]);
    },
  );

  it('takes the log over from a process of an older release', async () => {
    const medium = new BlockMedium();
    const first = await open(medium, older, []);
    await fill(first);
    const second = await open(medium, newer, [split()]);
    expect([second.role, second.now().addresses.size]).toEqual(['writer', 3]);
    await expect.poll(() => first.role).toBe('reader');
  });

  it('keeps the limits of a table that was added before the process took over', async () => {
    const medium = new BlockMedium();
    const first = await open(medium, older, []);
    const notes = table(t.strict({ id: t.string }), { primaryKey: 'id', limits: { rows: 1 } });
    const second = (await open(medium, newer, [split()])).addTable('notes', notes);
    await fill(first);
    await first.close();
    await expect.poll(() => second.now().addresses.size).toBe(3);
    await second.transact((tx) => tx.notes.insert({ id: 'n1' }));
    await expect(second.transact((tx) => tx.notes.insert({ id: 'n2' }))).rejects.toMatchObject({
      reason: 'QuotaExceeded',
    });
  });

  it('lets the older release go on if it throws', async () => {
    const medium = new BlockMedium();
    const first = await open(medium, older, []);
    await fill(first);
    const failing = split(() => {
      throw new Error('no such street');
    });
    const errors: unknown[] = [];
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'test', takeoverMs: 100 });
    const second = openStore({
      tables: newer,
      log,
      upgrades: [failing],
      onError: (error) => errors.push(error),
      retain: 'all',
    });
    await expect(second).rejects.toThrow('no such street');
    await expect.poll(() => first.role).toBe('writer');
    await first.transact((tx) => tx.customers.insert({ id: 'd', street: 's' }));
    expect(first.head).toBe(4);
  });
});
