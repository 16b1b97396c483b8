import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { effects, event, listTimers, schedule, unschedule } from '../../../../../src/entries/index.js';
import { deployingCluster, released } from '../../../../support/state-machines/deploys.js';
import { testCluster, v1, type TestNode } from '../../../../support/state-machines/nodes.js';

const Trial = z.object({ plan: z.string().optional() });
const others = { Other: z.object({}) };
const events = { ...others, Ended: Trial };
const command = commandOn(v1.tables, events);
const first = {
  ...v1,
  events,
  repeats: { daily: (now: Date) => now.getTime() + 1000 },
  commands: {
    start: command(z.null(), (tx) => schedule(tx, 'Ended', {}, { at: 4e12, key: 'k', repeat: 'daily' })),
    cancel: command(z.null(), (tx) => unschedule(tx, 'k')),
  },
};
const second = (changes: object) => ({ ...first, commands: v1.commands, ...changes });
const timers = (node: TestNode) => node.read((db) => listTimers(db).length);

async function clusterWithTimer() {
  const { deploy } = deployingCluster();
  await (await deploy(first)).run('start', null);
  return deploy;
}

const step = ({ plan }: { plan: string }) => ({ plan: plan.toUpperCase() });

describe.each<[string, object]>([
  ['retires its event type', { events: others, retired: ['Ended'] }],
  ['lacks its function in `repeats`', { repeats: {} }],
  ['has a step that fails on it', { events: { ...others, Ended: event(Trial, { migrate: { 2: step } }) } }],
])('a release that %s', (_, changes) => {
  it('leads only when a waiting timer is gone', async () => {
    const deploy = await clusterWithTimer();
    await expect(deploy(second(changes))).rejects.toThrow('the timer "k" would be parked');
    await (await deploy(first)).run('cancel', null);
    expect(await timers(await deploy(second(changes)))).toBe(0);
  });
});

it.each<[string, object]>([
  ['renames', { events: { ...others, Over: event(Trial, { aliases: ['Ended'] }) } }],
  ['drops', { events: others, drop: ['Ended'] }],
])('accepts a release that %s the event type of a timer', async (_, changes) => {
  const deploy = await clusterWithTimer();
  expect(await timers(await deploy(second(changes)))).toBe(1);
});

it('refuses a release that lacks the handler of a due delivery, until that is made', async () => {
  const { deploy } = deployingCluster();
  let isDown = true;
  const Ended = () => (isDown ? Promise.reject(new Error('down')) : Promise.resolve());
  const emails = (options: object) => [
    effects({ name: 'emails', retry: { firstMs: 5, maxMs: 5, times: Infinity }, ...options } as never),
  ];
  const commands = { end: command(z.null(), (tx) => void tx.emit('Ended', {})) };
  const previous = { ...first, commands, environment: 'test', effects: emails({ events, on: { Ended } }) };
  await (await deploy(previous)).run('end', null);
  const next = second({ environment: 'test', effects: emails({ events, on: { Other() {} } }) });
  await expect(deploy(next)).rejects.toThrow('cannot be made');
  isDown = false;
  await (await deploy(previous)).effects.idle();
  await deploy(next);
});

it('refuses a new release that lacks an effect, unless it drops the deliveries, but accepts a rollback', async () => {
  const { deploy } = deployingCluster();
  const mailing = { ...first, environment: 'test', effects: [effects({ name: 'emails', events, on: { Ended() {} } })] };
  const hotfix = { ...first, events: { ...events, Added: Trial } };
  for (const release of [first, mailing, first, mailing]) await (await deploy(release)).run('cancel', null);
  await expect(deploy(hotfix)).rejects.toThrow('lacks the effect emails');
  await deploy({ ...hotfix, drop: ['deliveries:emails'] });
});

it('deletes the timers that a release names in `drop`', async () => {
  const deploy = await clusterWithTimer();
  expect(await timers(await deploy(second({ repeats: {}, drop: ['timers:Ended'] })))).toBe(0);
});

it('checks a timer that the previous release has set after a node was upgraded', async () => {
  const { open } = testCluster({ hasFolders: true });
  const old = await open('n1', first);
  await old.run('cancel', null);
  const next = second({ events: others, retired: ['Ended'] });
  const upgraded = [await open('n2', next), await open('n3', next)];
  await old.run('start', null);
  await old.close();
  await expect(Promise.all(upgraded.map(released))).rejects.toThrow('the timer "k" would be parked');
});
