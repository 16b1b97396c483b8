import { readdirSync } from 'node:fs';

import { expect, it, vi } from 'vitest';
import * as z from 'zod';

import { effects, event, planRelease, projection, upgrade, valueProjection } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { sessionTables } from '../../../../src/entries/server.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import {
  emit,
  openRelease,
  put,
  releaseFolder,
  rowsWith,
  text,
  type Release,
} from '../../../support/stores/releases.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';

allowWarnings('EffectMissing');

const Paid = z.object({ sum: z.int() });
const fields = { tel: text, name: z.string(), state: z.enum(['a', 'b']), home: z.object({ zip: text }) };
const first = { tables: { users: rowsWith(fields), notes: rowsWith() }, events: { Paid } };
const user = { name: 'Ada', state: 'a', home: {} };

async function planOf(release: Release) {
  const { run, log, bytes, dir } = releaseFolder();
  await run(first, put('users', { id: 'u1', ...user }, { id: 'u2', ...user }), emit('Paid', { sum: 1 }));
  const before = [bytes(), readdirSync(dir)];
  const plan = await planRelease({ ...first, ...release, log });
  expect([bytes(), readdirSync(dir)]).toEqual(before);
  return plan;
}

const withUsers = (shape: z.ZodRawShape, options?: object) => ({
  tables: { ...first.tables, users: rowsWith(shape, options) },
});
const { tel: _, ...withoutTel } = fields;
const { name: __, ...withoutName } = fields;
const count = valueProjection({
  name: 'count',
  version: 1,
  sources: { users: first.tables.users },
  value: z.int(),
  initial: 0,
  on: { changes: { users: (n) => n + 1 } },
});

it('reports no changes for the same release, and counts the rows, batches and events it checked', async () => {
  const tried = { rows: 2, batches: 2, events: 1 };
  expect(await planOf({})).toEqual({
    problems: [],
    warnings: [],
    changes: [],
    goingBack: 'safe',
    overlapping: 'safe',
    tried,
  });
});

it.each<[string, string, Release]>([
  ['adds the table more', 'safe', { tables: { ...first.tables, more: rowsWith() } }],
  ['adds the field users.home.city', 'safe', withUsers({ ...fields, home: z.object({ zip: text, city: text }) })],
  [
    'renames the field users.tel to phone',
    'safe',
    withUsers({ ...withoutTel, phone: text }, { fields: { phone: { aliases: ['tel'] } } }),
  ],
  ['renames the event type Paid to Settled', 'safe', { events: { Settled: event(Paid, { aliases: ['Paid'] }) } }],
  ['removes the field users.tel', 'safe', withUsers(withoutTel)],
  ['removes the field users.name', 'limited', { ...withUsers(withoutName), retired: ['users.name'] }],
  ['makes the field users.name optional', 'limited', withUsers({ ...fields, name: text })],
  [
    'changes the field users.state from "a" | "b" to "a" | "b" | "c"',
    'limited',
    withUsers({ ...fields, state: z.enum(['a', 'b', 'c']) }),
  ],
  ['adds the event type Refunded', 'limited', { events: { Paid, Refunded: Paid } }],
  ['drops the field users.tel', 'unsafe', { ...withUsers(withoutTel), drop: ['users.tel'] }],
  ['drops the table notes', 'unsafe', { tables: { users: first.tables.users }, drop: ['notes'] }],
  [
    'merges notes and users into the table users',
    'unsafe',
    { tables: { users: rowsWith({}, { aliases: ['notes'] }) }, retired: ['users.name', 'users.state', 'users.home'] },
  ],
  ['migrates the table notes from version 1 to 2', 'unsafe', { migrate: { notes: { 2: (row: object) => row } } }],
  ['keeps streams as state', 'unsafe', { streamsAsState: true }],
  [
    'runs the upgrade u',
    'limited',
    { upgrades: [upgrade({ name: 'u', from: first.tables, to: first.tables, run() {} })] },
  ],
])('says that a release %s, which is %s', async (description, safety, release) => {
  const changes = [{ description }];
  expect(await planOf(release)).toMatchObject({
    problems: [],
    warnings: [],
    changes,
    goingBack: safety,
    overlapping: safety,
  });
});

