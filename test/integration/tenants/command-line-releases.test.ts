// The command line on stores that are at different releases.
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { effects } from 'memoir';
import { commandOn } from 'memoir/commands';
import { fileLog } from 'memoir/log/file';
import { postgresLog } from 'memoir/log/postgres';
import { sessionTables } from 'memoir/server';
import { fileLogs } from 'memoir/stores';
import { postgresLogs } from 'memoir/stores/postgres';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';

import { memoir, memoirIn, valuesIn } from '../../../cli/test/support/memoir.js';
import type { Row, Tx } from '../../random/model/harness/store-types.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { builtBy, copiesIn, copyTables, type Copies } from '../../support/projections/copies.js';
import { sender } from '../../support/servers/recorded-shop.js';
import { deployer, scheduleIn, upgradeOf, useSets, write } from '../../support/stores/deployed-stores.js';
import { openRelease, put, rowsOf, rowsWith, text } from '../../support/stores/releases.js';
import { until } from '../../support/stores/teams.js';
import { unverified } from '../../support/projections/verification.js';

const { url } = useSets();

const DONE = { code: 0, err: expect.stringMatching(/^$|^memoir: nothing was freed.*\n$/) };
const HOUR = 3_600_000;

const inFolders = (dir = testFolder()) => ({ ...deployer(fileLogs({ dir, fsync: 'never' })), data: [dir] });
const inPostgres = (name = randomUUID()) => ({
  ...deployer(postgresLogs({ connectionString: url(), name })),
  data: [url(), '--log', name],
});
const KINDS = [
  ['folders', inFolders],
  ['PostgreSQL', inPostgres],
] as const;

function fileWith(name: string, content: string): string {
  const file = join(testFolder(), name);
  writeFileSync(file, content);
  return file;
}

/** The arguments for a module that exports a release. */
function definitions(release: object): string[] {
  const key = randomUUID();
  vi.stubGlobal(key, release);
  onTestFinished(() => void vi.unstubAllGlobals());
  return ['--definitions', fileWith('release.mjs', `export default globalThis['${key}'];`)];
}

const events = { Paid: z.object({}), Due: z.object({}) };
const pay = (tx: Tx) => tx.emit('Paid', {}, {});
const mails = (send: () => void = () => {}) =>
  effects({ name: 'mails', events, on: { Paid: send }, retry: { times: 0 } });

const first = { tables: { customers: rowsWith({ street: text }) } };
const renaming = { tables: { customers: rowsWith({ road: text }, { fields: { road: { aliases: ['street'] } } }) } };
const third = { tables: { customers: rowsWith({ road: text, note: text }) } };
const addAda = put('customers', { id: 'ada', street: 'Mill Lane' });
const ADA = { id: 'ada', road: 'Mill Lane' };
const bob = () => ['customers', fileWith('bob.csv', 'id\nbob\n')];

const shout = upgradeOf('shout', first.tables, first.tables, (_, tx) => {
  tx['customers']!.put({ id: 'ada', street: 'MILL LANE' });
});
const upgrading = { ...first, upgrades: [shout] };

/** The store `quiet` has slept through a rename. */
async function afterRename(set: ReturnType<typeof inFolders>) {
  await set.deploy(first, ['busy', 'quiet'], addAda);
  await set.deploy(renaming, ['busy']);
  await set.deploy(third, ['busy']);
  return set;
}

it('plans a hotfix that lacks an effect as a problem, and a rollback as none', async () => {
  const { data, deploy } = inFolders();
  const older = { ...first, events, commands: { idle: commandOn(first.tables)(z.null(), () => {}) } };
  await deploy(older, ['a'], addAda);
  await deploy({ ...older, effects: [mails()] });
  const plan = async (release: object) => (await memoir('plan', ...data, '--json', ...definitions(release))).out;
  const hotfix = { ...older, tables: { ...first.tables, flags: rowsWith() } };
  expect(await plan(hotfix)).toContain('this release lacks the effect mails');
  for (const release of [older, { ...hotfix, drop: ['deliveries:mails'] }])
    expect(await plan(release)).toContain('"problems":[]');
});

