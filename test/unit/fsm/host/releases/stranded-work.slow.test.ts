import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { effects, event, listTimers, schedule, unschedule } from '../../../../../src/entries/index.js';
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
const second = (changes: object) => ({ ...first, commands: v1.commands, release: 2, previous: first, ...changes });
const timers = (node: TestNode) => node.read((db) => listTimers(db).length);

async function deployedWithTimer(changes: object) {
  const { open, errors } = testCluster();
  const old = await open('n1', first);
  await old.run('start', null);
  await old.close();
  return { node: await open('n1', second(changes)), errors };
}

const step = ({ plan }: { plan: string }) => ({ plan: plan.toUpperCase() });

describe.each<[string, object]>([
  ['retires its event type', { events: others, retired: ['Ended'] }],
  ['lacks its function in `repeats`', { repeats: {} }],
  ['has a step that fails on it', { events: { ...others, Ended: event(Trial, { migrate: { 2: step } }) } }],
])('a release that %s', (_, changes) => {
  it('is activated only when a waiting timer is gone', async () => {
    const { node } = await deployedWithTimer(changes);
    const problem = expect.stringContaining('the timer "k" would be parked');
    await expect.poll(() => node.status().activation).toMatchObject({ state: 'waiting', problem });
    await expect(node.activate()).rejects.toMatchObject({ code: 'LogRefused', message: problem });
    await node.previous!.run('cancel', null);
    await node.waitForRelease();
    expect(await timers(node)).toBe(0);
  });
});

it.each<[string, object]>([
  ['renames', { events: { ...others, Over: event(Trial, { aliases: ['Ended'] }) } }],
  ['drops', { events: others, drop: ['Ended'] }],
])('activates a release that %s the event type of a timer', async (_, changes) => {
  const { node } = await deployedWithTimer(changes);
  await node.waitForRelease();
  expect(await timers(node)).toBe(1);
});

it.each<[string, object, object]>([
  ['lacks its handler', events, { Other() {} }],
  ['has a step that fails on it', { ...others, Ended: event(Trial, { migrate: { 2: step } }) }, { Ended() {} }],
])('waits for a due delivery if the next release %s', async (_, nextEvents, on) => {
  const { open } = testCluster();
  let isDown = true;
  const Ended = () => (isDown ? Promise.reject(new Error('down')) : Promise.resolve());
  const emails = (options: object) => [
    effects({ name: 'emails', retry: { firstMs: 5, maxMs: 5, times: Infinity }, ...options } as never),
  ];
  const commands = { end: command(z.null(), (tx) => void tx.emit('Ended', {})) };
  const previous = { ...first, commands, environment: 'test', effects: emails({ events, on: { Ended } }) };
  const old = await open('n1', previous);
  await old.run('end', null);
  await old.close();
  const next = { environment: 'test', previous, events: nextEvents, effects: emails({ events: nextEvents, on }) };
  const node = await open('n1', second(next));
  const problem = expect.stringContaining('cannot be made');
  await expect.poll(() => node.status().activation).toMatchObject({ state: 'waiting', problem });
  isDown = false;
  await node.waitForRelease();
  expect(node.status().release).toBe(2);
});

it.each(['timers:Ended', 'deliveries:emails'])('refuses %s in `drop`', async (name) => {
  const refusal = { code: 'DefinitionInvalid', message: expect.stringContaining(`cannot drop ${name}`) };
  await expect(deployedWithTimer({ drop: [name] })).rejects.toMatchObject(refusal);
});
