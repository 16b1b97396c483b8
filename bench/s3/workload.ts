import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';

import * as t from 'io-ts';
import { openStore, table } from 'memoir';
import { fileLog } from 'memoir/log/file';

/** Writes replace rows, so a longer history has a state of the same size. */
const ROWS = 10_000;
const WRITES_PER_SECOND = 1000;

const Order = t.strict({ id: t.number, customer: t.string, payment: t.string, cents: t.number });
const orders = table(Order, { primaryKey: 'id' });

export type Workload = Awaited<ReturnType<typeof openWorkload>>;

/** A store that has a history of this many batches, each with one row. */
export async function openWorkload(dir: string, history: number) {
  const store = await openStore({ tables: { orders }, log: fileLog({ dir }), mode: 'production', retain: 'all' });
  /** By offset. */
  const acknowledgedAt = new Map<number, number>();
  let written = 0;
  const write = async (): Promise<void> => {
    const offset = ++written;
    const order = {
      id: offset % ROWS,
      customer: `customer-${offset % 997}@example.com`,
      payment: randomUUID(),
      cents: offset,
    };
    await store.transact((tx) => void tx.orders.put(order));
    if (offset > history) acknowledgedAt.set(offset, performance.now());
  };
  const writeUpTo = (head: number) => Promise.all(Array.from({ length: head - written }, write));
  while (store.head < history) await writeUpTo(Math.min(history, written + 1000));
  if (store.head !== written) throw new Error('the log has batches that are not writes');

  /** Catches up after a pause. Returns the writes per second that it has reached. */
  const run = async (seconds: number): Promise<number> => {
    const start = performance.now();
    const elapsed = (): number => (performance.now() - start) / 1000;
    while (elapsed() < seconds) {
      await sleep(5);
      await writeUpTo(history + Math.floor(elapsed() * WRITES_PER_SECOND));
    }
    return (written - history) / elapsed();
  };
  return { dir, history, store, acknowledgedAt, run, [Symbol.asyncDispose]: () => store.close() };
}
