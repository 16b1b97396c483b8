import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, openStore, projection, readSnapshot, table } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const locks = table(t.strict({ id: t.number, until: t.number }), { primaryKey: 'id', expires: 'until' });
const owners = table(t.strict({ id: t.number, lock: t.union([t.number, t.null]) }), {
  primaryKey: 'id',
  indexes: { byLock: { on: ['lock'], unique: true } },
  references: { lock: { fields: ['lock'], to: () => locks, onDelete: 'setNull' } },
});
const before = { tables: { locks, owners }, clock: () => 1000, retain: 'all' } as const;
const after = { ...before, clock: () => 5000 };

const inFolder = () => fileLog({ dir: testFolder(), fsync: 'never' });
function shared(writers: 'one' | 'many') {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers });
}

/** Writes lock 0, which lasts, and more locks that expire than one batch deletes. Lock 1 has an owner. */
async function writeLocks(options: object): Promise<void> {
  await using store = await openStore({ ...before, log: inFolder(), ...options });
  await store.transact((tx) => {
    for (let id = 0; id < 2500; id++) tx.locks.insert({ id, until: id === 0 ? 9000 : 2000 });
    tx.owners.insert({ id: 1, lock: 1 });
  });
}

describe('the rows that have expired while a store was closed', () => {
  it.each([
    ['a folder', () => ({ log: inFolder() })],
    ['a folder with `sync`', () => ({ log: inFolder(), sync: true })],
    ['a shared log', () => ({ log: shared('one') })],
    ['a log with many writers', () => ({ log: shared('many') })],
  ])('are gone when a writer has opened %s', async (_, newOptions) => {
    const options: object = newOptions();
    await writeLocks(options);
    await using store = await openStore({ ...after, log: inFolder(), ...options });
    expect([store.now().locks.size, store.now().owners.get(1)?.lock]).toEqual([1, null]);
  });

  it('are gone when a store in memory has loaded its snapshot', async () => {
    using old = createStore({ tables: { locks }, clock: before.clock });
    old.transact((tx) => tx.locks.insert({ id: 1, until: 2000 }));
    const snapshot = await readSnapshot(await old.snapshot().toBytes());
    using store = createStore({ tables: { locks }, clock: after.clock, snapshot });
    expect(store.now().locks.size).toBe(0);
  });

  it("stay with `expiry: 'transactions'`", async () => {
    const log = inFolder();
    await writeLocks({ log });
    await using store = await openStore({ ...after, log, expiry: 'transactions' });
    expect([store.head, store.now().locks.size]).toEqual([1, 2500]);
  });

  it('are left to the writer by a process that follows it', async () => {
    const log = shared('one');
    await writeLocks({ log });
    await using writer = await openStore({ ...before, log });
    await using follower = await openStore({ ...after, log });
    expect([writer.head, follower.now().locks.size]).toEqual([1, 2500]);
  });

  it('do not keep it from opening if one cannot be deleted', async () => {
    const log = inFolder();
    await writeLocks({ log });
    {
      await using store = await openStore({ ...before, log });
      await store.transact((tx) => tx.owners.insert({ id: 2, lock: null }));
    }
    const errors: unknown[] = [];
    await using store = await openStore({ ...after, log, onError: (error) => errors.push(error) });
    expect([store.now().locks.size, errors]).toMatchObject([2, [{ reason: 'ExpiredRowStuck' }]]);
  });

  it('do not keep it from opening if a fold throws for their deletion, which is reported', async () => {
    const failing = projection({
      name: 'failing',
      version: 1,
      sources: { locks },
      tables: { seen: table(t.strict({ id: t.number }), { primaryKey: 'id' }) },
      on: {
        changes: {
          locks(_, { kind }) {
            if (kind === 'delete') throw new Error('no deletions');
          },
        },
      },
    });
    const options = { log: inFolder(), projections: [failing] };
    await writeLocks(options);
    const errors: unknown[] = [];
    await using store = await openStore({ ...after, ...options, onError: (error) => errors.push(error) });
    expect(store.now().locks.size).toBe(2500);
    await expect.poll(() => String(errors)).toContain('no deletions');
  });
});
