import { cpSync, readdirSync } from 'node:fs';

import { take } from 'rxjs';
import * as z from 'zod';

import { openStore, projection, table } from 'memoir';
import { pipeline, scanBy } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';

import { rowOf } from '../../tasks/rows.js';
import type { Peer, RestartOrder } from '../cases.js';
import {
  added,
  addTo,
  appendLines,
  checksumOfTasks,
  checksumOfTotals,
  eventOf,
  pathOf,
  updateOf,
  type Payment,
} from '../data.js';

/** Rows per transaction of the load, and transactions in flight otherwise. */
const GROUP = 1000;

const Task = z.object({
  id: z.string(),
  namespace: z.string(),
  name: z.string(),
  status: z.string(),
  priority: z.number(),
  createdAt: z.number(),
  tags: z.array(z.string()),
});

const tables = {
  tasks: table(Task, {
    primaryKey: 'id',
    indexes: { byName: { on: ['namespace', 'name'], unique: true }, byStatus: ['status'], byPriority: ['priority'] },
  }),
};
/** Undefined stands for the primary key. */
const INDEXES = [undefined, 'byName', 'byStatus', 'byPriority'] as const;
const events = { Paid: z.object({ user: z.string(), sum: z.number() }) };
const fold = { name: 'totals', version: 1, events, tables: { totals: table(events.Paid, { primaryKey: 'user' }) } };

const asProjection = projection({
  ...fold,
  on: { Paid: (tx, { data }) => void tx.totals.put(added(tx.totals.get(data.user), data)) },
});

const asPipeline = pipeline({
  ...fold,
  pipe: ({ events: paid, saved }) =>
    paid.pipe(
      scanBy(
        saved.totals,
        ({ data }) => data.user,
        (total, { data }) => added(total, data),
      ),
    ),
});

function optionsOf(folder: string) {
  // A restart opens the original folder. In a copy, memoir would verify the whole log.
  return { log: fileLog({ dir: pathOf(folder), isCopy: false }) };
}

function* groups<A>(count: number, itemOf: (i: number) => A): Iterable<readonly A[]> {
  for (let from = 0; from < count; from += GROUP)
    yield Array.from({ length: Math.min(GROUP, count - from) }, (_, i) => itemOf(from + i));
}

async function writeEvents(order: RestartOrder): Promise<void> {
  await using store = await openStore({ events, ...optionsOf('memoir-events') });
  for (const group of groups(order.events, eventOf)) {
    appendLines('events', group);
    await Promise.all(group.map(({ data }) => store.transact((tx) => void tx.emit('Paid', data))));
  }
}

async function writeRows(order: RestartOrder): Promise<void> {
  await using store = await openStore({ tables, ...optionsOf('memoir-snapshot') });
  for (const group of groups(order.rows, rowOf)) {
    appendLines('rows', group);
    await store.transact((tx) => group.forEach((row) => tx.tasks.insert(row)));
  }
  await store.saveSnapshot();
}

/** Updates rows until the store begins its next snapshot: then it has the most batches to apply after a kill. */
async function writeUpdates(order: RestartOrder): Promise<void> {
  cpSync(pathOf('memoir-snapshot'), pathOf('memoir-killed'), { recursive: true });
  const store = await openStore({ tables, ...optionsOf('memoir-killed') });
  const snapshots = () => readdirSync(pathOf('memoir-killed')).filter((name) => name.includes('snapshot'));
  const known = new Set(snapshots());
  const updatesMax = Math.max(order.rows, 100_000);
  for (const group of groups(updatesMax, (i) => updateOf(i, order.rows))) {
    appendLines('updates', group);
    await Promise.all(group.map((row) => store.transact((tx) => void tx.tasks.put(row))));
    if (snapshots().some((name) => !known.has(name))) return;
  }
  throw new Error(`the store began no snapshot within ${updatesMax} updates`);
}

/** memoir with Zod and the default options. Its writer also records each item as a JSON line, for SQLite. */
export const memoir: Peer = {
  async write(order) {
    await writeEvents(order);
    await writeRows(order);
    await writeUpdates(order);
  },
  async open() {
    const begin = performance.now();
    const store = await openStore({ tables, ...optionsOf('copy') });
    const { tasks } = store.now();
    const firsts = INDEXES.map((index) => {
      const start = performance.now();
      return { id: (index === undefined ? tasks.first() : tasks.first(index))?.id, ms: performance.now() - start };
    });
    const ms = performance.now() - begin;
    const stallMs = Math.max(...firsts.map((first) => first.ms));
    return { ms, stallMs, answer: [...firsts.map(({ id }) => id), checksumOfTasks(tasks.scan())] };
  },
  async replay(order) {
    const store = await openStore({ events, ...optionsOf('copy') });
    async function foldChanges(): Promise<Iterable<Payment>> {
      const totals = new Map<string, Payment>();
      const batches = store.changes({ from: 1 }).pipe(take(order.events));
      await batches.forEach((batch) => batch.events.forEach(({ data }) => addTo(totals, data)));
      return totals.values();
    }
    async function build(): Promise<Iterable<Payment>> {
      const built = await store.project(order.part === 'pipeline' ? asPipeline : asProjection);
      return built.now().totals.scan();
    }
    const begin = performance.now();
    const totals = await (order.part === 'changes' ? foldChanges() : build());
    const ms = performance.now() - begin;
    return { ms, answer: [checksumOfTotals(totals)] };
  },
};
