import { expect, it } from 'vitest';
import * as z from 'zod';

import { createStore, planRelease, readSnapshot, upgrade, type MemoirError } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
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

/** Opens a new folder with each release in turn, and returns what the last one reports. */
async function warningsOf(...releases: Release[]) {
  const { run } = releaseFolder();
  const errors: MemoirError[] = [];
  for (const release of releases) {
    errors.length = 0;
    await run({ ...release, onError: (error: MemoirError) => errors.push(error) }, ada);
  }
  return errors.map(({ reason, table, event: type, path }) => [reason, table ?? type, path].join(' ').trim());
}

const Paid = z.object({ sum: z.int() });
const withLevel = (level: number) => users({ level: z.int().optional() }, { fields: { level: { default: level } } });
const withTable = (name: string, fields: z.ZodRawShape) => ({ tables: { ...first.tables, [name]: rowsWith(fields) } });

it.each<[string, string, Release[]]>([
  ['a field', 'LikelyRename users tel', [first, forgetful]],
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
  ['a field that an upgrade reads', [first, { ...forgetful, drop: 'all', upgrades: [reading('u')] }]],
  [
    'a field that a step reads',
    [first, { ...forgetful, drop: 'all', migrate: { users: { 2: ({ id }: { id: string }) => ({ id }) } } }],
  ],
  [
    'a dropped name that is used again',
    [first, { ...users({}), drop: ['users.tel'] }, users({ tel: text, age: text })],
  ],
  ['an alias and a drop that match nothing', [users({}), { ...renamed, drop: ['notes'] }]],
])('does not warn of %s', async (_, releases) => {
  expect(await warningsOf(...releases)).toEqual([]);
});

it("refuses drop: 'all' for a likely rename, and changes nothing", async () => {
  const { run, log, bytes } = releaseFolder();
  await run(first, put('users', { id: 'ada', tel: '1' }));
  const before = bytes();
  const release = { ...forgetful, drop: 'all' } as const;
  await expect(run(release)).rejects.toMatchObject({ code: 'SchemaIncompatible', reason: 'LikelyRename', path: 'tel' });
  expect(bytes()).toBe(before);
  expect(await planRelease({ ...release, log })).toMatchObject({
    problems: [expect.stringContaining('names users.tel')],
    warnings: [],
  });
  expect(await run({ ...renamed, drop: 'all' }, rowsOf('users'))).toEqual([{ id: 'ada', phone: '1' }]);
});

it('checks a release on a shared log', async () => {
  const medium = new BlockMedium();
  const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'n' });
  await using older = await openRelease(first, log);
  await ada(older);
  const { last } = medium;
  await expect(openRelease({ ...forgetful, drop: 'all' }, log)).rejects.toMatchObject({ reason: 'LikelyRename' });
  expect(medium.last).toBe(last);
  const errors: unknown[] = [];
  await using _ = await openRelease({ ...forgetful, onError: (error: unknown) => errors.push(error) }, log);
  expect(errors).toMatchObject([{ reason: 'LikelyRename', isWarning: true }]);
});

it('checks a release that starts from a snapshot', async () => {
  const older = createStore(first);
  older.transact((tx) => tx.users.insert({ id: 'ada' }));
  const release = {
    ...forgetful,
    drop: 'all',
    snapshot: await readSnapshot(await older.snapshot().toBytes()),
  } as const;
  expect(() => createStore(release)).toThrow('names users.tel');
  await expect(releaseFolder().run(release)).rejects.toMatchObject({ reason: 'LikelyRename' });
});
