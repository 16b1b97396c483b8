import { expect, it, vi } from 'vitest';
import * as z from 'zod';

import { createStore, event } from '../../../../src/entries/index.js';
import { BatchDecoder } from '../../../../src/log/format/batch-coder.js';
import type { Store } from '../../../random/model/harness/store-types.js';
import { emit, openRelease, put, releaseFolder, rowsWith, text } from '../../../support/stores/releases.js';
import { readStream } from '../../../support/stores/selective-reads.js';
import { subscribe } from '../../../support/stores/subscribers.js';

const release = {
  tables: { a: rowsWith({ text }) },
  events: { Paid: event(z.object({}), { personal: [] }) },
  environment: 'test',
};
const fill = (count: number) => (store: Store) =>
  Promise.all(Array.from({ length: count }, async (_, i) => put('a', { id: `row ${i}`, text: `secret ${i}.` })(store)));

const WINDOWS = [{}, { keep: { batches: 2 }, retain: 'all' }];

it.each(WINDOWS)('streams of events do not migrate the rows of a folder, with %j', async (options) => {
  const folder = releaseFolder(true);
  // The first batch records the environment, and so is always decoded whole.
  const begin = (store: Store) => store.transact(() => undefined, { evenEmpty: true });
  await folder.run(release, begin, fill(19), emit('Paid', {}));
  const step = vi.fn((row: object) => row);
  await using store = await openRelease({ ...release, ...options, migrate: { a: { 2: step } } }, folder.log);
  step.mockImplementation(() => {
    throw new Error('cannot be migrated');
  });
  expect(await readStream(store, { events: ['Paid'] })).toMatchObject({ batches: [{ offset: 21 }] });
  await subscribe(store, { name: 'broker', from: 1, events: ['Paid'] }).gets('21: Paid');
  for (const needsRows of [{ tables: ['a'] }, { events: ['Paid'], erasures: 'replicate' }])
    expect(await readStream(store, { ...needsRows, from: 2 })).toEqual({ batches: [], code: 'SchemaIncompatible' });
});

it.each(WINDOWS)('a filtered stream returns no erased value that it has read ahead, with %j', async (options) => {
  const folder = releaseFolder(true);
  await folder.run(release, fill(40));
  await using store = await openRelease({ ...release, ...options }, folder.log);
  const items = store.follow({ from: 1, tables: ['a'], erasures: 'handled' });
  for (let i = 0; i < 12; i++) await items.next();
  await store.erase({ table: 'a', key: 'row 12' }, { fields: { text: 'erased' } });
  expect((await items.next()).value).toMatchObject({ offset: 13, changes: [{ after: { text: 'erased' } }] });
});

it('a stream of events skips the rows of batches that are encoded in memory', async () => {
  const store = createStore(release) as unknown as Store;
  await emit('Paid', {})(store);
  await fill(5200)(store);
  using readChange = vi.spyOn(BatchDecoder.prototype, 'readChange');
  const isEncoded = (): boolean => {
    void store.batch(2);
    return readChange.mock.calls.length > 0;
  };
  await expect.poll(isEncoded).toBe(true);
  readChange.mockClear();
  expect(await readStream(store, { events: ['Paid'] })).toMatchObject({ batches: [{ offset: 1 }] });
  expect(readChange).not.toHaveBeenCalled();
  await store.close();
});
