import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { createStore, openStore, table, valueProjection } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { LoadedState } from '../../../../src/snapshots/snapshot-loader.js';
import { Engine } from '../../../../src/engine/tables/engine.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { accounts, bank, pay } from '../../../support/stores/forked-bank.js';

function newFolder() {
  return fileLog({ dir: testFolder() });
}

function newSharedLog() {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.open()), { name: 'bank' });
}

it.each([
  ['a folder', newFolder],
  ['a shared log', newSharedLog],
])('forks %s outside the window, and saves the fork with its history', async (_, newLog) => {
  await using store = await openStore({ ...bank, log: newLog(), keep: { batches: 1 }, retain: 'all' });
  const hashes = [];
  for (const cents of [1, 2, 3, 4, 5]) {
    await store.transact(pay('ada', cents), { id: `${cents}` });
    hashes.push(store.stateHash());
    if (cents === 2) await store.saveSnapshot();
  }
  const fork = await store.fork({ at: 3 });
  expect(fork.stateHash()).toBe(hashes[2]);
  fork.transact(pay('ada', 9));
  expect((await fork.history('accounts', 'ada')).map(({ after }) => after?.cents)).toEqual([1, 3, 6, 15]);
  const events = await Array.fromAsync(fork.stream('ada').read());
  expect(events.map(({ data }) => data.cents)).toEqual([1, 2, 3, 9]);

  const log = newFolder();
  await fork.save(log);
  await expect(fork.save(log)).rejects.toMatchObject({ code: 'LogNotEmpty' });
  await using saved = await openStore({ ...bank, log });
  expect(saved.stateHash()).toBe(fork.stateHash());
  expect(await Array.fromAsync(saved.stream('ada').read())).toEqual(events);
});

describe('after a restart', () => {
  /** Has snapshots at 2 and at its head, 6. The sequence `bob` begins in batch 4. */
  async function reopened() {
    const log = newFolder();
    const writer = await openStore({ ...bank, log });
    const hashes = [writer.stateHash()];
    for (const id of ['ada', 'ada', 'ada', 'bob', 'ada', 'bob']) {
      await writer.transact(pay(id, 3), { id: `${writer.head}` });
      hashes.push(writer.stateHash());
      if (writer.head === 2 || writer.head === 6) await writer.saveSnapshot();
    }
    await writer.close();
    const store = await openStore({ ...bank, log });
    const spies = { snapshots: vi.spyOn(LoadedState, 'verified'), rows: vi.spyOn(Engine.prototype, 'load') };
    onTestFinished(() => void vi.restoreAllMocks());
    onTestFinished(() => store.close());
    return { store, hashes, ...spies };
  }

  it.each([
    ['the present', 4, 0],
    ['a snapshot if the old value of a sequence is unknown', 3, 1],
  ])('a fork loads its rows from %s, and copies them only once', async (_, at, loads) => {
    const { store, hashes, snapshots, rows } = await reopened();
    using fork = await store.fork({ at });
    expect([fork.stateHash(), snapshots.mock.calls.length]).toEqual([hashes[at], loads]);
    expect(new Set(rows.mock.contexts).size).toBe(1);
    fork.transact(pay('ada', 1));
    expect([fork, store].map((one) => one.now().accounts.get('ada')?.cents)).toEqual([10, 12]);
  });

  it('has the past values of fields that the parent does not define', async () => {
    const log = newFolder();
    const narrow = { accounts: table(t.strict({ id: t.string, cents: t.number }), { primaryKey: 'id' }) };
    const wide = await openStore({ tables: { accounts }, log });
    await wide.transact((tx) => tx.accounts.put({ id: 'a', owner: 'ada', cents: 1 }));
    await wide.close();
    const open = () => openStore({ tables: narrow, retired: ['accounts.owner'], log, stateHash: true });
    const writer = await open();
    await writer.transact((tx) => tx.accounts.update('a', { cents: 2 }));
    const hash = writer.stateHash();
    await writer.transact((tx) => tx.accounts.delete('a'));
    await writer.saveSnapshot();
    await writer.close();
    await using store = await open();
    expect((await store.fork({ at: 2 })).stateHash()).toBe(hash);
    expect((await store.fork({ at: 2, tables: { accounts } })).now().accounts.get('a')?.owner).toBe('ada');
  });
});

it('has the past rows of tables that the parent does not define', async () => {
  const log = newFolder();
  const tables = { accounts, others: accounts };
  await using writer = await openStore({ tables, log, stateHash: true });
  for (const cents of [1, 2]) await writer.transact((tx) => tx.others.put({ id: 'a', owner: '', cents }));
  await using reader = await openStore({ tables: { accounts }, log, readOnly: true });
  expect((await reader.fork({ at: 1, stateHash: true })).stateHash()).toBe(writer.stateHash(1));
  expect((await reader.fork({ at: 1, tables })).now().others.get('a')?.cents).toBe(1);
});

it("builds a projection from its own batches, and not from the parent's later ones", async () => {
  const events = { Paid: t.strict({}) };
  const counting = (name: string) =>
    valueProjection({ name, version: 1, events, value: t.number, initial: 0, on: { Paid: (n) => n + 1 } });
  const definitions = { tables: { accounts }, events };
  await using store = await openStore({ ...definitions, log: newFolder(), keep: { batches: 1 }, retain: 'all' });
  for (let i = 0; i < 5; i++) await store.transact((tx) => tx.emit('Paid', {}));
  const projections = [counting('first'), counting('second')];
  using fork = await store.fork({ ...definitions, projections, at: 1 });
  expect(projections.map(({ read }) => fork.read(read as never))).toEqual([1, 1]);
});

it('saving a fork includes the history that its parent still retains', async () => {
  const store = createStore({ ...bank, keep: { batches: 1 } });
  for (const cents of [1, 2, 3]) store.transact(pay('ada', cents));
  const log = newFolder();
  await (await store.fork()).save(log);
  await using saved = await openStore({ ...bank, log });
  expect([saved.stateHash(), (await saved.asOf(2)).accounts.get('ada')?.cents]).toEqual([store.stateHash(), 3]);
});
