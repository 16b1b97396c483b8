import { firstValueFrom, map, take as takeFirst, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';

import { nodeHost } from '../../../../src/storage/file/host/node-host.js';
import { eventually } from '../../../support/async/eventually.js';
import { compactFiles, insert, offsets, take, taskFolder } from '../../../support/stores/task-folder.js';

const { open } = taskFolder();
const filled = async (...options: Parameters<typeof open>) => {
  const store = await open(...options);
  await insert(store, 1, 60);
  expect(store.stats().log.batches).toBe(5);
  return store;
};

describe('streams that begin before the batches in memory', () => {
  it('`follow` reads the files, goes live, and returns to the files when it falls behind', async () => {
    const store = await filled();
    const items = store.follow({ from: 1 });
    expect(await take(items, 60)).toEqual(offsets(1, 60));
    await insert(store, 61, 120);
    expect(await take(items, 30)).toEqual(offsets(61, 90));
    await insert(store, 121, 150);
    expect(await take(items, 60)).toEqual(offsets(91, 150));
  });

  it('`changes` emits every batch once and in order while others are written', async () => {
    const store = await filled();
    const seen = firstValueFrom(
      store.changes({ from: 1 }).pipe(
        map(({ offset }) => offset),
        takeFirst(120),
        toArray(),
      ),
    );
    await insert(store, 61, 120);
    expect(await seen).toEqual(offsets(1, 120));
  });

  it('`consume` applies its policy only once it has caught up', async () => {
    const store = await filled();
    const seen: number[] = [];
    const handle = async ({ offset }: { offset: number }) => {
      if (offset === 2) await insert(store, 61, 90);
      seen.push(offset);
    };
    store.consume(handle, { from: 1, policy: { buffer: 1 } });
    await expect.poll(() => seen).toEqual(offsets(1, 90));
  });

  it('apply filters, and report `caughtUp` only at the head', async () => {
    const store = await filled();
    const items = store.follow({ from: 1, where: ({ key }) => key === 30, markers: true, progressEvery: 25 });
    expect(await take(items, 3)).toEqual([25, 30, 55]);
    expect((await items.next()).value).toEqual({ marker: 'caughtUp', offset: 60 });
  });

  it('read no file before it is needed', async () => {
    let bytes = 0;
    const store = await filled({}, { onRead: (count) => (bytes += count) });
    const items = store.follow({ from: 1 });
    bytes = 0;
    await take(items, 2);
    const forTwo = bytes;
    await take(items, 50);
    expect(forTwo * 2).toBeLessThan(bytes);
  });

  it('return no erased value from a file that they had begun to read', async () => {
    const store = await open();
    await store.transact((tx) => tx.tasks.insert({ id: 0, text: 'public' }));
    await store.transact((tx) => tx.tasks.insert({ id: 1, text: 'a secret text' }));
    await insert(store, 2, 20);
    const items = store.follow({ from: 1 });
    await items.next();
    await store.erase({ table: 'tasks', key: 1 });
    const { value } = await items.next();
    expect(value.offset).toBe(2);
    expect(JSON.stringify(value)).not.toContain('secret');
  });

  it('get the `reset` marker of a restore that removes the files under them', async () => {
    const store = await filled();
    const snapshot = await store.snapshot().toBytes();
    await insert(store, 61, 400);
    const items = store.follow({ from: 1, markers: true });
    const state = { isRestored: false };
    const restored = store.restore(snapshot).then(() => (state.isRestored = true));
    let item = (await items.next()).value;
    while (item.marker !== 'reset') {
      if (!state.isRestored) await new Promise((resolve) => setTimeout(resolve, 1));
      item = (await items.next()).value;
    }
    expect(item.offset).toBe(60);
    await restored;
  });

  it('end with `OffsetCompacted` if the files are removed, which `hold` prevents', async () => {
    const store = await filled();
    const [holding, other] = [store.follow({ from: 1, hold: true }), store.follow({ from: 1 })];
    await compactFiles(store);
    expect(await take(holding, 61)).toEqual(offsets(1, 61));
    await compactFiles(store);
    await expect(other.next()).rejects.toMatchObject({ code: 'OffsetCompacted', requested: 1, floor: 51 });
    expect(() => store.follow({ from: 1 })).toThrow('the oldest readable batch is 51');
  });

  it('end with `StoreClosed` and the offset to resume at', async () => {
    const store = await filled();
    const items = store.follow({ from: 1 });
    await take(items, 3);
    await store.close();
    await expect(items.next()).rejects.toMatchObject({ code: 'StoreClosed', offset: 4 });
  });

  it('keep no file open while they wait', async () => {
    const { disk } = nodeHost();
    const files = new Set<object>();
    const openFile: typeof disk.open = async (...given) => {
      const file = await disk.open(...given);
      const close = file.close.bind(file);
      files.add(file);
      return Object.assign(file, { close: () => (files.delete(file), close()) });
    };
    const store = await filled({}, { host: { disk: { ...disk, open: openFile } } });
    const before = files.size;
    const [ended, abandoned] = [store.follow({ from: 1 }), store.follow({ from: 1 })];
    await Promise.all([ended.next(), abandoned.next()]);
    expect(files.size).toBe(before);
    await ended.return!();
    await firstValueFrom(store.changes({ from: 1 }));
    await new Promise((resolve) => {
      const consumer: { close(): void } = store.consume(() => resolve(consumer.close()), { from: 1, policy: 'latest' });
    });
    await eventually(() => expect(files.size).toBe(before));
    await store.close();
    await eventually(() => expect(files.size).toBe(0));
  });
});

it('a consumer loses no buffered batch when a snapshot of the current state is restored', async () => {
  const store = await open();
  const seen: number[] = [];
  const handle = async ({ offset }: { offset: number }) => {
    if (offset === 1) {
      await insert(store, 2, 3);
      await store.restore(await store.snapshot().toBytes());
    }
    seen.push(offset);
  };
  store.consume(handle, { policy: { buffer: 5 } });
  await insert(store, 1, 1);
  await expect.poll(() => seen).toEqual([1, 2, 3]);
});

it('`waitFor` resolves for the batch that is being delivered', async () => {
  const store = await open();
  const waited = new Promise((resolve) => store.changes().subscribe(({ offset }) => resolve(store.waitFor(offset))));
  await insert(store, 1, 1);
  await expect(waited).resolves.toBeUndefined();
});
