import { expect, it } from 'vitest';
import type * as z from 'zod';

import { currentSchema } from '../../../../src/codecs/evolution/current-schema.js';
import { SchemaMapping } from '../../../../src/codecs/evolution/schema-mapping.js';
import { tableDefinitions } from '../../../../src/core/store-settings.js';
import { planRelease } from '../../../../src/entries/index.js';
import { constraintChanges } from '../../../../src/releases/schema-changes/constraint-changes.js';
import { put, releaseFolder, rowsWith, text, type Release } from '../../../support/stores/releases.js';

const teams = rowsWith();
const users = (options?: object, fields: z.ZodRawShape = { mail: text }) => ({
  tables: { teams, users: rowsWith(fields, options) },
});
const unique = (more?: object, name = 'once') => ({
  indexes: { [name]: { on: ['mail'], unique: true, sparse: true, ...more } },
});
const reference = (more?: object) => ({ references: { team: { fields: ['mail'], to: () => teams, ...more } } });

/** What limits going back from the last release, after the others have opened a folder. The first one writes. */
async function limitsOf(first: Release, ...others: Release[]) {
  const { run, log } = releaseFolder();
  await run(first, put('users', { id: 'ada' }));
  for (const release of others.slice(0, -1)) await run(release);
  const { changes } = await planRelease({ tables: {}, ...others.at(-1), log });
  return changes.filter(({ goingBack }) => goingBack !== 'safe').map(({ description }) => description);
}

it.each<[string[], Release, Release]>([
  [['adds the unique index users.once'], users(), users(unique())],
  [['removes the unique index users.once'], users(unique()), users()],
  [
    ['adds the unique index users.once', 'removes the unique index users.once'],
    users(unique()),
    users(unique({ lower: true })),
  ],
  [['adds the reference users.team'], users(), users(reference())],
  [['removes the reference users.team'], users(reference()), users()],
  [['removes the reference users.team'], users(reference()), { tables: { teams } }],
])('says that a release %j', async (descriptions, older, newer) => {
  expect(await limitsOf(older, newer)).toEqual(descriptions);
});

it.each<[string, Release, Release]>([
  ['stays', users({ ...unique(), ...reference() }), users({ ...unique(), ...reference() })],
  ['is renamed', users(unique()), users(unique({}, 'byMail'))],
  [
    'has a renamed field',
    users(unique()),
    users({ ...unique({ on: ['email'] }), fields: { email: { aliases: ['mail'] } } }, { email: text }),
  ],
  ['goes with its field', users(unique()), users({}, {})],
  ['the older release checks in its writes', users(reference({ existing: 'report' })), users(reference())],
])('reports no restriction on rollback for a constraint that %s', async (_, older, newer) => {
  expect(await limitsOf(older, newer)).toEqual([]);
});

it('compares with the release that has opened the log last, even if it has not written', async () => {
  expect(await limitsOf(users(), users(unique()), users(unique()))).toEqual([]);
  expect(await limitsOf(users(), users(unique()), users(), users(unique()))).toHaveLength(1);
});

it('does not say safe if the constraints of the older release are unknown', () => {
  const schema = currentSchema({ definitions: tableDefinitions(users().tables) });
  expect(constraintChanges(SchemaMapping.of(schema, schema), [])).toMatchObject([{ goingBack: 'limited' }]);
});
