import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../src/entries/commands.js';
import { count, groupBy, sum, topN, window } from '../../../src/entries/folds.js';
import { event, table, valueProjection } from '../../../src/entries/index.js';
import { command, Job, jobs, Log, machine, Note, started, type Changes } from '../../support/state-machines/job-log.js';
import { restoredFrom } from '../../support/state-machines/paying-machine.js';

const Sale = z.object({ id: z.string(), net: z.number(), gross: z.number() });
const salesWith = (options = {}, row: z.ZodObject = Sale) =>
  table(row as typeof Sale, { primaryKey: 'id', indexes: { byNet: ['net'] }, ...options });
const of = { sales: salesWith() };
const seen = { Seen: Note };
const folding = (fold: unknown): Changes => ({ tables: of, projections: [fold] });
const bounded = (n: number) => Sale.extend({ net: z.number().max(n) });

it.each<readonly [string, string, (n: number) => Changes]>([
  ['a check', 'table sales', (n) => ({ tables: { sales: salesWith({}, bounded(n)) } })],
  ['a field default', 'table sales', (n) => ({ tables: { sales: salesWith({ fields: { net: { default: n } } }) } })],
  ['a check of an event', 'event Sold', (n) => ({ events: { Sold: bounded(n) } })],
  ['an alias', 'event Sold', (n) => ({ events: { Sold: event(Sale, { fields: { net: { aliases: [`n${n}`] } } }) } })],
  [
    'a measure',
    'projection p',
    (n) => folding(groupBy({ name: 'p', of, by: 'id', measures: { total: sum(n === 1 ? 'net' : 'gross') } })),
  ],
  ['n of topN', 'projection p', (n) => folding(topN({ name: 'p', of, index: 'byNet', n }))],
  ['every', 'projection p', (every) => folding(window({ name: 'p', of: seen, every, measures: { n: count() } }))],
  [
    'keep',
    'projection p',
    (keep) => folding(window({ name: 'p', of: seen, every: 1, keep, measures: { n: count() } })),
  ],
  [
    'an initial value',
    'projection p',
    (initial) =>
      folding(valueProjection({ name: 'p', events: seen, value: z.number(), initial, on: { Seen: (n) => n } })),
  ],
])('compares declared values: %s', (_, name, optionsOf) => {
  const { log, leader } = started(optionsOf(1));
  log.expectHalt(machine(optionsOf(2)), `the ${name} has changed`);
  log.expectAgreement(leader, machine(optionsOf(1)));
});

it('compares no source text', () => {
  const filtered = (where: (sale: z.infer<typeof Sale>) => boolean) =>
    folding(groupBy({ name: 'p', of, by: 'id', where, measures: { n: count() } }));
  const { log, leader } = started(filtered((sale) => sale.net > 0));
  log.expectAgreement(leader, machine(filtered(({ net }) => net > 0)));
});

describe('a conversion', () => {
  const converting = (owner: () => string, options: Changes = {}) =>
    machine({ migrate: { jobs: { 2: (job: object) => ({ ...job, owner: owner() }) } }, ...options });

  it('with an impure step fails, and changes nothing', async () => {
    const { leader } = started();
    let owner = () => String(Date.now());
    const next = converting(() => owner());
    const expected = { code: 'ImpureFold', message: expect.stringContaining('step of jobs to version 2') };
    await expect(restoredFrom(leader, next)).rejects.toMatchObject(expected);
    expect(next.appliedIndex).toBe(0);
    owner = () => 'bo';
    expect((await restoredFrom(leader, next)).appliedIndex).toBe(leader.appliedIndex);
  });

  it('with an impure step of an event fails', async () => {
    const see = commandOn({ jobs }, seen)(Note, (tx, row) => void tx.emit('Seen', row, { stream: 's' }));
    const options = { commands: { see }, streamsAsState: true };
    const { log, leader } = started(options);
    expect(log.run(leader, 'see', { id: 'n' }).status).toBe('accepted');
    log.add(leader);
    const Seen = event(Note, { migrate: { 2: () => ({ id: String(Math.random()) }) } });
    const restoring = restoredFrom(leader, machine({ ...options, events: { Seen } }));
    await expect(restoring).rejects.toMatchObject({ code: 'ImpureFold' });
  });

  it("halts a machine whose result differs from the proposer's", async () => {
    const { log, leader } = started();
    const next = await restoredFrom(
      leader,
      converting(() => 'ada'),
    );
    const other = await restoredFrom(
      leader,
      converting(() => 'bo'),
    );
    log.lead(next, { redefine: true });
    log.expectHalt(other, 'its converted state differs');
    log.expectAgreement(next, await restoredFrom(next, other));
  });

  it.each([true, false])('is not compared if only one side has a hash (the proposer: %s)', async (stateHash) => {
    const { log, leader } = started();
    const upgrade = (options: Changes) => restoredFrom(leader, converting(String, options));
    log.lead(await upgrade({ stateHash }), { redefine: true });
    expect(log.catchUp(await upgrade({ stateHash: !stateHash }))).toMatchObject({ status: 'accepted' });
  });
});

it('can be redefined for a changed function, which halts each machine that has not just restored', async () => {
  const { log, leader } = started();
  const changed = { commands: { add: command(Job, (tx, job) => void tx.jobs.insert({ ...job, owner: 'bo' })) } };
  const early = await restoredFrom(leader, machine());
  log.add(leader);
  log.catchUp(early);
  const next = await restoredFrom(leader, machine(changed));
  expect(log.lead(next, { redefine: true })).toEqual(['accepted']);
  log.add(next);
  for (const old of [leader, early]) {
    log.expectHalt(old, 'the entry replaces them');
    log.expectAgreement(next, await restoredFrom(old, machine(changed)));
  }
});

it('takes redefine for the first record without a restore', () => {
  const log = new Log();
  expect(log.lead(machine(), { redefine: true })[0]).toBe('accepted');
  expect(log.catchUp(machine())).toMatchObject({ status: 'accepted' });
});