it('warns of a rename to a name that was removed, unless that is dropped', async () => {
  const { run, log } = releaseFolder();
  await run({ tables: { users: rowsWith({ tel: text, tel2: text }) } }, put('users', { id: 'a', tel: 'old' }));
  await run({ tables: { users: rowsWith({ tel2: text }) }, retired: ['users.tel'] });
  const tables = { users: rowsWith({ tel: text }, { fields: { tel: { aliases: ['tel2'] } } }) };
  expect((await planRelease({ tables, log })).warnings).toEqual([expect.stringContaining('users.tel was removed')]);
  expect((await planRelease({ tables, log, drop: ['users.tel'] })).warnings).toEqual([]);
});

it('warns of rows that the release would delete as expired', async () => {
  const { run, log } = releaseFolder();
  await run({ tables: { orders: rowsWith() } }, put('orders', { id: 'a' }, { id: 'b' }));
  const orders = rowsWith({ until: z.number() }, { expires: 'until', fields: { until: { default: 0 } } });
  const { warnings } = await planRelease({ tables: { orders }, log });
  expect(warnings).toEqual([expect.stringContaining('2 rows of orders have expired')]);
});

it('does not warn of expired sessions', async () => {
  const { run, log } = releaseFolder();
  const tables = sessionTables();
  const expires = Date.now() + 3_600_000;
  await run({ tables }, put('memoir.sessions', { user: 'ada', client: 'c1', sequence: 0, confirmed: 0, expires }));
  expect(await planRelease({ tables, log, clock: () => expires + 1 })).toMatchObject({
    warnings: [],
    tried: { rows: 1 },
  });
});

it('reports a new projection as safe to roll back, but limited while both releases run', async () => {
  const changes = [{ description: 'builds the projection count' }];
  expect(await planOf({ projections: [count] })).toMatchObject({ changes, goingBack: 'safe', overlapping: 'limited' });
});

it('does not build a projection again whose earlier version had other fields', async () => {
  const { run, log } = releaseFolder();
  const withVersion = (version: number, shape: z.ZodRawShape, row: object) => {
    const fold = (tx: { sums: { put(row: never): unknown } }) => void tx.sums.put({ id: 'x', ...row } as never);
    const tables = { sums: rowsWith(shape) };
    const sums = projection({ name: 'sums', version, sources: {}, events: first.events, tables, on: { Paid: fold } });
    return { ...first, projections: [sums] };
  };
  const second = withVersion(2, { n: z.int() }, { n: 1 });
  for (const release of [withVersion(1, {}, {}), second, second, second]) await run(release, emit('Paid', { sum: 1 }));
  expect(await run(second, (store) => store.head)).toBe(5);
  expect(await planRelease({ ...second, log })).toMatchObject({ changes: [], overlapping: 'safe' });
});

const toUser = (more?: object) => ({
  references: { user: { fields: ['user'], to: () => first.tables.users, ...more } },
});
const withNotes = (shape: z.ZodRawShape, options: object, name = 'notes') => ({
  tables: { ...first.tables, [name]: rowsWith(shape, options) },
});
const uniqueOn = (...on: string[]) => ({ indexes: { once: { on, unique: true, sparse: true } } });

it.each<[string[], Release]>([
  [['adds the reference posts.user'], withNotes({ user: z.string() }, toUser(), 'posts')],
  [['adds the reference notes.user'], withNotes({ user: text }, toUser())],
  [[], withNotes({ user: text }, toUser({ existing: 'report' }))],
  [['adds the unique index users.once'], withUsers({ ...fields, team: text }, uniqueOn('team', 'name'))],
  [[], withUsers({ ...fields, team: text }, uniqueOn('team'))],
  [[], withNotes({ team: z.string() }, uniqueOn('team'), 'posts')],
])('names the constraints that the older release can violate: %j', async (descriptions, release) => {
  const { problems, changes } = await planOf(release);
  const limited = changes.filter(({ goingBack }) => goingBack === 'limited');
  expect([problems, limited.map(({ description }) => description)]).toEqual([[], descriptions]);
});

it('names an effect that a release lacks, even after a rollback', async () => {
  const { run, log } = releaseFolder();
  const second = {
    ...first,
    environment: 'test',
    effects: [effects({ name: 'books', events: first.events, on: { Paid() {} } })],
  };
  const changesOf = async (release: Release) => (await planRelease({ ...first, ...release, log })).changes;
  const lacks = (goingBack: string) => ({ description: 'lacks the effect books', goingBack });
  const patch = { ...withUsers({ ...fields, team: text }), drop: ['deliveries:books'] };
  for (const release of [first, second]) await run(release, emit('Paid', { sum: 1 }));
  expect(await changesOf(second)).toEqual([]);
  expect(await changesOf(first)).toMatchObject([lacks('safe')]);
  expect(await changesOf(patch)).toMatchObject([{}, lacks('limited')]);
  await run(first, emit('Paid', { sum: 1 }));
  expect(await changesOf(patch)).toMatchObject([{}, lacks('limited')]);
  await run({ ...first, ...patch }, emit('Paid', { sum: 1 }));
  expect(await changesOf(patch)).toEqual([]);
});

