import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore, event, openReplica, table, type MemoirError } from '../../../../src/entries/index.js';

const row = table(t.strict({ id: t.string, mail: t.string }), { primaryKey: 'id' });
const definitions = {
  tables: { users: row, notes: row },
  events: { Seen: event(t.strict({}), { personal: [] }) },
  lineage: 'shop',
};
const ADA = { table: 'users', key: 'ada' } as const;

function open() {
  const warnings: unknown[] = [];
  const store = createStore({ ...definitions, onError: (error) => warnings.push((error as MemoirError).reason) });
  onTestFinished(() => store.close());
  store.transact((tx) => tx.users.insert({ id: 'ada', mail: 'ada@old.example' }));
  store.transact((tx) => tx.users.update('ada', { mail: 'ada@new.example' }));
  return { store, warnings };
}

describe('the erased values', () => {
  it.each([{}, { tables: ['users'] }, { kinds: ['delete'] }, { erasures: 'handled' }] as const)(
    'are not in a stream with %o',
    async (options) => {
      const { store, warnings } = open();
      const sent: unknown[] = [];
      store.changes(options).subscribe(({ meta }) => sent.push(meta));
      await store.erase(ADA);
      expect([sent, warnings]).toEqual([[{ erases: { table: 'users', rows: 0 } }], []]);
    },
  );

  it("reach a replica through JSON with `erasures: 'replicate'`", async () => {
    const { store, warnings } = open();
    using replica = openReplica(definitions);
    store
      .changes({ from: 1, erasures: 'replicate' })
      .subscribe((batch) => replica.apply(JSON.parse(JSON.stringify(batch))));
    await store.erase(ADA);
    expect([replica.store.head, replica.store.batch(1).changes, warnings]).toEqual([3, [], []]);
  });

  it('reach a replica through follow()', async () => {
    const { store, warnings } = open();
    using replica = openReplica(definitions);
    void replica.follow(store);
    await replica.store.waitFor(2);
    await store.erase(ADA);
    await replica.store.waitFor(3);
    expect([replica.store.batch(1).changes, warnings]).toEqual([[], []]);
  });
});

describe('an erasure', () => {
  it.each<[object, string[]]>([
    [{ tables: ['users'], kinds: ['insert'] }, ['ErasureMissed']],
    [{ where: () => false }, ['ErasureMissed']],
    [{ where: () => false, markers: true }, []],
    [{ where: () => false, erasures: 'handled' }, []],
    [{ tables: ['users'] }, []],
    [{ tables: ['notes'] }, []],
    [{ events: ['Seen'] }, []],
  ])('during a stream with the options %o causes the warnings %o', async (options, reasons) => {
    const { store, warnings } = open();
    store.changes(options).subscribe();
    await store.erase(ADA);
    expect(warnings).toEqual(reasons);
  });

  it.each([
    [{ from: 3 }, ['ErasureMissed']],
    [{ from: 3, tables: ['users'] }, ['ErasureMissed']],
    [{ from: 3, markers: true }, []],
    [{ from: 1 }, []],
  ])('before a stream with the options %o starts causes the warnings %o', async (options: object, reasons) => {
    const { store, warnings } = open();
    await store.erase(ADA);
    store.changes(options).subscribe();
    await Promise.resolve();
    expect(warnings).toEqual(reasons);
  });
});

it('refuses an unknown value of `erasures`', () => {
  expect(() => open().store.changes({ erasures: true as never })).toThrow("erasures must be 'handled' or 'replicate'");
});
