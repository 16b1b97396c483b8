import assert from 'node:assert/strict';

import { peakResident, type Measured } from '../harness/measure.js';
import type { StoresOrder } from './jobs.js';
import { costOf, fill, type Storage } from './storage.js';
import { inParallel, insertRows, nameOf, openTenants, read, write } from './tenants.js';

const CALLERS = 32;
const WRITE_EVERY = 5;

/** Draws numbers below `count`, the nth with a chance in proportion to 1/n. Each run has the same ones. */
function zipf(count: number): () => number {
  let total = 0;
  const sums = Float64Array.from({ length: count }, (_, i) => (total += 1 / (i + 1)));
  let seed = 1;
  return () => {
    seed = (seed * 48_271) % (2 ** 31 - 1);
    const target = (total * seed) / 2 ** 31;
    let low = 0;
    for (let high = count - 1; low < high;) {
      const middle = (low + high) >> 1;
      if (sums[middle]! < target) low = middle + 1;
      else high = middle;
    }
    return low;
  };
}

/** Reads and writes more stores than may be open. Then it opens those that were written again, and checks them. */
export async function load(storage: Storage, { stores, open, rows, repeats }: StoresOrder): Promise<Measured> {
  const closedBytes = await fill(storage, stores, (store) => insertRows(store, rows));
  const tenants = await openTenants(storage.logs, { openMax: open });
  await inParallel(open, CALLERS, (i) => tenants.use(nameOf(open - 1 - i), read));
  const draw = zipf(stores);
  const writes = new Map<string, number>();
  const times = new Float64Array(repeats);
  const call = async (i: number): Promise<void> => {
    const name = nameOf(draw());
    const isWrite = i % WRITE_EVERY === 0;
    if (isWrite) writes.set(name, (writes.get(name) ?? 0) + 1);
    const begin = performance.now();
    await tenants.use<unknown>(name, isWrite ? write : read);
    times[i] = performance.now() - begin;
  };
  const cost = await costOf(storage, 'call', repeats, () => inParallel(repeats, CALLERS, call));
  const resident = peakResident();
  const stats = tenants.stats();
  await tenants.close();
  await checkWrites(storage, [...writes]);
  const p99 = times.sort()[Math.floor(0.99 * repeats)]!;
  const misses = (stats.opened - open) / repeats;
  return { figures: { ...cost, closedBytes, resident, open: stats.open, misses, p99, checked: writes.size } };
}

export async function checkWrites(storage: Storage, writes: readonly (readonly [string, number])[]): Promise<void> {
  const tenants = await openTenants(storage.logs, { openMax: CALLERS });
  await inParallel(writes.length, CALLERS, async (i) => {
    const [name, count] = writes[i]!;
    assert.equal(await tenants.use(name, read), count, `the writes of ${name}`);
  });
  await tenants.close();
}
