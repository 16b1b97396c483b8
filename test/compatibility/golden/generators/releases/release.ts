/**
 * Writes folders and snapshots of several kinds, and describes what is in them. This file imports only public entries.
 * The folders `release-…` were written without `retain` and `projectionPast`, and with `commandOn` of `memoir/fsm`.
 */
import { appendFileSync, cpSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';

import * as t from 'io-ts';
import { createStore, date, openStore, projection, table, valueProjection, type ByteCodec, type LogPlan } from 'memoir';
import { commandOn } from 'memoir/commands';
import { count, groupBy, sum } from 'memoir/folds';
import { createFsm } from 'memoir/fsm';
import { fileLog, type FileLogOptions } from 'memoir/log/file';

const Order = t.intersection([
  t.strict({ id: t.string, customer: t.string, cents: t.Int, at: date }),
  t.partial({ note: t.union([t.string, t.null]) }),
]);
const orders = table(Order, {
  primaryKey: 'id',
  aliases: ['purchases'],
  indexes: { byCustomer: ['customer', 'cents'] },
});
const parts = table(t.strict({ shop: t.string, no: t.Int, tags: t.array(t.string) }), {
  primaryKey: ['shop', 'no'],
  aliases: ['stock'],
  fields: { no: { aliases: ['number'] }, tags: { default: ['old'] } },
});
const events = { Paid: t.strict({ order: t.string, cents: t.Int }) };

const paid = projection({
  name: 'paid',
  version: 2,
  events,
  tables: { paid: table(t.strict({ order: t.string, cents: t.number }), { primaryKey: 'order' }) },
  on: { Paid: (tx, { data }) => void tx.paid.put(data) },
});
const revenue = valueProjection({
  name: 'revenue',
  version: 1,
  events,
  value: t.number,
  initial: 0,
  on: { Paid: (total: number, { data }) => total + data.cents },
});
const spending = groupBy({
  name: 'spending',
  of: { orders },
  by: 'customer',
  measures: { orders: count(), cents: sum('cents') },
});

export const definitions = {
  tables: { orders, parts },
  events,
  projections: [paid, revenue, spending],
  stateHash: true,
  projectionPast: 'recorded', // the descriptions have the rows as they were reported
  migrate: {
    orders: {
      2: ({ id, euros }: { id: string; euros: number }) => ({
        id,
        customer: 'ada',
        cents: euros * 100,
        at: new Date(0),
      }),
    },
  },
} as const;

/** Opens a folder of any kind. */
export const openFolder = (dir: string, codec: ByteCodec, log: Partial<FileLogOptions> = {}, keep = 100) =>
  openLog(fileLog({ dir, codec, ...log }), keep);

export async function openLog(log: LogPlan, keep = 100) {
  let now = 1_700_000_000_000;
  const clock = (): number => (now += 1000);
  return openStore({ ...definitions, clock, keep: { batches: keep }, retain: 'all', log });
}
type Stored = Awaited<ReturnType<typeof openFolder>>;

/** Appends batches with rows, events, sequences, ids and metadata. */
export async function write(store: Pick<Stored, 'head' | 'transact'>, times: number): Promise<void> {
  for (let i = 0; i < times; i++) {
    const n = store.head + 1;
    const customer = n % 2 === 0 ? 'ada' : 'bob';
    await store.transact(
      (tx) => {
        const id = `order ${tx.nextId('order')}`;
        tx.orders.put({ id, customer, cents: n * 100, at: new Date(n), ...(n % 3 === 0 && { note: null }) });
        tx.parts.put({ shop: 'ü', no: n % 3, tags: [id, ''] });
        if (n % 4 === 0) tx.parts.delete(['ü', 1]);
        tx.emit('Paid', { order: id, cents: n * 100 }, { stream: customer });
      },
      { id: `batch ${n}`, meta: { by: 'test', n } },
    );
  }
}

/** What is in a store: its batches, and the rows after each. */
export async function describeStore(store: Stored): Promise<string> {
  const names = Object.keys(store.stats().tables).toSorted();
  const lines = [`floor ${store.retainedFrom}, head ${store.head}, state hash ${store.stateHash()}`];
  for (let offset = store.retainedFrom - 1; offset <= store.head; offset++) {
    const view = (await store.asOf(offset)) as unknown as AnyView;
    lines.push(`state ${offset}`);
    if (offset >= store.retainedFrom) lines.push(`  ${text(await store.batch(offset))}`);
    for (const name of names) lines.push(`  ${name}: ${text(rowsOf(view, name))}`);
  }
  for (const name of ['ada', 'bob']) lines.push(`stream ${name}: ${store.stream(name).head}`);
  return `${lines.join('\n')}\n`;
}

type AnyView = Readonly<Record<string, { scan(): Iterable<unknown> }>>;

/** Before its projection was added, a table is empty in `8270c26`, and cannot be read in later releases. */
function rowsOf(view: AnyView, name: string): readonly unknown[] {
  try {
    return [...view[name]!.scan()];
  } catch (error) {
    if ((error as { readonly code?: string }).code === 'ProjectionStale') return [];
    throw error;
  }
}

function text(value: unknown): string {
  return inspect(value, { depth: Infinity, maxArrayLength: Infinity, breakLength: Infinity, sorted: true });
}

type Write = (dir: string, codec: ByteCodec) => Promise<string>;

/** Writes a folder of each kind, and returns the description of the store. */
export const folders: Readonly<Record<string, Write>> = {
  async segments(dir, codec) {
    const store = await openFolder(dir, codec, { segmentBytes: 7000 }, 2);
    for (const times of [3, 2, 2]) {
      await write(store, times);
      await store.saveSnapshot();
    }
    await write(store, 1);
    await store.close();
    return described(dir, codec);
  },

  async restored(dir, codec) {
    const store = await openFolder(dir, codec);
    await write(store, 2);
    const other = createStore({ ...definitions, clock: () => 1_800_000_000_000 });
    await write(other as unknown as Stored, 3);
    await store.restore(await other.snapshot().toBytes());
    await write(store, 2);
    await store.close();
    return described(dir, codec);
  },

  async migrated(dir, codec) {
    const tables = {
      purchases: table(t.strict({ id: t.string, euros: t.Int }), { primaryKey: 'id' }),
      stock: table(t.strict({ shop: t.string, number: t.Int }), { primaryKey: ['shop', 'number'] }),
    };
    const older = await openStore({ tables, log: fileLog({ dir, codec }), clock: () => 1 });
    for (const [i, id] of ['a', 'b', 'c'].entries()) {
      await older.transact((tx) => [tx.purchases.insert({ id, euros: i }), tx.stock.insert({ shop: id, number: i })], {
        id,
      });
      if (id === 'b') await older.saveSnapshot();
    }
    await older.close();
    const store = await openFolder(dir, codec);
    await write(store, 2);
    await store.close();
    return described(dir, codec);
  },

  killed: (dir, codec) => interrupted(dir, codec, 'always'),
  unsynced: (dir, codec) => interrupted(dir, codec, 'never'),
};

async function described(dir: string, codec: ByteCodec): Promise<string> {
  const store = await openFolder(dir, codec);
  const description = await describeStore(store);
  await store.close();
  return description;
}

/** Leaves a folder as it is after a kill in the middle of an append. */
async function interrupted(dir: string, codec: ByteCodec, fsync: 'always' | 'never'): Promise<string> {
  const live = `${dir}-live`;
  const store = await openFolder(live, codec, { fsync });
  await write(store, 3);
  await store.saveSnapshot();
  await write(store, 2);
  const description = await describeStore(store);
  cpSync(live, dir, { recursive: true });
  await write(store, 1);
  const segment = readdirSync(dir).findLast((name) => name.startsWith('log-'))!;
  const [before, after] = [dir, live].map((folder) => readFileSync(join(folder, segment)));
  appendFileSync(join(dir, segment), after!.subarray(before!.length, (before!.length + after!.length) / 2));
  await store.close();
  rmSync(live, { recursive: true });
  return description;
}

const command = commandOn(definitions.tables, events);

/** A state machine. */
export function createMachine(codec: ByteCodec) {
  return createFsm({
    tables: definitions.tables,
    events,
    projections: [revenue],
    codec,
    commands: {
      order: command(t.strict({ id: t.string }), (tx, { id }, { at }) => {
        tx.orders.insert({ id, customer: 'ada', cents: tx.nextId('order'), at: new Date(at) });
        tx.emit('Paid', { order: id, cents: Math.floor(tx.random() * 100) }, { stream: id });
        return id;
      }),
    },
  });
}

/** Applies three entries, the second of which is rejected, and describes the answers and the state. */
export function applyEntries(machine: ReturnType<typeof createMachine>): string {
  const first = machine.appliedIndex + 1;
  const lines = [first, first, first + 2].map((id, i) => {
    const data = machine.encode('order', { id: `order ${id}` }, { at: first + i });
    const answer = machine.apply({ index: first + i, term: 1, data });
    return text({ ...answer, message: undefined, data: Buffer.from(data).toString('latin1') });
  });
  return `${[...lines, text([...machine.store.now().orders.scan()]), machine.stateHash()].join('\n')}\n`;
}
