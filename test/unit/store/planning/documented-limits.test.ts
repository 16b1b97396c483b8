// The limits that docs/operate/deploy.md and src/codecs/README.md#limits-of-conversion state, and their
// ways out.
import { expect, it } from 'vitest';

import { planRelease } from '../../../../src/entries/index.js';
import type { Row, Store } from '../../../random/model/harness/store-types.js';
import { put, releaseFolder, rowsOf, rowsWith, text } from '../../../support/stores/releases.js';

const tables = { users: rowsWith() };
const lowerCase = { tables, migrate: { users: { 2: ({ id }: Row) => ({ id: String(id).toLowerCase() }) } } };

it.each([
  ['migrates keys', 'users', 'Ada', lowerCase],
  ['merges tables', 'people', 'ada', { tables: { users: rowsWith({ note: text }, { aliases: ['people'] }) } }],
])('%s after a snapshot without the duplicate', async (_, name, id, release) => {
  const { run } = releaseFolder();
  const before = { tables: { users: rowsWith(), people: rowsWith({ note: text }) } };
  const duplicate = name === 'people' ? { id, note: 'x' } : { id };
  const remove = (store: Store) => store.transact((tx) => tx[name]!.delete(id));
  await run(before, put(name, duplicate), put('users', { id: 'ada' }), remove);
  await expect(run(release)).rejects.toMatchObject({ code: 'SchemaIncompatible' });
  await run(before, (store) => store.saveSnapshot());
  expect(await run(release, rowsOf('users'))).toEqual([{ id: 'ada' }]);
});

it('finds the rows that violate a constraint of the older release, given its definitions', async () => {
  const { run, log } = releaseFolder();
  const older = { users: rowsWith({ mail: text }, { indexes: { byMail: { on: ['mail'], unique: true } } }) };
  await run({ tables: older }, put('users', { id: '1', mail: 'a' }));
  await run({ tables: { users: rowsWith({ mail: text }) } }, put('users', { id: '2', mail: 'a' }));
  expect((await planRelease({ tables: older, log })).problems).toHaveLength(1);
});
