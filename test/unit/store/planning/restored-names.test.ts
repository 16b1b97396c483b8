import { expect, it } from 'vitest';

import { createStore } from '../../../../src/entries/index.js';
import type { Store } from '../../../random/model/harness/store-types.js';
import { releaseFolder, rowsOf, rowsWith, text, type Release } from '../../../support/stores/releases.js';

const older = { tables: { users: rowsWith({ phone: text }) } };
const renamed = (options?: object) => ({ tables: { users: rowsWith({ mobile: text }, options) } });
const inMemory = (release: Release) => createStore(release as never) as unknown as Store;
const users = rowsOf('users');

async function snapshotWithPhone(store: Store) {
  await store.transact((tx) => tx['users']!.put({ id: 'ada', phone: '1' }));
  return store.snapshot().toBytes();
}

it('refuses to restore a snapshot with a name that the release does not account for', async () => {
  const bytes = await snapshotWithPhone(inMemory(older));
  const restore = (store: Store) => store.restore(bytes);
  const refusal = { reason: 'NameUnaccounted', path: 'phone' };
  await expect(restore(inMemory(renamed()))).rejects.toMatchObject(refusal);
  const { run } = releaseFolder();
  await expect(run(renamed(), restore)).rejects.toMatchObject(refusal);
  expect(await run({ ...renamed(), retired: ['users.phone'] }, restore, users)).toEqual([{ id: 'ada' }]);
  const aliased = renamed({ fields: { mobile: { aliases: ['phone'] } } });
  expect(await releaseFolder().run(aliased, restore, users)).toEqual([{ id: 'ada', mobile: '1' }]);
});

it('restores an older snapshot with a name that the log has dropped since', async () => {
  const { run } = releaseFolder();
  // oxlint-disable-next-line typescript/no-unnecessary-type-assertion -- tsc needs it
  const bytes = (await run(older, snapshotWithPhone)) as Uint8Array;
  await run({ ...renamed(), drop: ['users.phone'] });
  expect(await run(renamed(), (store) => store.restore(bytes), users)).toEqual([{ id: 'ada' }]);
});
