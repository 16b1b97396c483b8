import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { createFsm } from '../../../../../src/entries/fsm.js';
import { event, planRelease, schedule, table, type MemoirError } from '../../../../../src/entries/index.js';
import { decodeCommand, encodeCommand } from '../../../../../src/fsm/command-encoding.js';
import { deployingCluster } from '../../../../support/state-machines/deploys.js';
import { hashesOf, idsOf, Job, testCluster, v1, type TestNode } from '../../../../support/state-machines/nodes.js';

/** Reads the clock, and returns its argument. */
const impure = <A>(value: A): A => (Date.now() > 0 ? value : value);

const Checked = t.refinement(t.string, (text) => impure(text) !== '');
const impureStep = { migrate: { jobs: { 2: impure } } };
const STEP = 'the migration step of jobs to version 2 used Date.now';

const warningsIn = (errors: readonly MemoirError[]) =>
  new Set(errors.map(({ reason, message }) => `${reason}: ${message.split(',')[0]}`));

/** Two nodes with a job, whose programs have a next release. */
async function deployed(
  change: object,
  { first = v1, modes = [] }: { first?: object; modes?: readonly string[] } = {},
) {
  const { open, errors } = testCluster({ hasFolders: true });
  const old = await open('n1', first);
  await old.run('add', { id: 'a', name: 'web' });
  await old.close();
  const options = { ...first, ...change, release: 2, previous: first, activation: 'manual' };
  const start = (id: string, mode?: string) => open(id, { ...options, mode });
  const nodes = [await start('n1', modes[0]), await start('n2', modes[1])] as const;
  await hashesOf(...nodes);
  return { nodes, errors, start };
}

describe('an impure migration step', () => {
  it('leaves the previous release active', async () => {
    const { nodes } = await deployed(impureStep);
    const { head } = nodes[0].store;
    await expect(nodes[0].activate()).rejects.toMatchObject({
      reason: 'ReleaseInactive',
      message: expect.stringContaining(STEP) as string,
    });
    expect(nodes[0].store.head).toBe(head);
    await nodes[1].previous!.run('add', { id: 'b', name: 'db' });
    expect(await idsOf(nodes[1].previous as TestNode)).toEqual(['a', 'b']);
    expect(nodes[0].status()).toMatchObject({ release: 1, activation: { state: 'failed' } });
  });

  it("is refused for a timer's event, too", async () => {
    const events = { Due: Job };
    const add = commandOn(v1.tables, events)(Job, (tx, job) => schedule(tx, 'Due', job, { at: 2 ** 42 }));
    const change = { events: { Due: event(Job, { migrate: { 2: (job: object) => impure(job) as never } }) } };
    const { nodes } = await deployed(change, { first: { ...v1, events, commands: { add } } });
    await expect(nodes[0].activate()).rejects.toThrow('the migration step of Due to version 2 used Date.now');
  });

  it('only warns on a member, once a leader in production mode has committed the activation', async () => {
    const { nodes, errors } = await deployed(impureStep, { modes: ['production', 'development'] });
    await nodes[0].activate();
    await nodes[1].waitForRelease();
    expect((await hashesOf(...nodes)).size).toBe(1);
    expect(warningsIn(errors)).toEqual(new Set([`ImpureFunction: ${STEP}`]));
    expect(errors.filter(({ node }) => node === 'n1')).toEqual([]);
  });

  it('is a problem in a plan, except in production mode', async () => {
    const { deploy, log } = deployingCluster();
    const node = await deploy(v1);
    await node.run('add', { id: 'a', name: 'web' });
    await node.close();
    const options = { tables: v1.tables, ...impureStep, log };
    expect((await planRelease(options)).problems).toEqual([expect.stringContaining(STEP)]);
    expect((await planRelease({ ...options, mode: 'production' })).problems).toEqual([]);
  });
});

it.each<[string, string, object]>([
  ['`by`', 'the index named of jobs', { indexes: { named: { by: ({ name }: { name: string }) => [impure(name)] } } }],
  ['`where`', 'the index named of jobs', { indexes: { named: { on: ['name'], where: () => impure(true) } } }],
  ['a refinement', 'the schema of the table jobs', { row: t.strict({ id: t.string, name: Checked }) }],
])('%s that is impure warns in an activation, which takes effect', async (_, subject, given) => {
  const { row = Job, ...options } = given as { row?: typeof Job };
  const tables = { jobs: table(row, { primaryKey: 'id', ...options }) };
  const { nodes, errors, start } = await deployed({ tables, migrate: { jobs: { 2: (job: object) => job } } });
  await nodes[0].activate();
  await nodes[1].close();
  const restarted = await start('n2');
  expect([await idsOf(restarted), restarted.status().release]).toEqual([['a'], 2]);
  expect(warningsIn(errors)).toEqual(new Set([`ImpureFunction: ${subject} used Date.now`]));
});

describe('a state machine', () => {
  /** Its entries are unmarked, because an impure input codec or fold halts it after the switch of the rules. */
  function machine(options: object) {
    const errors: MemoirError[] = [];
    const fsm = createFsm({ ...v1, ...options, onError: (error) => void errors.push(error as MemoirError) });
    const apply = (name: string, input: unknown, at = 1) => {
      const data = encodeCommand(decodeCommand(fsm.encode(name as never, input as never, { at }))!);
      return fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
    };
    return { fsm, apply, errors };
  }

  it.each([
    ['development', ['ImpureFunction: the input schema of the command echo used Date.now']],
    ['production', []],
  ])('in %s accepts an entry whose input has an impure check', async (mode, warnings) => {
    const { fsm, apply, errors } = machine({ mode, commands: { echo: commandOn({})(Checked, (_, text) => text) } });
    expect(apply('echo', 'a')).toMatchObject({ status: 'accepted', value: 'a' });
    await Promise.resolve();
    expect([...warningsIn(errors)]).toEqual(warnings);
    fsm.close();
  });

  it('warns of an impure index and schema when an expiry changes a row, and halts for them in a command', () => {
    let isImpure = false;
    const read = <A>(value: A): A => (isImpure ? impure(value) : value);
    const holds = table(z.object({ id: z.string(), until: z.number() }), { primaryKey: 'id', expires: 'until' });
    const seats = table(z.object({ id: z.string(), hold: z.string().nullable() }).refine(read), {
      primaryKey: 'id',
      indexes: { named: { by: ({ id }) => [read(id)] } },
      references: { hold: { fields: ['hold'], to: () => holds, onDelete: 'setNull' } },
    });
    const command = commandOn({ holds, seats });
    const commands = {
      hold: command(z.string(), (tx, id) => {
        tx.holds.put({ id, until: tx.at + 5 });
        tx.seats.put({ id, hold: id });
      }),
      holdOf: command(z.string(), (tx, id) => tx.seats.get(id)!.hold),
    };
    const { fsm, apply, errors } = machine({ tables: { holds, seats }, commands });
    apply('hold', 'a');
    isImpure = true;
    expect(apply('holdOf', 'a', 10)).toMatchObject({ status: 'accepted', value: null });
    expect([...warningsIn(errors)]).toEqual([
      'ImpureFunction: the schema of the table seats used Date.now',
      'ImpureFunction: the index named of seats used Date.now',
    ]);
    expect(() => apply('hold', 'b', 11)).toThrow('used Date.now');
    fsm.close();
  });
});
