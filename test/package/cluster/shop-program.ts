// A node of a shop. Its first release charges a fee of 50 instead of 5, and gives ten times too many points.
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { pipeline, scanBy } from 'memoir/folds';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { hashicorpRaft, type RaftOptions } from 'memoir/raft';
import { replay } from 'memoir/replay';
import { sessionTables } from 'memoir/server';
import * as z from 'zod';

import { answerCalls, reporter } from './answer-calls.js';

export interface ShopOrder {
  readonly release: 1 | 2;
  readonly raft: RaftOptions;
  /** The first node that rebuilds the points writes its id to this file, and dies. */
  readonly victim: string;
}

const { release, raft, victim } = JSON.parse(process.argv[2]!) as ShopOrder;
const Sale = z.object({ id: z.int(), customer: z.int(), amount: z.int() });
const balances = () => table(Sale.omit({ id: true }), { primaryKey: 'customer' });
const tables = { orders: table(Sale, { primaryKey: 'id' }), debts: balances(), ...sessionTables() };
const events = { Sold: Sale };

function dieOnce(): void {
  if (existsSync(victim)) return;
  writeFileSync(victim, raft.id);
  // The process leads a group, with its raftd.
  process.kill(-process.pid, 'SIGKILL');
}

function releaseOf(number: number) {
  const [fee, rate] = number === 1 ? [50, 10] : [5, 1];
  const order = commandOn(tables, events)(Sale, (tx, sale) => {
    const { customer, amount } = tx.orders.insert({ ...sale, amount: sale.amount + fee });
    tx.debts.put({ customer, amount: (tx.debts.get(customer)?.amount ?? 0) + amount });
    tx.emit('Sold', sale);
  });
  const points = pipeline({
    name: 'points',
    version: number,
    events,
    tables: { points: balances() },
    pipe: ({ events: sales, saved }) =>
      sales.pipe(
        scanBy(
          saved.points,
          ({ data }) => data.customer,
          (row, { data: { id, customer, amount } }) => {
            if (number === 2 && id === 20) dieOnce();
            return { customer, amount: (row?.amount ?? 0) + rate * amount };
          },
        ),
      ),
  });
  return { release: number, tables, events, commands: { order }, projections: [points], record: true } as const;
}

const newest = releaseOf(release);
const node = await openNode({
  ...newest,
  rebuild: 'online',
  stateHash: true,
  consensus: hashicorpRaft({ ...raft, dir: join(raft.dir, 'raft') }),
  log: fileLog({ dir: join(raft.dir, 'store') }),
  onError: reporter(raft.id),
});

const PATIENT = { timeoutMs: 60_000 };
const calls = {
  leader: () => node.read(() => node.status().leader, PATIENT),
  order: (sale: z.infer<typeof Sale>) => node.run('order', sale, { id: `sale ${sale.id}`, ...PATIENT }),
  waitForRebuilds: () => node.waitForRebuilds(),
  async correct(lastGood: number) {
    using fork = await node.store.fork({ at: lastGood });
    const { counts } = await replay(node.store, { onto: fork, commands: newest.commands });
    await node.merge(fork, { catchUp: true });
    return counts.different;
  },
  rows: () => node.read((db) => [db.orders, db.debts, db.points].map((one) => [...one.scan()]), PATIENT),
  hash: () => node.read(() => node.stateHash(), PATIENT),
};
export type ShopCalls = typeof calls;

process.on('SIGTERM', () => void node.close().then(() => process.exit(0)));
answerCalls(calls);
