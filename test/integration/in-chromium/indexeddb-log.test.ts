import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { openStore, table, type Projection } from '../../../src/entries/index.js';
import { indexedDbLog } from '../../../src/entries/log-indexeddb.js';
import { IndexedDbBlockStore } from '../../../src/storage/indexeddb/indexeddb-block-store.js';
import type { LogContent } from '../../../src/storage/indexeddb/stored-blocks.js';
import { answerTo, IndexedDb } from '../../../src/platform/browser/indexed-db.js';
import { blockStoreContract, bytesOf } from '../../support/logs/block-store-contract.js';
import { sharedErasure } from '../../support/sharing/shared-erasure.js';
import { centsIn, holdBuild, orders, spent } from '../../support/stores/online-rebuilds.js';

const page = globalThis as unknown as {
  indexedDB: { deleteDatabase(name: string): Parameters<typeof answerTo>[0] };
};
const tables = { notes: table(t.strict({ id: t.string, text: t.string, edits: t.number }), { primaryKey: 'id' }) };

async function open(name: string) {
  const store = await openStore({ tables, log: indexedDbLog({ name }), onError: () => {} });
  onTestFinished(() => store.close().catch(() => {}));
  return store;
}

/** All stored bytes, with the rest of their buffers. */
async function contentOf(name: string): Promise<string> {
  const database = await IndexedDb.open<LogContent>(`memoir.log.${name}`, ['blocks', 'values']);
  const all = await database.transact('readonly', (stores) =>
    Promise.all(Object.values(stores).map((store) => answerTo(store.getAll()))),
  );
  database.close();
  return all
    .flat()
    .map(({ buffer }) => new TextDecoder('latin1').decode(buffer as ArrayBuffer))
    .join();
}

blockStoreContract('IndexedDB', () => Promise.resolve({ open: (log) => IndexedDbBlockStore.open(log) }));

describe('erasure', () => {
  sharedErasure(() => {
    const name = crypto.randomUUID();
    return { connect: () => IndexedDbBlockStore.open(name), content: () => contentOf(name) };
  });
});

it('lets every tab write, loses no update, and has the history after all have closed', async () => {
  const tabs = await Promise.all([open('tabs'), open('tabs'), open('tabs')]);
  await tabs[0].transact((tx) => tx.notes.insert({ id: 'n', text: '', edits: 0 }));
  await Promise.all(tabs.map((tab) => tab.waitFor(1)));
  await Promise.all(
    tabs.map(async (tab) => {
      for (let i = 0; i < 10; i++)
        await tab.transact((tx) => tx.notes.update('n', (note) => ({ ...note, edits: note.edits + 1 })));
    }),
  );
  await tabs[1].saveSnapshot();
  await Promise.all(tabs.map((tab) => tab.close()));
  const later = await open('tabs');
  expect([later.now().notes.get('n')?.edits, (await later.asOf(5)).notes.get('n')?.edits]).toEqual([30, 4]);
});

it('stores only the bytes of a view, not its whole buffer', async () => {
  const blocks = await IndexedDbBlockStore.open('views');
  await blocks.append(1, bytesOf('secret block').subarray(7));
  await blocks.put('name', bytesOf('secret value').subarray(7));
  await blocks.close();
  expect(await contentOf('views')).toBe('block,value');
});

it('writes nothing of a transaction whose work fails', async () => {
  const blocks = await IndexedDbBlockStore.open('atomic');
  const failing = blocks.transaction(async (tx) => {
    await tx.append(1, bytesOf('block'));
    await tx.list('');
    throw new Error('no');
  });
  await expect(failing).rejects.toMatchObject({ code: 'LogRefused' });
  expect(await blocks.range()).toEqual({ first: 1, last: 0 });
  await blocks.close();
});

it('lets another tab delete the database, and then refuses writes with that cause', async () => {
  const store = await open('deleted');
  await store.transact((tx) => tx.notes.insert({ id: 'n', text: '', edits: 0 }));
  await answerTo(page.indexedDB.deleteDatabase('memoir.log.deleted'));
  await expect(store.transact((tx) => tx.notes.delete('n'))).rejects.toThrow(/closed or deleted/);
});

it('refuses options that it does not know, and an empty name', () => {
  expect(() => indexedDbLog({ name: '' })).toThrow(expect.objectContaining({ code: 'OptionInvalid' }));
  expect(() => indexedDbLog({ name: 'a', dir: '.' } as never)).toThrow(/dir/);
});

it('accepts writes while it builds a projection online', async () => {
  const options = { tables: { orders }, log: indexedDbLog({ name: 'online' }) } as const;
  const before = await openStore(options);
  const rows = Array.from({ length: 60 }, (_, id) => ({ id, buyer: 'ada', cents: 1 }));
  await Promise.all(rows.map((row) => before.transact((tx) => tx.orders.insert(row))));
  await before.close();
  const { onFold, reached, release } = holdBuild();
  const projections = [spent(2, { onFold })] as Projection[] as [];
  const store = await openStore({ ...options, projections, rebuild: 'online' });
  onTestFinished(() => store.close());
  await reached;
  await store.transact((tx) => tx.orders.insert({ id: 60, buyer: 'ada', cents: 1 }));
  expect(store.read(centsIn)).toBe('ProjectionStale');
  release();
  await store.waitForRebuilds();
  expect(store.read(centsIn)).toBe(122);
});
