import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import { planRelease, type LogPlan, type Projection } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { copiesIn, copyTables as tables, type Copies } from '../../../support/projections/copies.js';
import { deployingCluster } from '../../../support/state-machines/deploys.js';
import { openRelease, releaseFolder } from '../../../support/stores/releases.js';

const copies: Copies = { a: { of: 'orders' }, b: { of: 'a' }, c: { of: 'orders', from: 'rows' } };
const first = { tables, projections: copiesIn(1, copies) };
const ids = ['o1', 'o2', 'o3', 'o4'];

async function filled(log: LogPlan): Promise<LogPlan> {
  await using store = await openRelease(first, log);
  for (const id of ids) await store.transact((tx) => tx['orders']!.insert({ id, release: 1 }));
  return log;
}

function shared(): Promise<LogPlan> {
  const medium = new BlockMedium();
  return filled(sharedLog(() => Promise.resolve(medium.open()), { name: 'shop' }));
}

async function cluster() {
  const { deploy, log } = deployingCluster();
  const order = commandOn(tables)(z.string(), (tx, id) => void tx.orders.insert({ id, release: 1 }));
  const node = await deploy({ ...first, commands: { order } });
  for (const id of ids) await node.run('order', id);
  return { node, log };
}

async function check(log: LogPlan, projections: readonly Projection[]) {
  const plan = await planRelease({ tables, projections, log, rebuild: 'online', checkProjections: true });
  expect([plan.problems, plan.goingBack]).toEqual([[], 'safe']);
  return Object.fromEntries(plan.projections!.map(({ name, result, details }) => [name, [result, ...details]]));
}

describe.each([
  ['a folder', () => filled(releaseFolder().log)],
  ['a shared log', shared],
  ['a node', () => cluster().then(({ node, log }) => node.close().then(() => log))],
])('the plan for %s', (_, create) => {
  it('tells equal projections from changed ones, and skips those that it builds', async () => {
    const log = await create();
    expect(await planRelease({ ...first, log })).not.toHaveProperty('projections');
    expect(await check(log, first.projections)).toEqual({ a: ['equal'], b: ['equal'], c: ['equal'] });

    const different = (name: string) => [
      'different',
      ...ids.slice(0, 3).map((id) => `${name} "${id}" differs in release: stored 1, folded 2`),
    ];
    const [, ...changed] = copiesIn(2, copies);
    const expected = { a: ['equal'], b: different('b'), c: different('c') };
    expect(await check(log, [first.projections[0]!, ...changed])).toEqual(expected);

    const built = ['skipped', expect.stringContaining('which the release builds')];
    expect(await check(log, copiesIn(2, copies, 'a'))).toEqual({ a: built, b: built, c: different('c') });

    const { b } = await check(log, copiesIn(1, { ...copies, b: { of: 'a', refusesInserts: true } }));
    expect(b).toEqual(['different', expect.stringContaining('b cannot fold')]);
  });
});

it('names the missing batches if the log has none left', async () => {
  const { node, log } = await cluster();
  await node.deleteHistory(node.appliedIndex);
  await node.close();
  const { a, c } = await check(log, copiesIn(2, copies));
  for (const one of [a, c]) expect(one).toEqual(['skipped', expect.stringContaining('no longer has batches 1 to')]);
});
