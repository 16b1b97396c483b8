import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import {
  createStore,
  event,
  planRelease,
  projection,
  readSnapshot,
  upgrade,
  type MemoirError,
} from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { FOR_TOOL } from '../../../../src/store/full-settings.js';
import type { Row, Store, Tx } from '../../../random/model/harness/store-types.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import {
  emit,
  openRelease,
  put,
  releaseFolder,
  rowsOf,
  rowsWith,
  text,
  type Release,
  type Work,
} from '../../../support/stores/releases.js';

const users = (fields: z.ZodRawShape, options?: object) => ({ tables: { users: rowsWith(fields, options) } });
const first = users({ tel: text });
const forgetful = users({ phone: text });
const renamed = users({ phone: text }, { fields: { phone: { aliases: ['tel'] } } });
const ada = put('users', { id: 'ada', tel: '1' });
const reading = (name: string) =>
  upgrade({ name, from: first.tables, to: { users: forgetful.tables.users }, run() {} });
const withStep = (step: (row: Row) => unknown) => ({ ...forgetful, migrate: { users: { 2: step } } });
const moving = withStep(({ id, tel }) => ({ id, phone: tel }));

const Paid = z.object({ sum: z.int() });
const withLevel = (level: number) => users({ level: z.int().optional() }, { fields: { level: { default: level } } });
const withTable = (name: string, options?: object) => ({ tables: { ...first.tables, [name]: rowsWith({}, options) } });
const withEvents = (events: object) => ({ ...first, events });
const cars = (item: z.ZodRawShape) => users({ cars: z.array(z.object({ id: z.string(), ...item })) });
const unaccounted = (part: string) => ({ reason: 'NameUnaccounted', message: expect.stringContaining(part) });
const note = put('notes', { id: 'n' });

it("refuses a release in which a field's new type does not allow its original default", async () => {
  const { run } = releaseFolder();
  await run(users({}), put('users', { id: 'ada' }));
  await run(withLevel(1), rowsOf('users'));
  const asText = users({ level: z.string() }, { fields: { level: { default: 'low' } } });
  await expect(run(asText, rowsOf('users'))).rejects.toThrow('its first default');
});

describe.each<[string, Release, Work, Release]>([
  ['users.tel', first, ada, forgetful],
  ['users.tel', first, ada, users({ phone: text }, { fields: { phone: { aliases: ['tell'] } } })],
  ['users.cars.plate', cars({ plate: text }), put('users', { id: 'a', cars: [{ id: 'c', plate: 'p' }] }), cars({})],
  ['notes', withTable('notes'), note, withTable('memos')],
  ['Paid', withEvents({ Paid }), emit('Paid', { sum: 1 }), withEvents({ Settled: Paid })],
  [
    'Paid.memo',
    withEvents({ Paid: Paid.extend({ memo: text }) }),
    emit('Paid', { sum: 1, memo: 'm' }),
    withEvents({ Paid }),
  ],
])('a release without %s', (name, older, write, newer) => {
  it.each([false, true])('is refused until it retires or drops it (snapshot: %s)', async (savesSnapshots) => {
    const { run, log, bytes } = releaseFolder(savesSnapshots);
    await run(older, write);
    const before = bytes();
    const refusal = unaccounted(`pass retired: ["${name}"]. To delete them, pass drop: ["${name}"]`);
    await expect(run(newer)).rejects.toMatchObject(refusal);
    expect((await planRelease({ ...newer, log })).problems).toEqual([refusal.message]);
    expect(bytes()).toBe(before);
    await run({ ...newer, retired: [name] });
    await expect(run(newer)).rejects.toMatchObject(refusal);
    await run(older);
    await run({ ...newer, drop: [name] });
    await run(newer);
  });

  it('is refused if it retires a name that is still in `drop`', async () => {
    const { run, bytes } = releaseFolder();
    await run(older, write);
    const before = bytes();
    await expect(run({ ...newer, retired: [name], drop: [name] })).rejects.toMatchObject({
      code: 'DefinitionInvalid',
      path: 'retired',
      message: expect.stringContaining(`${name} is also in \`drop\``),
    });
    expect(bytes()).toBe(before);
  });

  it('opens if nothing is stored under that name', async () => {
    const { run } = releaseFolder();
    const other = (release: Release) => ({ ...release, tables: { ...(release['tables'] as object), o: rowsWith() } });
    await run(other(older), put('o', { id: 'a' }));
    expect(await run(other(newer), rowsOf('o'))).toHaveLength(1);
  });
});

it('lists all names in one error, and keeps the given ones in the options to paste', async () => {
  const { run } = releaseFolder();
  await run({ ...withTable('notes'), events: { Paid } }, ada, note, emit('Paid', { sum: 1 }));
  await expect(run({ ...forgetful, retired: ['notes'] })).rejects.toMatchObject({
    ...unaccounted('retired: ["notes","users.tel","Paid"]'),
    reasons: [expect.stringContaining('the field users.tel'), expect.stringContaining('the event type Paid')],
  });
});