const withPhone = (shape: z.ZodRawShape, alias: string) =>
  withUsers({ ...shape, phone: text }, { fields: { phone: { aliases: [alias] } } });

it.each<[string, Release]>([
  ['users.tell in `drop` matches nothing', { ...withUsers(withoutTel), drop: ['users.tell'] }],
  ['the alias tell of users.phone matches nothing', withPhone(withoutTel, 'tell')],
  ['the alias Payed of Settled matches nothing', { events: { Settled: event(Paid, { aliases: ['Payed'] }) } }],
  ['the alias tel of users.phone is still defined', withPhone(fields, 'tel')],
])('warns that %s', async (warning, release) => {
  expect((await planOf(release)).warnings).toEqual([expect.stringContaining(warning)]);
});

const fail = () => {
  throw new Error('not this one');
};

it.each<[string, Release]>([
  ['users: row.level: is required but missing', withUsers({ ...fields, level: z.int() })],
  ['the migration step of users to version 2 threw', { migrate: { users: { 2: fail } } }],
  ['the migration step of Paid to version 2 threw', { events: { Paid: event(Paid, { migrate: { 2: fail } }) } }],
  ['in the unique index byName', withUsers(fields, { indexes: { byName: { on: ['name'], unique: true } } })],
  ['not this one', { upgrades: [upgrade({ name: 'u', from: first.tables, to: first.tables, run: fail })] }],
])('finds the problem "%s"', async (problem, release) => {
  const problems = [expect.stringContaining(problem)];
  expect(await planOf(release)).toMatchObject({ problems, goingBack: 'unsafe', overlapping: 'unsafe' });
});

it('finds a step that fails only on a row that no longer exists', async () => {
  const { run, log } = releaseFolder(true);
  await run(
    first,
    put('notes', { id: 'gone' }),
    (store) => store.transact((tx) => tx['notes']!.delete('gone')),
    emit('Paid', { sum: 1 }),
  );
  const { problems } = await planRelease({ ...first, migrate: { notes: { 2: fail } }, log });
  expect(problems).toEqual([expect.stringContaining('gone')]);
});

it('reads a shared log while its program runs, and neither appends nor runs effects', async () => {
  const medium = new BlockMedium();
  const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'n' });
  const mails = (handler: () => unknown) => [effects({ name: 'mails', events: first.events, on: { Paid: handler } })];
  await using store = await openRelease({ ...first, effects: mails(() => Promise.reject(new Error('down'))) }, log);
  await emit('Paid', { sum: 1 })(store);
  const [handler, last] = [vi.fn(), medium.last];
  const plan = await planRelease({
    ...first,
    ...withUsers(withoutTel),
    effects: mails(handler),
    log,
    environment: 'test',
    retain: 'all',
  });
  expect([plan.changes.length, plan.problems, medium.last, handler.mock.calls]).toEqual([1, [], last, []]);
});

const name = z.string();
const union = (a: z.ZodRawShape, b: z.ZodRawShape, options?: object) => {
  const v = z.union([z.object({ k: z.literal('a'), ...a }), z.object({ k: z.literal('b'), ...b })]);
  return { tables: { users: rowsWith({ v }, options) } };
};
const titled = { fields: { 'v.title': { aliases: ['name'] } } };

it.each<[string, string, Release]>([
  ['renamed in one branch', 'limited', union({ title: name }, { name }, titled)],
  ['removed from one branch', 'limited', { ...union({}, { name }), retired: ['users.v.name'] }],
  ['optional in one branch', 'limited', union({ name: text }, { name })],
  ['renamed in all branches', 'safe', union({ title: name }, { title: name }, titled)],
  ['joined by another', 'safe', union({ name, note: text }, { name })],
])('says that a required field of a union that is %s is %s', async (_what, goingBack, release) => {
  const { run, log } = releaseFolder();
  await run(union({ name }, { name }), put('users', { id: '1', v: { k: 'a', name: 'x' } }));
  expect(await planRelease({ tables: {}, ...release, log })).toMatchObject({ problems: [], goingBack });
});
