import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore as createCoreStore } from '../../../../src/entries/core.js';
import { createStore, openStore, readSnapshot, table, type DurableStore } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const FIVE_MINUTES = 300_000;

const tables = { items: table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' }) };
type Store = DurableStore<typeof tables>;

function world() {
  const time = { now: 1_000_000 };
  let n = 0;
  const write = (store: Store, id?: string) =>
    store.transact((tx) => tx.items.put({ id: 'a', n: n++ }), id === undefined ? {} : { id });
  return { time, write, options: { tables, idWindow: 3, stateHash: true, clock: () => time.now } };
}

type Options = ReturnType<typeof world>['options'];

interface Place {
  readonly store: Store;
  /** Returns the store that gets the next calls. */
  readonly next: (store: Store) => Promise<Store>;
}

const staying = (store: unknown): Place => ({ store: store as Store, next: (same) => Promise.resolve(same) });

async function folder(options: Options, savesSnapshot: boolean): Promise<Place> {
  const dir = testFolder();
  const retain = savesSnapshot ? { batches: 1 } : 'all';
  const open = () => openStore({ ...options, keep: { batches: 1 }, retain, log: fileLog({ dir, fsync: 'never' }) });
  async function next(store: Store): Promise<Store> {
    if (savesSnapshot) await store.saveSnapshot();
    await store.close();
    return open();
  }
  return { store: await open(), next };
}

const places: Record<string, (options: Options) => Place | Promise<Place>> = {
  'the core store': ({ idWindow, clock }) => staying(createCoreStore({ tables, idWindow, clock })),
  'a store that drops its batches': (options) => staying(createStore({ ...options, keep: { batches: 0 } })),
  'a store from a snapshot': (options) => ({
    ...staying(createStore(options)),
    async next(store) {
      const snapshot = await readSnapshot(await store.snapshot().toBytes());
      return staying(createStore({ ...options, snapshot })).store;
    },
  }),
  'a folder that replays its log': (options) => folder(options, false),
  'a folder with snapshots and retention': (options) => folder(options, true),
  async 'a shared log'(options) {
    const medium = new BlockMedium();
    const log = () => sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test', writers: 'many' });
    const open = async () => (await openStore({ ...options, retain: 'all', log: log() })) as unknown as Store;
    async function next(store: Store): Promise<Store> {
      const other = await open();
      await other.transact(() => undefined, { evenEmpty: true });
      await store.close();
      return other;
    }
    return { store: await open(), next };
  },
};

describe.each(Object.entries(places))('a transaction id in %s', (_, place) => {
  it('stays until callers have given idWindow newer ids, however old it is', async () => {
    const { time, write, options } = world();
    const { store: first, next } = await place(options);
    const { offset } = await write(first, 'payment');
    time.now += 2 * FIVE_MINUTES;
    for (const id of ['one', 'two', ...Array<undefined>(10)]) await write(first, id);
    const store = await next(first);
    expect(await write(store, 'payment')).toMatchObject({ offset, repeated: true });
    await write(store, 'three');
    expect(await write(store, 'payment')).not.toHaveProperty('repeated');
    await store.close();
  });

  it('stays for five minutes, however many newer ids there are', async () => {
    const { time, write, options } = world();
    const { store: first, next } = await place(options);
    const { offset } = await write(first, 'payment');
    time.now += FIVE_MINUTES;
    for (let i = 0; i < 10; i++) await write(first, `newer ${i}`);
    const store = await next(first);
    expect(await write(store, 'payment')).toMatchObject({ offset, repeated: true });
    time.now++;
    await write(store);
    expect(await write(store, 'payment')).not.toHaveProperty('repeated');
    await store.close();
  });
});

it.each([
  ['in memory', (options: Options) => createStore(options)],
  ['of a folder', (options: Options) => openStore({ ...options, log: fileLog({ dir: testFolder(), fsync: 'never' }) })],
])('a fork of a store %s remembers the ids that the store had at that offset', async (_, open) => {
  const { time, write, options } = world();
  await using store = (await open(options)) as unknown as Store;
  const hashes = [store.stateHash()];
  for (let i = 0; i < 24; i++) {
    time.now += i < 12 ? 50_000 : 200_000;
    await write(store, i % 3 === 2 ? undefined : `id ${i}`);
    hashes.push(store.stateHash());
  }
  for (const [at, hash] of hashes.entries()) {
    using fork = await store.fork({ at });
    expect([at, fork.stateHash()]).toEqual([at, hash]);
  }
});
