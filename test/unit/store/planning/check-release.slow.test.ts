import { expect, it } from 'vitest';
import * as z from 'zod';

import { createStore, planRelease, readSnapshot, upgrade, type MemoirError } from '../../../../src/entries/index.js';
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
const dropAll = (release: Release): Release => ({ ...release, drop: 'all' });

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
  ['a field that an upgrade reads', [first, { ...forgetful, drop: 'all', upgrades: [reading('u')] }]],
  ['a field that a step reads', [first, dropAll(moving)]],
  ['a field that an upgrade copies with its row', [first, dropAll(copying(true))]],
  ['a field that allows less', [users({ tel: text.nullable() }), forgetful]],
  ['a table that needs more', [withTable('notes', {}), withTable('memos', { title: z.string() })]],
  ['a later drop of what a step has read', [first, moving, dropAll(moving)]],
  ['a later drop of what an upgrade has read', [first, copying(true), dropAll(copying(true))]],
  ['the same without that upgrade', [first, copying(true), dropAll({ tables: copying(true).tables })]],
  ['a removal and an addition in two releases', [first, users({}), forgetful, dropAll(forgetful)]],
  ['a rename that was dropped by name', [first, { ...forgetful, drop: ['users.tel'] }, dropAll(forgetful)]],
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

it("refuses drop: 'all' for a likely rename of an earlier release", async () => {
  const { run, log } = releaseFolder();
  const onError = () => {};
  await run(first, put('users', { id: 'ada', tel: '1' }));
  await run({ ...forgetful, onError }, put('users', { id: 'bob' }));
  const later = users({ phone: text, age: z.int().optional() });
  await run(later);
  await expect(run(dropAll(later))).rejects.toMatchObject({ reason: 'LikelyRename', path: 'tel' });
  const { problems } = await planRelease({ ...later, drop: 'all', log });
  expect(problems).toEqual([expect.stringContaining('an earlier release removes the field users.tel')]);
  expect(await run(dropAll(renamed), rowsOf('users'))).toEqual([{ id: 'ada', phone: '1' }, { id: 'bob' }]);
});

it("plans with a warning if drop: 'all' destroys a field beside a new one of another type", async () => {
  const { run, log } = releaseFolder();
  await run(first, ada);
  const { warnings } = await planRelease({ ...users({ phone: z.int().optional() }), drop: 'all', log });
  expect(warnings).toEqual([expect.stringContaining('would destroy its data')]);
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
  await expect(openRelease(dropAll(forgetful), log)).rejects.toMatchObject({ reason: 'LikelyRename' });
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
