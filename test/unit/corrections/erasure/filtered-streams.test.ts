import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore, event, table } from '../../../../src/entries/index.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';

allowWarnings('ErasureMissed');

const row = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const ADA = { table: 'users', key: 'ada' } as const;

function open() {
  const store = createStore({
    tables: { users: row, notes: row },
    events: { Seen: event(t.strict({}), { personal: [] }) },
  });
  onTestFinished(() => store.close());
  store.transact((tx) => tx.users.insert({ id: 'ada' }));
  return store;
}

async function resumedAfterErasure(options: object): Promise<unknown[]> {
  const store = open();
  await store.erase(ADA);
  const items: unknown[] = [];
  store.changes({ from: 2, ...options }).subscribe((item) => items.push(item));
  return items;
}

describe('an erasure', () => {
  it('reaches a stream of its table that resumes', async () => {
    const batch = { offset: 2, changes: [], meta: { erases: { table: 'users' } } };
    expect(await resumedAfterErasure({ tables: ['users'] })).toMatchObject([batch]);
  });

  it.each([
    { tables: ['notes'] },
    { events: ['Seen'] },
    { tables: ['users'], kinds: ['insert'] },
    { where: () => false },
  ])('is a marker, and no empty batch, for the filter %o', async (filter) => {
    expect(await resumedAfterErasure(filter)).toEqual([]);
    expect(await resumedAfterErasure({ ...filter, markers: true })).toEqual([
      { marker: 'progress', offset: 2, erasure: 2 },
      { marker: 'caughtUp', offset: 2 },
    ]);
  });

  it.each([
    ['latest', ['users', 'notes'], [2, 4, 'erasure 3 at 4']],
    ['drop', ['users', 'notes'], [2, 4, 'erasure 3 at 4']],
    ['coalesceByKey', ['users', 'notes'], [2, 4, 'erasure 3 at 4']],
    [{ buffer: 9 }, ['notes'], [2, 4, 'erasure 3 at 4']],
    [{ buffer: 9 }, ['users', 'notes'], [2, 3, 4]],
  ] as const)('reaches a busy consumer with the policy %o and the tables %o once', async (policy, tables, expected) => {
    const store = open();
    const seen: unknown[] = [];
    let resume!: () => void;
    const busy = new Promise<void>((resolve) => (resume = resolve));
    store.consume(
      (item) => {
        if (item.offset === 1) return undefined;
        seen.push('erasure' in item ? `erasure ${item.erasure} at ${item.offset}` : item.offset);
        return busy;
      },
      { policy, tables, markers: true },
    );
    store.transact((tx) => tx.notes.insert({ id: 'n1' }));
    await store.erase(ADA);
    store.transact((tx) => tx.notes.insert({ id: 'n2' }));
    resume();
    await expect.poll(() => seen).toEqual(expected);
  });
});
