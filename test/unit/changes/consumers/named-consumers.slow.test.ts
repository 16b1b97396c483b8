import { cpSync } from 'node:fs';

import { createStore, openReplica, openStore, type Change } from 'memoir';
import { createStore as createCoreStore } from 'memoir/core';
import { fileLog } from 'memoir/log/file';
import { sharedLog } from 'memoir/log/shared';
import { expect, it } from 'vitest';

import { eventually } from '../../../support/async/eventually.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { readNamed } from '../../../support/stores/named-reader.js';
import { subscribe } from '../../../support/stores/subscribers.js';
import {
  compactFiles,
  insert,
  offsets,
  tables,
  taskFolder,
  type TaskStore,
} from '../../../support/stores/task-folder.js';

const { open, folder, closeLater } = taskFolder();
const oldestInMemory = (store: TaskStore) => store.head + 1 - store.stats().log.batches;
const read = async (store: TaskStore, count: number, options = {}) => {
  const items = readNamed(store, { name: 'export', ...options });
  try {
    return await items.take(count);
  } finally {
    items.stop();
  }
};

it('a named consumer continues after a restart where it stopped, even if retention is shorter', async () => {
  let store = await open();
  await insert(store, 1, 10);
  expect(await read(store, 3, { from: 8 })).toEqual([8, 9, 10]);
  await store.close();

  store = await open();
  await insert(store, 11, 60);
  await store.saveSnapshot();
  expect(store.consumers()).toMatchObject([{ name: 'export', offset: 9, lineage: store.lineage }]);
  await store.close();

  store = await open();
  expect(oldestInMemory(store)).toBeLessThanOrEqual(10);
  expect(await read(store, 51, { from: 1 })).toEqual(Array.from({ length: 51 }, (_, i) => i + 10));
  await store.removeConsumer('export');
  expect(store.consumers()).toEqual([]);
  await insert(store, 61, 62);
  expect(oldestInMemory(store)).toBe(58);
  await store.close();
});

it('a named consumer advances past batches that its filter skips', async () => {
  const store = await open();
  const items = readNamed(store, {
    name: 'export',
    from: 1,
    where: ({ after }: Change<typeof tables>) => after?.id === 1500,
  });
  const first = items.next();
  await insert(store, 1, 1500);
  expect((await first)!.offset).toBe(1500);
  expect(store.consumers()[0]!.offset).toBeGreaterThanOrEqual(1000);
  items.stop();
  await store.close();
});

it('a named consumer that exceeds its limit of bytes is released, and writes continue', async () => {
  const store = await open({ pinnedBytesMax: 5000 });
  await insert(store, 1, 10);
  await read(store, 1, { from: 6 });
  await insert(store, 11, 200);
  await insert(store, 201, 201);
  expect(oldestInMemory(store)).toBe(197);
  await compactFiles(store);
  await expect(read(store, 1)).rejects.toMatchObject({ code: 'OffsetCompacted' });
  await store.close();
});

it('a named consumer that exceeds its age limit is released, and writes continue', async () => {
  let now = 0;
  const store = await open({ clock: () => now });
  await insert(store, 1, 10);
  await read(store, 1, { from: 6, holdLimit: { ageMs: 1000 } });
  now = 900;
  await insert(store, 11, 20);
  expect(oldestInMemory(store)).toBe(6);
  now = 1100;
  await insert(store, 21, 21);
  await insert(store, 22, 22);
  expect(oldestInMemory(store)).toBe(18);
  await insert(store, 23, 100);
  await compactFiles(store);
  await expect(read(store, 1)).rejects.toMatchObject({ code: 'OffsetCompacted' });
  await store.close();
});

it('a consumer name must be unused, and needs a durable store', async () => {
  const store = await open();
  readNamed(store, { name: 'export', from: 1 });
  const invalid = expect.objectContaining({ code: 'OptionInvalid' }) as Error;
  await expect(readNamed(store, { name: 'export' }).next()).rejects.toThrow(invalid);
  await expect(store.removeConsumer('unknown')).rejects.toThrow(invalid);
  expect(() => readNamed(createStore({ tables }), { name: 'export' })).toThrow(invalid);
});

it.each(['name', 'holdLimit'])('`follow` has no option %s, on any kind of store', async (option) => {
  const shared = sharedLog(() => Promise.resolve(new BlockMedium().open()), { name: 'tasks', writers: 'many' });
  const memory = createStore({ tables });
  const stores = [
    memory,
    createCoreStore({ tables }),
    await open(),
    closeLater(await openStore({ tables, log: fileLog({ dir: folder() }), readOnly: true })),
    closeLater(await openStore({ tables, log: shared, retain: 'all' })),
    closeLater(openReplica({ tables })).store,
    closeLater(await memory.fork()),
  ];
  for (const store of stores)
    expect(() => store.follow({ hold: true, [option]: 'export' })).toThrow(
      expect.objectContaining({ code: 'OptionInvalid', message: expect.stringContaining(`has no option "${option}"`) }),
    );
});