describe.each(KINDS)('a sleeping store in %s', (_, newSet) => {
  it('is read with its missed releases applied, or as stored if no definitions are given', async () => {
    const { data } = await afterRename(newSet());
    const run = (command: string, ...args: string[]) => memoir(command, ...data, ...args, '--store', 'quiet', '--json');
    expect(valuesIn(await run('rows', 'customers', ...definitions(third)))).toEqual([ADA]);
    expect(valuesIn(await run('sql', 'select id, road from customers', ...definitions(third)))).toEqual([ADA]);
    expect((await run('log', ...definitions(third))).out).toContain('"road":"Mill Lane"');
    expect((await run('plan', ...definitions(third))).out).toContain('"problems":[],"warnings":[]');
    expect(valuesIn(await run('rows', 'customers'))).toEqual([{ id: 'ada', street: 'Mill Lane' }]);
  });

  it('is replayed with its missed releases applied, even by a release with a new data upgrade', async () => {
    const { data, deploy } = newSet();
    const served = (release: { tables: object }, field: string) => {
      const tables = { ...release.tables, ...sessionTables() };
      const extend = ({ customers }: Tx, id: string) =>
        customers!.update(id, { [field]: `${customers!.get(id)![field] as string} 2` })['id'];
      return {
        options: { tables },
        commands: { extend: commandOn(tables)(z.string(), extend as never, { allow: true }) },
      };
    };
    const { options, commands } = served(first, 'street');
    await deploy(options, ['a'], async (store) => {
      await addAda(store);
      await sender(store, { commands })('extend', 'ada');
    });
    await deploy(served(renaming, 'road').options);
    const next = served(third, 'road');
    const upgrades = [upgradeOf('next', third.tables, next.options.tables, () => {})];
    const module = definitions({ ...next.options, commands: next.commands, upgrades });
    const ended = await memoir('replay', ...data, '--store', 'a', '--from', '2', '--json', ...module);
    expect(ended).toMatchObject(DONE);
    expect(valuesIn(ended)).toMatchObject([{ verdict: 'same' }]);
  });

  it('cannot be read with definitions whose data upgrade it has not run', async () => {
    const { data, deploy } = newSet();
    await deploy(first, ['busy', 'quiet'], addAda);
    await deploy(upgrading, ['busy']);
    const run = (store: string, ...args: string[]) =>
      memoir(args[0]!, ...data, ...args.slice(1), '--store', store, ...definitions(upgrading));
    expect((await run('busy', 'rows', 'customers')).out).toContain('MILL LANE');
    expect(await run('busy', 'log')).toMatchObject(DONE);
    expect(await run('busy', 'import', ...bob(), '--dry-run')).toMatchObject(DONE);
    const refused = await run('quiet', 'rows', 'customers');
    expect(refused).toMatchObject({ code: 3, out: '' });
    expect(refused.err).toContain('the upgrade shout has not run on this log: let the program open it');
  });
});

describe('a command that writes to a sleeping store in a folder', () => {
  it.each([
    ['import', bob],
    ['compact', () => ['--keep', '1']],
    ['undo', () => ['2']],
  ])('does not make it skip a release: %s', async (command, args) => {
    const { data, deploy } = inFolders();
    await deploy(first, ['a', 'b'], addAda);
    await deploy(first, ['a', 'b'], put('customers', { id: 'cy' }));
    await deploy(renaming);
    await deploy(third);
    expect(await memoir(command, ...data, ...args(), '--store', 'a', ...definitions(third))).toMatchObject(DONE);
    expect(await memoir(command, join(data[0]!, 'stores/b'), ...args(), ...definitions(third))).toMatchObject(DONE);
    for (const rows of await deploy(third, ['a', 'b'], rowsOf('customers'))) expect(rows).toContainEqual(ADA);
  });

  it('applies the drop of the newest release, which the module leaves out', async () => {
    const { data, deploy } = inFolders();
    const without = { tables: { customers: rowsWith() }, events };
    await deploy(first, ['a'], addAda);
    await deploy({ ...without, effects: [mails()], drop: ['customers.street'] });
    expect(await memoir('import', ...data, ...bob(), '--store', 'a', ...definitions(without))).toMatchObject(DONE);
    expect(await deploy(first, ['a'], rowsOf('customers'))).toEqual([[{ id: 'ada' }, { id: 'bob' }]]);
  });

  it.each([
    ['drop', { tables: { customers: rowsWith() }, drop: ['customers.street'] }],
    ['upgrade', upgrading],
  ])('after a rollback, does not apply the %s of the newer release', async (_, newer) => {
    const { data, deploy } = inFolders();
    const older = { ...first, events, effects: [mails()] };
    await deploy(older, ['a'], addAda);
    await deploy({ ...older, ...newer });
    await deploy(older);
    const args = [...bob(), '--store', 'a', ...definitions({ ...first, events })];
    expect(await memoir('import', ...data, ...args)).toMatchObject(DONE);
    const rows = (street?: string) => [[{ id: 'ada', street }, { id: 'bob' }]];
    expect(await deploy(older, ['a'], rowsOf('customers'))).toEqual(rows('Mill Lane'));
    const street = 'drop' in newer ? undefined : 'MILL LANE';
    expect(await deploy({ ...older, ...newer }, ['a'], rowsOf('customers'))).toEqual(rows(street));
  });
});