it.each<[string, Release]>([
  ['an alias', renamed],
  ['a step', moving],
  ['an upgrade', { ...forgetful, upgrades: [reading('u')] }],
])('accepts a field that %s takes, also in the release after it', async (_, release) => {
  const { run } = releaseFolder();
  await run(first, ada);
  await run(release);
  const tables = { ...(release['tables'] as object), notes: rowsWith() };
  expect(await run({ ...release, tables }, rowsOf('users'))).toHaveLength(1);
});

describe.each([false, true])('a new step (snapshot: %s)', (savesSnapshots) => {
  const bob = put('users', { id: 'bob', tel: '2' });

  it('does not account for a field that it never reads', async () => {
    const { run, log } = releaseFolder(savesSnapshots);
    await run(first, ada);
    const blind = withStep(({ id, phone }) => ({ id, phone }));
    await expect(run(blind)).rejects.toMatchObject(unaccounted('drop: ["users.tel"]'));
    const migrate = { users: { 2: () => ({ id: 'ada' }) } };
    expect((await planRelease({ ...forgetful, migrate, log })).problems).toEqual([
      expect.stringContaining('users.tel'),
    ]);
    await expect(run({ ...blind, retired: ['users.tel'] })).rejects.toMatchObject(unaccounted('before the one'));
    await expect(run(withStep((row) => row))).rejects.toThrow(/`aliases`.*`retired`.*`drop`/);
    await run({ ...blind, drop: ['users.tel'] });
  });

  it.each<[string, Record<number, (row: Row) => unknown>]>([
    ['for one row', { 2: (row) => (row['id'] === 'bob' ? { id: 'bob', phone: row['tel'] } : { id: row['id'] }) }],
    ['from a copy', { 2: (row) => ({ id: row['id'], phone: structuredClone(row)['tel'] }) }],
    ['after another step', { 2: (row) => ({ ...row }), 3: ({ tel, ...rest }) => ({ ...rest, phone: tel }) }],
  ])('accounts for a field that it reads %s', async (_, steps) => {
    const { run } = releaseFolder(savesSnapshots);
    await run(first, ada, bob);
    expect(await run({ ...forgetful, migrate: { users: steps } }, rowsOf('users'))).toHaveLength(2);
  });

  it('must read a field in a list', async () => {
    const { run } = releaseFolder(savesSnapshots);
    await run(cars({ plate: text }), put('users', { id: 'a', cars: [{ id: 'c', plate: 'p' }] }));
    const mapping = (car: (old: Row) => Row) => ({
      ...cars({}),
      migrate: { users: { 2: (row: Row) => ({ ...row, cars: (row['cars'] as Row[]).map(car) }) } },
    });
    await expect(run(mapping(({ id }) => ({ id })))).rejects.toMatchObject(unaccounted('users.cars.plate'));
    await run(mapping(({ id, plate }) => ({ id: plate ?? id })));
  });

  it('must read the fields of events, and give valid ones', async () => {
    const { run, bytes } = releaseFolder(savesSnapshots);
    await run(withEvents({ Paid }), emit('Paid', { sum: -5 }), ada);
    const before = bytes();
    const paying = (cents: (old: Row) => number) =>
      withEvents({
        Paid: event(z.object({ cents: z.int().min(0) }), { migrate: { 2: (old: Row) => ({ cents: cents(old) }) } }),
      });
    await expect(run(paying(() => 0))).rejects.toMatchObject(unaccounted('Paid.sum'));
    const invalid = { reason: 'MigratedRowInvalid', event: 'Paid', path: 'cents' };
    await expect(run(paying(({ sum }) => Number(sum) * 100))).rejects.toMatchObject(invalid);
    expect(bytes()).toBe(before);
    await run(paying(({ sum }) => Number(sum) * -100));
  });
});

it('does not count an upgrade that ran while the field was still in use', async () => {
  const { run } = releaseFolder();
  await run({ ...first, upgrades: [upgrade({ name: 'u', from: first.tables, to: first.tables, run() {} })] }, ada);
  await expect(run({ ...forgetful, upgrades: [reading('u')] })).rejects.toMatchObject(unaccounted('users.tel'));
});

it('keeps a field retired through a later step', async () => {
  const { run } = releaseFolder(true);
  await run(first, ada);
  await run({ ...forgetful, retired: ['users.tel'] });
  const stepping = withStep((row) => row);
  await expect(run(stepping)).rejects.toMatchObject(unaccounted('users.tel'));
  await run({ ...stepping, retired: ['users.tel'] });
  const back = users({ phone: text, tel: text }, { fields: { tel: { aliases: ['tel'] } } });
  expect(await run({ ...stepping, ...back }, rowsOf('users'))).toEqual([{ id: 'ada', tel: '1' }]);
});