it('a named consumer repeats no finished batch after the store was closed during its work', async () => {
  let store = await open();
  await insert(store, 1, 50);
  const items = readNamed(store, { name: 'export', from: 1 });
  expect(await items.take(48)).toEqual(offsets(1, 48));
  await store.close();
  await expect(items.next()).rejects.toMatchObject({ code: 'StoreClosed' });
  store = await open();
  expect(await read(store, 3)).toEqual([48, 49, 50]);
});

it('a named consumer never makes writes fail, even on a `sync` store and with a higher limit', async () => {
  const log = fileLog({ dir: folder(), fsync: 'never' });
  const keep = { batches: 5 };
  const store = closeLater(
    await openStore({ tables, log, sync: true, keep, retain: keep, environment: 'test', pinnedBytesMax: 2000 }),
  );
  readNamed(store, { name: 'export', holdLimit: { bytes: 1e9 } }).stop();
  for (const id of offsets(1, 100)) store.transact((tx) => tx.tasks.insert({ id, text: 'x'.repeat(100) }));
  expect(store.consumers()).toMatchObject([{ offset: 0, status: 'released' }]);
});

it('a released consumer holds history again once it catches up; opening does not load its backlog', async () => {
  let store = await open({ pinnedBytesMax: 5000 });
  await read(store, 0, { from: 0 });
  await insert(store, 1, 100);
  await store.close();
  store = await open({ pinnedBytesMax: 1e9 });
  expect([oldestInMemory(store), store.holders()]).toEqual([96, []]);

  const items = readNamed(store, { name: 'export', holdLimit: { bytes: 2500 } });
  await insert(store, 101, 200);
  expect(store.consumers()).toMatchObject([{ offset: 0, status: 'released' }]);
  expect(await items.take(200)).toEqual(offsets(1, 200));
  expect(store.consumers()).toMatchObject([{ offset: 199, status: 'held' }]);
});

it('a waiting consumer whose filter skips every batch stays at the head', async () => {
  const store = await open();
  const items = readNamed(store, { name: 'export', kinds: ['delete'] });
  void items.next();
  await insert(store, 1, 20);
  await eventually(() => expect(store.consumers()).toMatchObject([{ offset: 20, status: 'held' }]));
});

it('a named copy continues after a restore, and holds the new history', async () => {
  const store = await open();
  await insert(store, 1, 3);
  const snapshot = await store.snapshot().toBytes();
  await insert(store, 4, 5);
  const copy = subscribe(store, { name: 'export', initial: true, tables: ['tasks'] });
  await copy.gets('reset tasks', 'rows 1,2,3,4,5', 'loaded tasks');
  await store.restore(snapshot);
  await copy.gets('reset tasks', 'rows 1,2,3', 'loaded tasks');
  copy.isHolding = true;
  await insert(store, 4, 30);
  expect(store.consumers()).toMatchObject([{ lineage: store.lineage, offset: 3, status: 'held' }]);
  expect(oldestInMemory(store)).toBe(4);
  copy.resume();
});

it('a new name and later progress are saved while the store stays open', async () => {
  const store = await open();
  let copies = 0;
  const positionsAfterCrash = async () => {
    const dir = folder(`copy-${copies++}`);
    await (await fileLog({ dir }).open()).close();
    cpSync(`${folder()}/consumers`, `${dir}/consumers`);
    return (await open({}, { dir })).consumers();
  };
  const items = readNamed(store, { name: 'export' });
  await expect.poll(positionsAfterCrash).toMatchObject([{ name: 'export', offset: 0 }]);
  await insert(store, 1, 3);
  await items.take(3);
  await expect.poll(positionsAfterCrash, { interval: 300 }).toMatchObject([{ offset: 2 }]);
});

it('a closed store does not overwrite the consumer positions of the store opened after it', async () => {
  const first = await open();
  await read(first, 0);
  await first.close();
  const second = await open();
  await second.removeConsumer('export');
  await expect(first.removeConsumer('export')).rejects.toMatchObject({ code: 'StoreClosed' });
  await first.close();
  await second.close();
  expect((await open()).consumers()).toEqual([]);
});

it('options that are refused leave no consumer behind', async () => {
  const store = await open();
  await expect(readNamed(store, { name: 'export', from: 7 }).next()).rejects.toThrow(/does not exist yet/);
  expect(() => readNamed(store, { name: 'export', holdLimit: { bytes: -1 } })).toThrow(/holdLimit/);
  expect([store.consumers(), store.holders()]).toEqual([[], []]);
});