describe.each(KINDS)('memoir stores in %s', (_, newSet) => {
  const NO_WORK = { parkedTimers: 0, parkedDeliveries: 0, leftTimers: 0, leftEffects: [] };

  it('shows the release of each store while the program runs', async () => {
    const { data, start } = await afterRename(newSet());
    const teams = await start(third);
    await teams.create('new');
    using _held = await teams.hold('busy');
    expect(valuesIn(await memoir('stores', ...data, '--json'))).toEqual([
      { name: 'busy', state: 'current', release: 3, ...NO_WORK },
      { name: 'new', state: 'empty' },
      { name: 'quiet', state: 'behind', release: 1, ...NO_WORK },
    ]);
    const table = [
      'store  release          parked timers  parked deliveries  left to a newer release',
      'busy   3                0              0',
      'new    empty',
      'quiet  1 (behind)       0              0\n',
    ].join('\n');
    expect((await memoirIn({ columns: 100 }, 'stores', ...data)).out).toBe(table);
    expect((await memoir('stores', ...data, '--long')).out).toBe(table);
  });

  it('tells releases apart that differ only in an upgrade, and reads a store whose key has changed', async () => {
    const { data, deploy } = newSet();
    await deploy(first, ['a', 'b', 'c'], addAda);
    await deploy(upgrading, ['b', 'c']);
    const tables = { customers: rowsWith({ street: z.string() }, { primaryKey: 'street' }) };
    await deploy({ tables, upgrades: [], migrate: { customers: { 2: (row: Row) => row } } }, ['c']);
    expect(valuesIn(await memoir('stores', ...data, '--json')).map(({ release }) => release)).toEqual([1, 2, 3]);
  });

  it('counts parked timers and deliveries, and lists the work that waits for a newer release', async () => {
    const { data, deploy } = newSet();
    const older = { ...first, events: { Paid: events.Paid } };
    const newer = { ...first, events, effects: [mails(() => expect.unreachable())] };
    const earlier = { clock: () => Date.now() - 2 * HOUR };
    const repeats = { never: () => expect.unreachable() };
    await deploy(older);
    await deploy({ ...newer, repeats, ...earlier }, ['parked'], async (store) => {
      await store.transact((tx) => [pay(tx), pay(tx)]);
      await scheduleIn(0, { repeat: 'never' })(store);
      await store.fireTimers();
      await until(() => expect(store.stats().effects[0]!.parked).toBe(2));
    });
    await deploy({ ...newer, repeats, ...earlier }, ['left'], scheduleIn(HOUR));
    await deploy(older, ['left'], async (store) => {
      await store.transact(pay);
      await store.fireTimers();
    });
    expect(valuesIn(await memoir('stores', ...data, '--json'))).toMatchObject([
      { name: 'left', ...NO_WORK, leftTimers: 1, leftEffects: ['mails'] },
      { name: 'parked', ...NO_WORK, parkedTimers: 1, parkedDeliveries: 2 },
    ]);
    expect((await memoir('stores', ...data, '--long')).out).toContain('1 timer, events for mails\n');
  });

  it('names an effect whose deliveries are pending when an older release takes over', async () => {
    const { data, deploy } = newSet();
    const failing = effects({
      name: 'mails',
      events,
      on: { Paid: () => expect.unreachable() },
      retry: { firstMs: HOUR },
    });
    const leftEffects = async () => valuesIn(await memoir('stores', ...data, '--json'))[0]!['leftEffects'];
    await deploy({ ...first, events });
    await deploy({ ...first, events, effects: [failing] }, ['a'], write(pay));
    expect(await leftEffects()).toEqual([]);
    await deploy({ ...first, events }, ['a'], addAda);
    expect(await leftEffects()).toEqual(['mails']);
  });
});

