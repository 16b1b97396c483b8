import { expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { effects, listTimers, schedule } from '../../../../../src/entries/index.js';
import { deployingCluster } from '../../../../support/state-machines/deploys.js';
import { hashesOf, v1, type TestNode } from '../../../../support/state-machines/nodes.js';

const HOUR_MS = 3_600_000;
const Id = z.object({ id: z.string() });
const oldEvents = { Added: Id };
const events = { ...oldEvents, Reminded: Id };
const command = commandOn(v1.tables, events);
const commands = {
  remind: command(z.string(), (tx, id) => void tx.emit('Reminded', { id })),
  remindLater: command(z.string(), (tx, id) => schedule(tx, 'Reminded', { id }, { at: tx.at + HOUR_MS })),
};

const rollback = {
  ...v1,
  environment: 'test',
  events: oldEvents,
  effects: [effects({ name: 'email', events: oldEvents, on: { Added() {} } })],
};

function reminding(send: (id: string) => void) {
  const email = effects({
    name: 'email',
    events,
    on: { Added() {}, Reminded: ({ data }) => send(data.id) },
    retry: { firstMs: HOUR_MS, maxMs: HOUR_MS, when: (error) => !String(error).includes('bounces') },
  });
  return { ...v1, environment: 'test', events, commands, effects: [email] };
}

const parkedTimers = (node: TestNode) => node.read((db) => listTimers(db, { parked: true }).length);

it('fires a timer parked by a rollback once its release is redeployed', async () => {
  const { deploy, nodes, skews } = deployingCluster(['n1', 'n2']);
  const sent: string[] = [];
  const release = reminding((id) => sent.push(id));
  await (await deploy(rollback)).run('count', null);
  await (await deploy(release)).run('remindLater', 'a');
  for (const id of ['n1', 'n2']) skews.set(id, HOUR_MS);
  const rolledBack = await deploy(rollback);
  await expect.poll(() => parkedTimers(rolledBack)).toBe(1);

  const node = await deploy(release);
  await expect.poll(() => sent).toEqual(['a']);
  await node.read(() => undefined);
  await node.effects.idle();
  expect((await hashesOf(...nodes)).size).toBe(1);
});

it('makes the deliveries that a rollback has left on redeploy, but not those parked by a failing handler', async () => {
  const { deploy, skews } = deployingCluster();
  await (await deploy(rollback)).run('count', null);
  const failing = await deploy(reminding((id) => expect.unreachable(id)));
  await failing.run('remind', 'bounces');
  await expect.poll(() => failing.effects.parked()).toHaveLength(1);
  await failing.run('remind', 'waits');
  skews.set('n1', 2 * HOUR_MS);
  await (await deploy(rollback)).run('count', null);

  const sent: string[] = [];
  const node = await deploy(reminding((id) => sent.push(id)));
  await expect.poll(() => sent).toEqual(['waits']);
  expect(node.effects.parked()).toMatchObject([{ event: { data: { id: 'bounces' } } }]);
});
