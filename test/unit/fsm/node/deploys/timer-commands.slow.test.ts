import { expect, it } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { listTimers, schedule } from '../../../../../src/entries/index.js';
import { deployingCluster } from '../../../../support/state-machines/deploys.js';
import { ada, ledger, ledgerCluster, totals } from '../../../../support/state-machines/ledger.js';
import { testCluster, type TestNode } from '../../../../support/state-machines/nodes.js';
import { cancel, command, Order, orders, place, timesIn } from '../../../../support/stores/timed-orders.js';

const HOUR_MS = 3_600_000;
const times = (node: TestNode) => node.read(timesIn);

it('runs each command once through a change of leader', async () => {
  const { open, skews } = testCluster();
  const ids = ['n1', 'n2', 'n3'];
  const nodes: TestNode[] = [];
  for (const id of ids) nodes.push(await open(id, orders));
  for (const node of nodes) await node.waitForRelease();
  const keys = Array.from({ length: 300 }, (_, i) => `o${i}`);
  await Promise.all(keys.map((id) => nodes[0]!.run('place', { id, at: Date.now() + HOUR_MS })));
  for (const id of ids) skews.set(id, 2 * HOUR_MS);
  await nodes[0]!.run('place', { id: 'rejected', at: 0 });
  await nodes[0]!.close();
  await expect.poll(() => nodes[2]!.read((db) => listTimers(db)), { timeout: 10_000 }).toEqual([]);
  expect(await times(nodes[1]!)).toEqual(Object.fromEntries(keys.map((id) => [id, 1])));
});

it('refuses a release without the command until its timers have fired', async () => {
  const { deploy, skews } = deployingCluster();
  await (await deploy(orders)).run('place', { id: 'a', at: Date.now() + HOUR_MS });
  const next = { ...orders, commands: { place }, events: { Other: Order } };
  await expect(deploy(next)).rejects.toThrow('this release has no command "cancel"');
  skews.set('n1', 2 * HOUR_MS);
  const old = await deploy(orders);
  await expect.poll(() => times(old)).toEqual({ a: 1 });
  await deploy(next);
});

it('parks a timer in a rollback, and runs the handler of the next release that has its command', async () => {
  const { deploy, skews } = deployingCluster();
  const rollback = { ...orders, commands: { place } };
  await (await deploy(rollback)).store.transact(() => undefined, { evenEmpty: true });
  const release = { ...orders, events: { Cancelled: Order } };
  await (await deploy(release)).run('place', { id: 'a', at: Date.now() + HOUR_MS });
  skews.set('n1', 2 * HOUR_MS);
  const rolledBack = await deploy(rollback);
  await expect.poll(() => rolledBack.read((db) => listTimers(db, { parked: true }).length)).toBe(1);
  const fixed = command(Order, (tx, { id }) => void tx.cancelled.put({ id, times: 7 }));
  const node = await deploy({ ...release, commands: { cancel: fixed, other: cancel } });
  await expect.poll(() => times(node)).toEqual({ a: 7 });
});

it('gives a repeating timer the first name of its command', async () => {
  const { deploy, skews } = deployingCluster();
  await (await deploy(orders)).run('place', { id: 'a', at: Date.now() + HOUR_MS, repeat: 24 * HOUR_MS });
  skews.set('n1', 2 * HOUR_MS);
  const node = await deploy({ ...orders, commands: { abort: cancel, ...orders.commands } });
  await expect.poll(() => node.read((db) => listTimers(db))).toMatchObject([{ command: 'abort' }]);
});

it('waits for a rebuild without writing, even if the handler catches its error', async () => {
  const look = commandOn(ledger.tables, ledger.events)(z.null(), (tx, _, entry) => {
    try {
      return ledger.commands.total.handler(tx as never, 'ada', entry);
    } catch {
      return undefined;
    }
  });
  const later = commandOn(ledger.tables, ledger.events)(z.null(), (tx) => schedule(tx, look, null, { at: 0 }));
  const commands = { ...ledger.commands, later, look };
  const { deploy, leader } = await ledgerCluster({ commands, projections: [totals()] });
  await leader().run('pay', ada(1));
  let isBroken = true;
  const failing = totals(2, () => {
    if (isBroken) throw new Error('broken fold');
  });
  await deploy({ commands, rebuild: 'online', projections: [failing] });
  await leader().run('later' as never, null as never);
  const timers = () => leader().read((db) => listTimers(db).length);
  const { head } = leader().store;
  for (let i = 0; i < 5; i++) await leader().run('pay', ada(1));
  expect([await timers(), leader().store.head]).toEqual([1, head + 5]);
  isBroken = false;
  await expect.poll(timers, { timeout: 20_000 }).toBe(0);
});