describe.each(KINDS)('memoir plan for all stores in %s', (_, newSet) => {
  it('reports the changes from the newest release, even if no store has been opened with it', async () => {
    const { data, deploy } = newSet();
    await deploy(first, ['a', 'b'], addAda);
    await deploy(first, ['empty']);
    await deploy({ tables: { customers: rowsWith() }, drop: ['customers.street'] });
    const next = definitions({ tables: { customers: rowsWith({ note: text }) } });
    const onProgress = vi.fn<(line: string) => void>();
    const ended = await memoirIn({ onProgress }, 'plan', ...data, ...next, '--json', '--require-safe');
    expect(ended).toMatchObject(DONE);
    expect(valuesIn(ended)).toMatchObject([
      {
        problems: [],
        warnings: [],
        changes: [{ description: 'adds the field customers.note' }],
        tried: { stores: 3, rows: 2, batches: 2 },
      },
    ]);
    expect(onProgress).toHaveBeenCalledWith('planning: store 1 of 3');
  });

  it('compares with the release that was the target of a rollback', async () => {
    const { data, deploy } = newSet();
    const dropping = (shape: z.ZodRawShape) => ({ tables: { customers: rowsWith(shape) }, drop: ['customers.street'] });
    await deploy(first, ['a'], addAda);
    await deploy(dropping({ level: z.int().optional() }));
    await deploy(first);
    const ended = await memoir('plan', ...data, ...definitions(dropping({})), '--require-safe');
    expect([ended.code, ended.out]).toEqual([7, expect.stringContaining('drops the field customers.street')]);
    expect(valuesIn(await memoir('stores', ...data, '--json'))).toMatchObject([{ state: 'current' }]);
  });

  it('lists a new data upgrade as a change, and fails --require-safe for it', async () => {
    const { data, deploy } = newSet();
    await deploy(first, ['a'], addAda);
    const tables = { ...first.tables, notes: rowsWith() };
    await deploy({ tables });
    const ended = await memoir('plan', ...data, ...definitions({ ...upgrading, tables }), '--require-safe');
    expect(ended.code).toBe(7);
    expect(ended.out).toMatch(/^This release\n {2}runs the upgrade shout\n/);
  });

  it('lists the readers that are rebuilt with a changed projection', async () => {
    const { data, deploy } = newSet();
    const chain: Copies = { a: { of: 'orders' }, b: { of: 'a' }, c: { of: 'b' }, other: { of: 'orders' } };
    const next = { tables: copyTables, projections: copiesIn(2, chain, 'a') };
    await deploy({ ...next, projections: copiesIn(1, chain) }, ['acme'], put('orders', { id: 'o1', release: 0 }));
    const { out } = await memoir('plan', ...data, ...definitions(next));
    expect(out.match(/(?<=builds the projection ).*/g)).toEqual(['a', 'b', 'c']);
    // Each fold writes its release into the rows, so a verification would also rebuild `other`.
    const built = await unverified(() => deploy(next, ['acme'], (store) => builtBy(2, store.now())));
    expect(built).toEqual([['a', 'b', 'c']]);
  });

  it('groups the stores that have missed an upgrade which the release lacks', async () => {
    const { data, deploy } = newSet();
    await deploy(first, ['a', 'b', 'busy', 'c', 'd'], addAda);
    await deploy(upgrading, ['busy']);
    const ended = await memoir('plan', ...data, ...definitions(renaming));
    expect(ended.code).toBe(3);
    expect(ended.out.match(/^problem .*/gm)).toEqual([
      'problem      4 stores (a, b, c, …): the store has not run the upgrade "shout" of release 2, ' +
        'which this release lacks',
    ]);
  });

  it('stops at wrong definitions', async () => {
    const { data } = await afterRename(newSet());
    expect(await memoir('plan', ...data, ...definitions({ tables: { customers: 1 } }))).toMatchObject({
      code: 2,
      out: '',
    });
  });
});

it('continues past an unreadable store, and shows a store that predates the release list', async () => {
  const { data } = await afterRename(inFolders());
  const dir = join(data[0]!, 'stores/busy');
  const file = join(
    dir,
    readdirSync(dir).find((name) => name.startsWith('log-'))!,
  );
  writeFileSync(file, readFileSync(file).fill(0, 200, 300));
  await using old = await openRelease({ tables: { customers: rowsWith() } }, fileLog({ dir: join(dir, '../old') }));
  await put('customers', { id: 'cy' })(old);
  const listed = await memoir('stores', ...data, '--long');
  expect(listed).toMatchObject(DONE);
  expect(listed.out).toMatch(/^busy +cannot be read: .*\nold +before the list .*\nquiet +1 /m);
  const planned = await memoir('plan', ...data, ...definitions(third), '--json');
  expect(planned.code).toBe(4);
  expect(valuesIn<{ problems: object[] }>(planned)[0]!.problems[0]).toMatchObject({ count: 1, stores: ['busy'] });
});

it('plans a standalone log in a PostgreSQL database that also has tenant stores', async () => {
  await afterRename(inPostgres());
  const name = randomUUID();
  await using store = await openRelease(first, postgresLog({ connectionString: url(), name }));
  await addAda(store);
  const [plan] = valuesIn(await memoir('plan', url(), '--log', name, ...definitions(renaming), '--json'));
  expect(plan!['tried']).toEqual({ rows: 1, batches: 1, events: 0 });
});
