import { expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { getTimer, projection, retryTimer, schedule, unschedule } from '../../../../../src/entries/index.js';
import type { Evidence } from '../../../../../src/fsm/host/divergence/findings.js';
import { events, programWith, until, untilListed } from '../../../../support/state-machines/diverging-nodes.js';
import { onRequest } from '../../../../support/state-machines/erasing-nodes.js';
import { hashesOf, testCluster, v1, type TestNode } from '../../../../support/state-machines/nodes.js';

const command = commandOn(v1.tables, events);

/** A program in which every timer is parked, with an error that the machine words in its own way. */
function wording(text: string, setting = 'right') {
  const Named = (): never => {
    throw new SyntaxError(text);
  };
  const program = programWith(setting);
  const commands = {
    ...program.commands,
    plan: command(z.string(), (tx, key) => schedule(tx, 'Named', { name: key }, { key, at: tx.at })),
    retry: command(z.string(), (tx, key) => retryTimer(tx, key)),
    cancel: command(z.string(), (tx, key) => unschedule(tx, key)),
    setting: command(z.null(), () => setting),
  };
  const projections = [projection({ name: 'names', events, tables: { names: v1.tables.jobs }, on: { Named } })];
  return { ...program, commands, projections, onDivergence: 'stop' };
}

const errorOn = (node: TestNode, key: string) => node.read((db) => getTimer(db as never, key)?.parked?.error);

/** Three nodes with a parked timer. n3 has another text, and this setting. */
async function withParkedTimer(setting?: string) {
  const made = testCluster({ hasFolders: true });
  const start = (id: string, options: object = {}) =>
    made.open(id, { ...(id === 'n3' ? wording('new words', setting) : wording('old words')), ...options });
  const nodes: [TestNode, TestNode, TestNode] = [await start('n1'), await start('n2'), await start('n3')];
  await untilListed(nodes, 'agrees', 'agrees', 'agrees');
  await park(nodes[0], 'first');
  const alarms = () => made.errors.filter(({ reason }) => reason === 'NodeDiverged');
  return { ...made, nodes, start, alarms };
}

async function park(node: TestNode, key: string, name = 'plan'): Promise<void> {
  await node.run(name, key);
  await until(async () => expect(await errorOn(node, key)).toBeDefined());
}

/** Waits until the leader has compared a new entry of all followers. Each report has an entry that is checked. */
async function untilCompared(leader: TestNode, ...followers: readonly TestNode[]): Promise<void> {
  const { index } = await leader.run('count', null);
  const reports = followers.map(() => 0);
  for (const [i, node] of followers.entries())
    onRequest(node, ({ evidence }) => {
      if (((evidence as Evidence | undefined)?.samples.at(-1)?.index ?? 0) >= index) reports[i]!++;
    });
  await until(() => expect(Math.min(...reports)).toBeGreaterThan(3));
}

it('stores the text of each node, and compares without it while timers are parked, retried and cancelled', async () => {
  const { nodes, alarms } = await withParkedTimer();
  const [n1, n2, n3] = nodes;
  await park(n1, 'second');
  await park(n1, 'first', 'retry');
  await n1.run('cancel', 'second');
  await untilCompared(n1, n2, n3);
  expect([await errorOn(n2, 'first'), await errorOn(n3, 'first')]).toEqual([
    expect.stringContaining('old words'),
    expect.stringContaining('new words'),
  ]);
  expect((await hashesOf(...nodes)).size).toBe(2);
  await untilListed(nodes, 'agrees', 'agrees', 'agrees');
  expect(alarms()).toEqual([]);
});

it('leaves the texts out after a restart, under a leader that lacks a report, and after an activation', async () => {
  const { nodes, start, alarms } = await withParkedTimer();
  for (const node of nodes) await node.close();
  const next = (text: string) => ({ release: 2, previous: wording(text) });
  const [n3, n1] = [await start('n3', next('new words')), await start('n1', next('old words'))];
  await untilCompared(n3, n1);
  expect(n3.status().members.map(({ agreement }) => agreement)).toEqual(['agrees', undefined, 'agrees']);
  const n2 = await start('n2', next('old words'));
  await n3.waitForRelease();
  await untilCompared(n3, n1, n2);
  await untilListed([n1, n2, n3], 'agrees', 'agrees', 'agrees');
  expect(alarms()).toEqual([]);
});

it('finds the entry of a real difference among differing texts', async () => {
  const { nodes } = await withParkedTimer('wrong');
  const [, { index }] = await Promise.all([nodes[0].run('count', null), nodes[0].run('name', 'b')]);
  await nodes[0].run('count', null);
  await untilListed(nodes, 'agrees', 'agrees', 'diverged');
  expect(nodes[2].status().divergedAt).toBe(index);
});

it('reports a result that differs among differing texts', async () => {
  const { nodes } = await withParkedTimer('wrong');
  // A node cannot compare the results in a check that also has entries from before it joined.
  await untilCompared(...nodes);
  const { index } = await nodes[0].run('setting', null);
  await until(() => expect(nodes[2].status()).toMatchObject({ agreement: 'agrees', divergedAt: index }));
});

it('makes the texts equal in a repair', async () => {
  const { nodes } = await withParkedTimer();
  await nodes[0].repair();
  expect(await errorOn(nodes[2], 'first')).toContain('old words');
  expect((await hashesOf(...nodes)).size).toBe(1);
});
