import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { event, MemoirError, openStore, table, type ReadableStore } from '../../../../src/entries/index.js';
import type { BlockStore } from '../../../../src/storage/blocks/block-store.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { platform } from '../../../../src/platform/platform.js';
import { StoreStates } from '../../../../src/web/server/resources/store-states.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { ADA, sharedErasure } from '../../../support/sharing/shared-erasure.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const contentOf = ({ blocks, values }: BlockMedium): string =>
  [...blocks.values(), ...values.values()].map((bytes) => new TextDecoder('latin1').decode(bytes)).join();

sharedErasure(() => {
  const medium = new BlockMedium();
  return {
    connect: () => Promise.resolve(medium.openErasable()),
    content: () => Promise.resolve(contentOf(medium)),
  };
});

const tables = { people: table(t.strict({ id: t.string, email: t.string }), { primaryKey: 'id' }) };
const ROW = { table: 'people', key: 'ada-id' } as const;

/** A store with one row. `commit` runs the transactions of the database that append a block. */
async function open(commit: (run: () => Promise<unknown>) => Promise<unknown>, timeoutMs = 30_000) {
  const medium = new BlockMedium();
  const blocks = medium.openErasable();
  const { transaction } = blocks;
  blocks.transaction = ((work) => {
    const isStaged = [...medium.values.keys()].some((name) => name.endsWith('/2'));
    return isStaged ? commit(() => transaction!(work)) : transaction!(work);
  }) as Required<BlockStore>['transaction'];
  const log = sharedLog(() => Promise.resolve(blocks), { name: 'test', timeoutMs });
  const store = await openStore({ tables, log, retain: 'all' });
  await store.transact((tx) => tx.people.insert({ id: 'ada-id', email: 'ada@example.org' }));
  return { medium, store };
}

it('finds out that an erasure was committed when the answer is lost', async () => {
  const { medium, store } = await open(async (run) => {
    await run();
    throw new MemoirError('OutcomeUnknown', 'no answer');
  });
  expect((await eraseAsAdvised(store, ROW)).offset).toBe(2);
  expect([ADA.test(contentOf(medium)), store.head]).toEqual([false, 2]);
  await store.close();
});

it('leaves the log as it was if the database refuses the erasure, and goes on', async () => {
  let calls = 0;
  const { medium, store } = await open((run) =>
    calls++ > 0 ? run() : Promise.reject(new MemoirError('LogRefused', 'full')),
  );
  const before = contentOf(medium);
  await expect(eraseAsAdvised(store, ROW)).rejects.toMatchObject({ code: 'LogRefused' });
  expect([contentOf(medium), store.now().people.size]).toEqual([before, 1]);
  expect((await eraseAsAdvised(store, ROW)).offset).toBe(2);
  await store.close();
});

it('erases from memory, too, if the answer comes after the caller has stopped waiting', async () => {
  const { medium, store } = await open(async (run) => {
    const found = await run();
    await platform.wait(100);
    return found;
  }, 20);
  await expect(eraseAsAdvised(store, ROW)).rejects.toMatchObject({ code: 'OutcomeUnknown' });
  await store.sync();
  await store.saveSnapshot();
  expect([ADA.test(contentOf(medium)), store.now().people.size, store.head]).toEqual([false, 0, 2]);
  expect(await store.batch(1)).toMatchObject({ changes: [], events: [] });
  await store.close();
});

const erasableLog = (medium: BlockMedium) => sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test' });

it('goes on in a process whose memory drops batches while it reads the erased log again', async () => {
  const medium = new BlockMedium();
  let time = Date.now();
  await using writer = await openStore({ tables, log: erasableLog(medium), retain: 'all', clock: () => ++time });
  const errors: unknown[] = [];
  function connect(): Promise<BlockStore> {
    const blocks = medium.openErasable();
    const list = blocks.list.bind(blocks);
    blocks.list = async (...args) => {
      if (new Error('trace').stack!.includes('readHistory')) {
        pin.release();
        await expect.poll(() => reader.stats().log.batches).toBe(2);
      }
      return list(...args);
    };
    return Promise.resolve(blocks);
  }
  const log = sharedLog(connect, { name: 'test' });
  const onError = (error: unknown) => errors.push(error);
  await using reader: ReadableStore<typeof tables> & AsyncDisposable = await openStore({
    tables,
    log,
    readOnly: true,
    keep: { batches: 2 },
    onError,
  });
  const pin = StoreStates.of(reader as never).pin(0);
  for (const id of ['ada-id', ...'bcdefgh']) await writer.transact((tx) => tx.people.insert({ id, email: id }));
  await reader.waitFor(8);
  await eraseAsAdvised(writer, ROW);
  await reader.waitFor(9);
  expect([errors, reader.now().people.size]).toEqual([[], 7]);
});

it('erases a row whose old texts together are larger than a block', async () => {
  const medium = new BlockMedium();
  await using store = await openStore({ tables, log: erasableLog(medium), retain: 'all' });
  for (let version = 0; version < 6; version++)
    await store.transact((tx) => tx.people.put({ id: 'ada-id', email: `ada@example${version} `.repeat(5000) }));
  expect((await eraseAsAdvised(store, ROW)).offset).toBe(7);
  expect(ADA.test(contentOf(medium))).toBe(false);
});

it('says what to do if an erasure changes more than fits into a block', async () => {
  const medium = new BlockMedium();
  const personal = { table: 'people', key: () => 'ada-id', fields: { to: 'erased' } } as const;
  const events = { Wrote: event(t.strict({ to: t.string, text: t.string }), { personal }) };
  await using store = await openStore({
    tables,
    events,
    streamsAsState: true,
    log: erasableLog(medium),
    retain: 'all',
  });
  await store.transact((tx) => tx.people.insert({ id: 'ada-id', email: 'ada@example.org' }));
  const mail = { to: 'ada@example.org', text: '.'.repeat(200_000) };
  for (let i = 0; i < 3; i++) await store.transact((tx) => tx.emit('Wrote', mail, { stream: 'mail' }));
  const message = expect.stringContaining('truncate the streams');
  await expect(eraseAsAdvised(store, ROW)).rejects.toMatchObject({ code: 'BatchTooLarge', message });
  await store.transact((tx) => tx.stream('mail').truncate(3));
  await eraseAsAdvised(store, ROW);
  expect(contentOf(medium).includes('ada@example')).toBe(false);
});
