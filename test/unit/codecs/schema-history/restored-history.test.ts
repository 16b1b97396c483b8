import { expect, it } from 'vitest';

import { createStore } from '../../../../src/entries/index.js';
import type { Row, Store } from '../../../random/model/harness/store-types.js';
import { put, releaseFolder, rowsOf, rowsWith, text } from '../../../support/stores/releases.js';

const users = (name: string, alias?: string) => ({
  tables: {
    users: rowsWith({ [name]: text }, alias === undefined ? {} : { fields: { [name]: { aliases: [alias] } } }),
  },
});
const restore = (bytes: Uint8Array) => (store: Store) => store.restore(bytes);

/** A first release without options stores no record. */
async function snapshotWithoutRecord(release: ReturnType<typeof users>, row: Row) {
  const store = createStore(release) as unknown as Store;
  await put('users', row)(store);
  return store.snapshot().toBytes();
}

it.each<[string, ReturnType<typeof users>]>([
  ['this release', users('email')],
  ['a release in between', users('address')],
  ['a release that the log does not know', { tables: { users: rowsWith({ mail: text, note: text }) } }],
])('keeps the recorded renames when it restores a snapshot without a record of %s', async (_, release) => {
  const { run } = releaseFolder();
  await run(users('mail'), put('users', { id: '0' }));
  await run(users('address', 'mail'));
  await run(users('email', 'address'));
  await run(users('email'), restore(await snapshotWithoutRecord(release, { id: '2' })));
  await run(users('email'), restore(await snapshotWithoutRecord(users('mail'), { id: '1', mail: 'a@b' })));
  expect(await run(users('email'), rowsOf('users'))).toEqual([{ id: '1', email: 'a@b' }]);
});

it('keeps later renames when a release restores its own snapshot', async () => {
  const { run } = releaseFolder();
  const own = users('mail', 'post');
  const bytes = await run<Uint8Array>(own, put('users', { id: '1', mail: 'a@b' }), (one) => one.snapshot().toBytes());
  await run(users('email', 'mail'));
  await run(own, restore(bytes));
  expect(await run(users('email'), rowsOf('users'))).toEqual([{ id: '1', email: 'a@b' }]);
});