it.each<[string, Release, Release]>([
  ['notes', first, withTable('notes', { aliases: ['notes'] })],
  [
    'users.tel',
    { tables: { ...withTable('notes').tables, ...users({}).tables } },
    users({ tel: text }, { fields: { tel: { aliases: ['tel'] } } }),
  ],
])('defines the retired name %s again only as its own alias', async (name, without, wanted) => {
  const { run } = releaseFolder();
  await run(withTable('notes'), ada, note);
  await run({ ...without, retired: [name] });
  const again = { tables: { ...withTable('notes').tables, more: rowsWith() } };
  await expect(run({ ...again, retired: [name] })).rejects.toMatchObject({ code: 'DefinitionInvalid' });
  await expect(run(again)).rejects.toMatchObject(unaccounted(`${name} was retired`));
  const tables = { ...again.tables, ...(wanted['tables'] as object) };
  const both = (store: Store) => [rowsOf('users')(store), rowsOf('notes')(store)];
  expect(await run({ tables }, both)).toEqual([[{ id: 'ada', tel: '1' }], [{ id: 'n' }]]);
});

it('opens a rollback, a read-only store and the command line, but not a patch that omits newer data', async () => {
  const { run, log } = releaseFolder();
  await run(first, ada);
  await run(withTable('notes'), note);
  await run(first);
  await expect(run(withTable('memos'))).rejects.toMatchObject(unaccounted('notes'));
  await (await openRelease({ ...forgetful, readOnly: true }, log)).close();
  expect(await run({ tables: { ...withTable('notes').tables, more: rowsWith() } }, rowsOf('notes'))).toHaveLength(1);
  await run({ ...withTable('memos'), [FOR_TOOL]: true });
});

it('goes back with `retired` to a release that has only opened an empty log, and loses nothing', async () => {
  const { run } = releaseFolder();
  await run(users({}));
  await run(first, ada);
  await expect(run(users({}))).rejects.toMatchObject(unaccounted('retired: ["users.tel"]'));
  const patch = (store: Store) => store.transact((tx) => tx['users']!.put({ ...tx['users']!.get('ada') }));
  expect(await run({ ...users({}), retired: ['users.tel'] }, patch, rowsOf('users'))).toEqual([{ id: 'ada' }]);
  expect(await run(first, rowsOf('users'))).toEqual([{ id: 'ada', tel: '1' }]);
});

it('needs no mention of the tables of a removed projection', async () => {
  const { run } = releaseFolder();
  const on = {
    changes: { users: (tx: object) => void (tx as Tx)['seen']!.put({ id: 'x' }) },
  };
  const seen = projection({ name: 'p', sources: first.tables, tables: { seen: rowsWith() }, on });
  await run({ ...first, projections: [seen] }, ada);
  await run(withTable('notes'));
  await run(withTable('memos'));
  await expect(run({ ...withTable('seen'), events: { Paid } })).rejects.toMatchObject(unaccounted('seen was retired'));
  expect(await run({ ...withTable('more'), projections: [seen] }, rowsOf('seen'))).toHaveLength(1);
});

it('warns of a changed default', async () => {
  const { run } = releaseFolder();
  await run(withLevel(1), put('users', { id: 'ada' }));
  const errors: MemoirError[] = [];
  await run({ ...withLevel(2), onError: (error: MemoirError) => errors.push(error) });
  expect(errors).toMatchObject([{ reason: 'NameSuspicious', table: 'users', path: 'level' }]);
});

it('checks a release on a shared log, while the older one goes on', async () => {
  const medium = new BlockMedium();
  const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'n' });
  await using older = await openRelease(first, log);
  await ada(older);
  await expect(openRelease(forgetful, log)).rejects.toMatchObject(unaccounted('users.tel'));
  await using _ = await openRelease({ ...forgetful, retired: ['users.tel'] }, log);
  await put('users', { id: 'bob', tel: '2' })(older);
  expect(rowsOf('users')(older)).toMatchObject([{ tel: '1' }, { tel: '2' }]);
});

it('checks a standby while the writer still runs', async () => {
  const { log } = releaseFolder();
  await using older = await openRelease(first, log);
  await ada(older);
  await expect(openRelease({ ...forgetful, standby: true }, log)).rejects.toMatchObject(unaccounted('users.tel'));
});

it('checks a release that starts from a snapshot', async () => {
  const older = createStore(first);
  older.transact((tx) => tx.users.insert({ id: 'ada', tel: '1' } as never));
  const release = { ...forgetful, snapshot: await readSnapshot(await older.snapshot().toBytes()) };
  expect(() => createStore(release)).toThrow('retired: ["users.tel"]');
  const { run } = releaseFolder();
  await expect(run(release)).rejects.toMatchObject(unaccounted('users.tel'));
  await run({ ...release, retired: ['users.tel'] });
  expect(await run(first, rowsOf('users'))).toEqual([{ id: 'ada', tel: '1' }]);
});
