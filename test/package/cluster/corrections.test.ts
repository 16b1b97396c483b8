import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

import type { MemoirError } from 'memoir';
import { expect, inject, it, onTestFinished, vi } from 'vitest';

import { freePorts } from '../../support/databases/database-cluster.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { RemoteNode, type Report } from './remote-node.js';
import type { ShopCalls, ShopOrder } from './shop-program.js';

const IDS = ['a', 'b', 'c'];
const CUSTOMERS = [0, 1, 2, 3, 4];
const TRANSIENT: readonly string[] = ['Ended', 'LogRefused', 'OutcomeUnknown', 'StoreClosed'];

const saleOf = (id: number) => ({ id, customer: id % CUSTOMERS.length, amount: 100 + id });
const until = <A>(check: () => A | Promise<A>) => vi.waitFor(check, { timeout: 120_000 });

/** The orders, debts and points of a shop that has always run the fixed release. */
function modelAfter(count: number) {
  const sales = Array.from({ length: count }, (_, id) => saleOf(id));
  const orders = sales.map((sale) => ({ ...sale, amount: sale.amount + 5 }));
  const sums = (rows: typeof sales) =>
    CUSTOMERS.map((customer) => ({
      customer,
      amount: rows.reduce((sum, row) => sum + (row.customer === customer ? row.amount : 0), 0),
    }));
  return [orders, sums(orders), sums(sales)];
}

it('corrects what a wrong handler and a wrong pipeline have written, under load and with a killed leader', async () => {
  const root = testFolder();
  const victim = join(root, 'victim');
  const ports = await freePorts(IDS.length);
  const bootstrap = Object.fromEntries(IDS.map((id, i) => [id, `127.0.0.1:${ports[i]}`]));
  const nodes = new Map<string, RemoteNode<ShopCalls>>();
  const reports: Report[] = [];
  const load = { next: 0, isOn: true };
  onTestFinished(async () => {
    load.isOn = false;
    await Promise.all(Array.from(nodes.values(), (node) => node.stop('a crash')));
  });
  async function start(id: string, release: 1 | 2): Promise<void> {
    await nodes.get(id)?.stop('SIGTERM');
    const order: ShopOrder = { release, victim, raft: { id, dir: join(root, id), address: bootstrap[id]!, bootstrap } };
    const program = join(inject('installed'), 'shop-program.js');
    const node = new RemoteNode<ShopCalls>(program, order, (report) => reports.push(report));
    await node.opened.finally(() => nodes.set(id, node));
  }
  /** Repeats a call on one node after the other, as a client would. */
  async function insist<A>(call: (node: RemoteNode<ShopCalls>) => Promise<A>, first = 0): Promise<A> {
    for (let attempt = 0; ; attempt++) {
      try {
        return await call(nodes.get(IDS[(first + attempt) % IDS.length]!)!);
      } catch (error) {
        if (!TRANSIENT.includes((error as MemoirError).code) || attempt === 100) throw error;
        await setTimeout(100);
      }
    }
  }
  const sell = (id = load.next++) => insist((node) => node.call('order', saleOf(id)), id);
  const moreSales = (count = load.next + 50) => until(() => expect(load.next).toBeGreaterThan(count));

  await Promise.all(IDS.map((id) => start(id, 1)));
  const firstBad = await sell();
  const clients = IDS.map(async () => {
    while (load.isOn) await sell().then(() => setTimeout(50));
  });
  await moreSales();

  for (const id of IDS) {
    await start(id, 2);
    if (id !== IDS.at(-1)) await nodes.get(id)!.call('leader');
  }
  const killed = await until(() => readFileSync(victim, 'utf8'));
  await insist((node) => node.call('waitForRebuilds'));
  expect(await insist((node) => node.call('correct', firstBad.offset - 1))).toBeGreaterThan(40);
  await start(killed, 2);
  await moreSales();
  load.isOn = false;
  await Promise.all(clients);

  for (const node of nodes.values()) expect(await node.call('rows')).toEqual(modelAfter(load.next));
  expect(new Set(await Promise.all(Array.from(nodes.values(), (node) => node.call('hash')))).size).toBe(1);
  expect(reports.filter(({ reason }) => reason !== 'NodeStale')).toEqual([]);
});
