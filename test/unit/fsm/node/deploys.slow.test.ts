import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { projection, table, upgrade, type View } from '../../../../src/entries/index.js';
import { commands, countOf, definitions, tables, type Db } from '../../../support/state-machines/batch-nodes.js';
import { NO_FAULTS, simulateBatchNodes } from '../../../support/state-machines/simulated-batch-nodes.js';

const { events } = definitions;

async function started() {
  const world = simulateBatchNodes({ seed: 1, faults: NO_FAULTS });
  for (const name of world.cluster.names) await world.running(name);
  const run = async (name: string, command: string, input: unknown, options?: object) =>
    world.until((await world.running(name)).run(command as never, input as never, options));
  const read = async <A>(name: string, query: (db: Db) => A, options?: object) =>
    world.until((await world.running(name)).read(query, options));
  await run('n1', 'add', { id: 'ada', name: 'Ada' });
  await run('n1', 'count', 'x');
  return { ...world, run, read };
}

/** It has a migration step, a data upgrade and a new projection. */
function secondRelease() {
  const Person = t.strict({ id: t.string, fullName: t.string });
  const names = table(t.strict({ id: t.string }), { primaryKey: 'id' });
  const next = { ...tables, people: table(Person, { primaryKey: 'id' }), names };
  const total = projection({
    name: 'total',
    version: 1,
    events,
    tables: { total: tables.counters },
    on: { Counted: (tx) => void tx.total.put({ id: '', count: (tx.total.get('')?.count ?? 0) + 1 }) },
  });
  const listNames = upgrade({
    name: 'list the names',
    from: { counters: tables.counters },
    to: { names },
    run: (old, tx) => {
      for (const { id } of old.counters.scan()) tx.names.put({ id });
    },
  });
  return {
    release: 2,
    tables: next,
    migrate: { people: { 2: ({ id, name }: { id: string; name: string }) => ({ id, fullName: name }) } },
    upgrades: [listNames],
    projections: [total],
    commands: { count: commands.count, add: commandOn(next)(Person, (tx, person) => void tx.people.put(person)) },
  };
}

function summary(db: object) {
  const { people, names, total } = db as View<
    ReturnType<typeof secondRelease>['tables'] & { total: typeof tables.counters }
  >;
  return [people.getOrThrow('ada').fullName, names.size, total.getOrThrow('').count];
}

it('lets the old release lead until its last voter stops, also if the library chooses the successor', async () => {
  const { cluster, deploy, run, read } = await started();
  for (const [i, name] of ['n1', 'n2'].entries()) {
    await deploy(name, secondRelease());
    expect(await run(name, 'count', 'x')).toMatchObject({ value: i + 2 });
  }
  expect(cluster.leader).toBe('n3');
  const soon = { timeoutMs: 1000 };
  await expect(read('n1', summary, soon)).rejects.toMatchObject({ code: 'LogRefused', reason: 'ReleaseInactive' });
  // The leader would not understand the input, so the call waits, and its id stays unused.
  const grace = { id: 'grace', fullName: 'Grace' };
  await expect(run('n1', 'add', grace, { ...soon, id: 'g' })).rejects.toThrow('cannot read this input of the command');
  await deploy('n3', secondRelease());
  expect(await run('n1', 'add', grace, { id: 'g' })).not.toHaveProperty('repeated');
  for (const name of cluster.names) expect(await read(name, summary)).toEqual(['Ada', 1, 3]);
});

it('can be rolled back until then', async () => {
  const { cluster, deploy, run, read } = await started();
  for (const name of ['n1', 'n2']) await deploy(name, secondRelease());
  for (let i = 0; i < 60; i++) await run('n2', 'count', 'x');
  for (const name of ['n1', 'n2']) await deploy(name, {});
  cluster.crash('n3');
  expect(await run('n1', 'count', 'x')).toMatchObject({ value: 62 });
  expect(await read('n2', (db) => db.people.getOrThrow('ada').name)).toBe('Ada');
});

it.each(['before', 'after'])('writes nothing if a row from %s the new nodes have opened does not fit', async (when) => {
  const { cluster, deploy, run, read, running } = await started();
  const errors: unknown[] = [];
  const people = table(t.strict({ id: t.string, name: t.string }), {
    primaryKey: 'id',
    // The old leader cannot enforce an index with a function.
    indexes: { byName: { by: ({ name }) => [name], unique: true } },
  });
  const strict = { tables: { ...tables, people }, onError: (error: unknown) => void errors.push(error) };
  const addTwin = () => run('n3', 'add', { id: 'twin', name: 'Ada' });
  if (when === 'before') await addTwin();
  await cluster.run(500);
  for (const name of ['n1', 'n2']) await deploy(name, strict);
  if (when === 'after') await addTwin();
  // The new nodes still vote.
  expect(await run('n3', 'count', 'x')).toMatchObject({ value: 2 });
  await cluster.run(1000);
  const failed = { state: 'failed', awaited: ['n3'], problem: expect.stringMatching(/keep n3 running.*Ada.*byName/) };
  expect((await running('n3')).status().activation).toMatchObject(failed);
  cluster.crash('n3');
  await cluster.run(5000);
  await expect(run('n1', 'count', 'x', { timeoutMs: 2000 })).rejects.toMatchObject({ code: 'LogRefused' });
  expect((await running(cluster.leader!)).status().problem).toContain('byName');
  expect(errors.join()).toContain('byName');
  await running('n3');
  expect(await run('n3', 'count', 'x')).toMatchObject({ value: 3 });
  await deploy('n1', {});
  expect(await read('n1', (db) => [db.people.size, countOf('x')(db)])).toEqual([2, 3]);
});

it('says why an upgrade has failed, and lets a member of the old release take over again', async () => {
  const { cluster, deploy, run, running } = await started();
  const errors: unknown[] = [];
  const fail = () => {
    throw new TypeError('a bug in the upgrade');
  };
  const upgrades = [upgrade({ name: 'fail', from: { counters: tables.counters }, to: tables, run: fail })];
  for (const name of cluster.names) await deploy(name, { upgrades, onError: (error: unknown) => errors.push(error) });
  await cluster.run(10_000);
  expect((await running('n1')).status().activation?.problem).toContain('a bug in the upgrade');
  expect(errors).toHaveLength(1);
  await deploy(
    cluster.names.find((name) => name !== cluster.leader)!,
    {},
  );
  expect(await run('n1', 'count', 'x')).toMatchObject({ value: 2 });
});

it.each([
  ['a command', { commands: { ...commands, again: commands.count } }],
  ['its number', { release: 2 }],
])('lets the old release lead if the new one differs only in %s', async (_, next) => {
  const { cluster, deploy, run, running, until } = await started();
  for (const name of ['n1', 'n2']) await deploy(name, next);
  await run('n1', 'count', 'x');
  await cluster.run(1000);
  expect((await running('n1')).status()).toMatchObject({ leader: 'n3', activation: { awaited: ['n3'] } });
  cluster.crash('n3');
  await until((await running('n1')).waitForRelease());
  expect(await run('n1', 'count', 'x')).toMatchObject({ value: 3 });
});
