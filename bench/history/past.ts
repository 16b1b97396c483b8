import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';

import { readAt, timeline, type View } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { postgresLog } from 'memoir/log/postgres';

import { FOLDER } from '../durable/places.js';
import { bytesInUse, sink, untilIdle, type Measured } from '../harness/measure.js';
import { POSTGRES } from './postgres.js';
import { customersOf, DAYS, offsetAfter, openShop, openVersions, writeShop, writeVersions } from './shop.js';
import type { Shop, ShopSize, ShopTables } from './shop.js';
import { timeCommand, timed } from './stored.js';

// The parts that measure single answers from the past. Times are wall-clock times, since they include I/O.

interface PastOrder extends ShopSize {
  readonly place: 'folder' | 'postgres' | 'sqlite';
  /** How many batches ago one row is read, and how many a customer's orders. */
  readonly far: number;
  readonly near: number;
  /** How often a warm read is repeated. */
  readonly repeats: number;
}

type Figures = Measured['figures'];

/** The repetitions of a warm read end after this time. */
const REPEATS_MS = 1000;

const pathOf = ({ place, rows }: PastOrder): string => join(process.env[FOLDER]!, `shop-${place}-${rows}`);

function logOf(order: PastOrder) {
  if (order.place === 'folder') return fileLog({ dir: pathOf(order), fsync: 'never' });
  return postgresLog({ connectionString: process.env[POSTGRES]!, name: `shop-${order.rows}` });
}

/** The keys and offsets of the reads, by their number. The offsets jump about, by up to half of `near`. */
function questionsOf(order: PastOrder) {
  const head = offsetAfter(order, order.updates);
  const shift = (i: number): number => (i * 137) % Math.ceil(order.near / 2);
  return {
    id: (i: number) => `o${((i + 1) * 104_729) % order.rows}`,
    customer: (i: number) => (i * 31) % customersOf(order),
    far: (i: number) => head - order.far - shift(i),
    near: (i: number) => head - order.near - shift(i),
  };
}

const centsOf = (id: string) => (db: View<ShopTables>) => db.orders.getOrThrow(id).cents;
const totalOf = (customer: number) => (db: View<ShopTables>) =>
  [...db.orders.scan('byCustomer', { prefix: [customer] })].reduce((sum, { cents }) => sum + cents, 0);

/** Measures one call: its time, the longest block of the event loop, and the memory that stays in use. */
async function once(name: string, work: () => Promise<unknown>): Promise<Figures> {
  const before = bytesInUse();
  const delays = monitorEventLoopDelay({ resolution: 1 });
  delays.enable();
  // A block is noticed only between two ticks of the monitor.
  await sleep(5);
  const time = await timed(work);
  await sleep(5);
  delays.disable();
  return { [name]: time, [`${name}.block`]: delays.max / 1e6, [`${name}.memory`]: Math.max(0, bytesInUse() - before) };
}

/** The mean time of a read, after as many others that compile the code. */
async function warm({ repeats }: PastOrder, read: (i: number) => number | Promise<number>): Promise<number> {
  let next = 1;
  async function mean(): Promise<number> {
    const begin = performance.now();
    let count = 0;
    for (; count < repeats && performance.now() - begin < REPEATS_MS; count++) sink.sum += await read(next++);
    return (performance.now() - begin) / count;
  }
  await mean();
  return mean();
}

/** Opens the store, and measures once it has completed its indexes. */
async function onShop(order: PastOrder, measure: (shop: Shop) => Promise<Figures>): Promise<Measured> {
  const begin = performance.now();
  await using shop = await openShop(logOf(order));
  shop.read(centsOf('o7'));
  const open = performance.now() - begin;
  shop.read(totalOf(7));
  await untilIdle();
  return { figures: { open, ...(await measure(shop)) } };
}

export async function pastWrite(order: PastOrder): Promise<Measured> {
  if (order.place === 'sqlite') writeVersions(pathOf(order), order);
  else await writeShop(logOf(order), order);
  return { figures: {} };
}

export function pastReads(order: PastOrder): Promise<Measured> {
  const { id, customer, far, near } = questionsOf(order);
  return onShop(order, async (shop) => ({
    ...(await once('row', () => readAt(shop, far(0), centsOf(id(0))))),
    rows: await warm(order, (i) => readAt(shop, far(i), centsOf(id(i)))),
    ...(await once('range', () => readAt(shop, near(0), totalOf(customer(0))))),
    ranges: await warm(order, (i) => readAt(shop, near(0), totalOf(customer(i)))),
    movingRanges: await warm(order, (i) => readAt(shop, near(i), totalOf(customer(i)))),
  }));
}

export function pastWholeStates(order: PastOrder): Promise<Measured> {
  const { id, customer, far, near } = questionsOf(order);
  return onShop(order, async (shop) => ({
    ...(await once('range', () => shop.asOfAsync(near(0)).then(totalOf(customer(0))))),
    ...(await once('row', () => shop.asOfAsync(far(0)).then(centsOf(id(0))))),
  }));
}

export function pastFork(order: PastOrder): Promise<Measured> {
  const at = questionsOf(order).near(0);
  return onShop(order, (shop) => once('fork', async () => (await shop.fork({ at })).read(centsOf('o7'))));
}

export function pastTimeline(order: PastOrder): Promise<Measured> {
  return onShop(order, (shop) => {
    const days = timeline(shop, totalOf(7), { to: shop.head, every: '1d' });
    return once('timeline', () => days.forEach(({ value }) => (sink.sum += value)));
  });
}

export async function pastCommands(order: PastOrder): Promise<Measured> {
  const at = String(questionsOf(order).far(0));
  const info = await timeCommand('info', pathOf(order));
  return { figures: { info, rowsAt: await timeCommand('rows', pathOf(order), 'prices', '--at', at) } };
}

export async function pastSqlite(order: PastOrder): Promise<Measured> {
  const { id, customer, far, near } = questionsOf(order);
  const database = openVersions(pathOf(order));
  const totalBy = (column: string) => {
    const select = database.prepare(`select * from orders where ${column} = @key and since <= @at and until > @at`);
    return (key: unknown, at: number): number =>
      (select.all({ key, at }) as { cents: number }[]).reduce((sum, { cents }) => sum + cents, 0);
  };
  const [row, range] = [totalBy('id'), totalBy('customer')];
  const days = Array.from({ length: DAYS }, (_, day) => offsetAfter(order, Math.floor((day * order.updates) / DAYS)));
  const figures = {
    row: await timed(() => row(id(0), far(0))),
    rows: await warm(order, (i) => row(id(i), far(i))),
    range: await timed(() => range(customer(0), near(0))),
    ranges: await warm(order, (i) => range(customer(i), near(0))),
    movingRanges: await warm(order, (i) => range(customer(i), near(i))),
    timeline: await timed(() => days.map((at) => range(7, at))),
  };
  return { figures };
}
