import { expect, it } from 'vitest';
import * as z from 'zod';

import { createStore, readSnapshot, upgrade, type MemoirError } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import type { Row } from '../../../model/harness/store-types.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import {
  openRelease,
  put,
  releaseFolder,
  rowsOf,
  rowsWith,
  text,
  type Release,
} from '../../../support/stores/releases.js';

const users = (fields: z.ZodRawShape, options?: object) => ({ tables: { users: rowsWith(fields, options) } });
const first = users({ tel: text });
const forgetful = users({ phone: text });
const renamed = users({ phone: text }, { fields: { phone: { aliases: ['tel'] } } });
const ada = put('users', { id: 'ada' });
const reading = (name: string) =>
  upgrade({ name, from: first.tables, to: { users: forgetful.tables.users }, run() {} });
const withStep = (step: (row: Row) => unknown) => ({ ...forgetful, migrate: { users: { 2: step } } });
const copying = (readsTel: boolean) => {
  const to = { ...forgetful.tables, calls: rowsWith({ tel: text }) };
  const options = { name: 'calls', from: first.tables, to };
  const whole = upgrade({
    ...options,
    run(old, tx) {
      for (const row of old.users.scan()) tx.calls.put(row);
    },
  });
  const idsOnly = upgrade({
    ...options,
    run(old, tx) {
      for (const { id } of old.users.scan()) tx.calls.put({ id });
    },
  });
  return { tables: to, upgrades: [readsTel ? whole : idsOnly] };
};
const moving = withStep(({ id, tel }) => ({ id, phone: tel }));

/** Opens a new folder with each release in turn, and returns what the last one reports. */
async function warningsOf(...releases: Release[]) {
  const { run } = releaseFolder();
  const errors: MemoirError[] = [];
  for (const [i, release] of releases.entries()) {
    errors.length = 0;
    await run({ ...release, onError: (error: MemoirError) => errors.push(error) }, put('users', { id: `u${i}` }));
  }
  return errors.map(({ reason, table, event: type, path }) => [reason, table ?? type, path].join(' ').trim());
}

const Paid = z.object({ sum: z.int() });
const withLevel = (level: number) => users({ level: z.int().optional() }, { fields: { level: { default: level } } });
const withTable = (name: string, fields: z.ZodRawShape) => ({ tables: { ...first.tables, [name]: rowsWith(fields) } });

it("refuses a release in which a field's new type does not allow its original default", async () => {
  const { run } = releaseFolder();
  await run(users({}), ada);
  await run(withLevel(1), rowsOf('users'));
  const asText = users({ level: z.string() }, { fields: { level: { default: 'low' } } });
  await expect(run(asText, rowsOf('users'))).rejects.toThrow('its first default');
});

it.each<[string, string, Release[]]>([
  ['a field', 'LikelyRename users tel', [first, forgetful]],
  ['a moved field', 'LikelyRename users tel', [first, users({ contact: z.object({ tel: text }).optional() })]],
  ['a table', 'LikelyRename notes', [withTable('notes', { text }), withTable('memos', { text })]],
  [
    'an event type',
    'LikelyRename Paid',
    [
      { ...first, events: { Paid } },
      { ...first, events: { Settled: Paid } },
    ],
  ],
  [
    'a misspelled alias',
    'LikelyRename users tel',
    [first, users({ phone: text }, { fields: { phone: { aliases: ['tell'] } } })],
  ],
  [
    'a field that an upgrade has read before',
    'LikelyRename users tel',
    [
      { ...first, upgrades: [upgrade({ name: 'u', from: first.tables, to: first.tables, run() {} })] },
      { ...forgetful, upgrades: [reading('u')] },
    ],
  ],
  ['a field that a step does not read', 'LikelyRename users tel', [first, withStep(({ id }) => ({ id }))]],
  ['a field that a step only passes on', 'LikelyRename users tel', [first, withStep((row) => ({ ...row }))]],
  ['a field that an upgrade does not read', 'LikelyRename users tel', [first, copying(false)]],
  ['a field that also allows null', 'LikelyRename users tel', [first, users({ phone: text.nullable() })]],
  [
    'a list that also allows more',
    'LikelyRename users tags',
    [users({ tags: z.array(z.enum(['a'])).optional() }), users({ labels: z.array(z.string()).optional() })],
  ],
  [
    'a table that also gains an optional field',
    'LikelyRename notes',
    [withTable('notes', { text }), withTable('memos', { text, title: text })],
  ],
  ['a field that comes back', 'NameSuspicious users tel', [first, users({}), users({ tel: text, age: text })]],
  ['a changed default', 'NameSuspicious users level', [withLevel(1), withLevel(2)]],
])('warns at opening of %s', async (_, warning, releases) => {
  expect(await warningsOf(...releases)).toEqual([warning]);
});

it.each<[string, Release[]]>([
  ['a rename with an alias', [first, renamed]],
  ['a second start', [first, forgetful, forgetful]],
  ['going back', [first, forgetful, first]],
  ['a field of another type', [first, users({ age: z.int().optional() })]],
  ['a table with other fields', [withTable('notes', { text }), withTable('memos', { title: text })]],
  ['a field that is dropped by name', [first, { ...forgetful, drop: ['users.tel'] }]],
  ['a field that an upgrade reads', [first, { ...forgetful, upgrades: [reading('u')] }]],
  ['a field that a step reads', [first, moving]],
  ['a field that an upgrade copies with its row', [first, copying(true)]],
  ['a field that allows less', [users({ tel: text.nullable() }), forgetful]],
  ['a table that needs more', [withTable('notes', {}), withTable('memos', { title: z.string() })]],
  ['a removal and an addition in two releases', [first, users({}), forgetful]],
  [
    'a dropped name that is used again',
    [first, { ...users({}), drop: ['users.tel'] }, users({ tel: text, age: text })],
  ],
  ['an alias and a drop that match nothing', [users({}), { ...renamed, drop: ['notes'] }]],
])('does not warn of %s', async (_, releases) => {
  expect(await warningsOf(...releases)).toEqual([]);
});

it('checks a release on a shared log', async () => {
  const medium = new BlockMedium();
  const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'n' });
  await using older = await openRelease(first, log);
  await ada(older);
  const errors: unknown[] = [];
  await using _ = await openRelease({ ...forgetful, onError: (error: unknown) => errors.push(error) }, log);
  expect(errors).toMatchObject([{ reason: 'LikelyRename', isWarning: true }]);
});

it('checks a release that starts from a snapshot', async () => {
  const older = createStore(first);
  older.transact((tx) => tx.users.insert({ id: 'ada' }));
  const errors: unknown[] = [];
  const onError = (error: unknown) => errors.push(error);
  const release = { ...forgetful, onError, snapshot: await readSnapshot(await older.snapshot().toBytes()) };
  createStore(release);
  await releaseFolder().run(release);
  expect(errors).toMatchObject([{ reason: 'LikelyRename' }, { reason: 'LikelyRename' }]);
});
