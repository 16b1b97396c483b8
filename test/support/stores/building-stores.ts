// Stores on each kind of log, in the middle of an online rebuild.
import { onTestFinished } from 'vitest';

import { openStore, type Projection } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import type { LogPlan } from '../../../src/log/byte-log.js';
import { testFolder } from '../folders/temporary-folders.js';
import { fastDisk } from '../logs/fast-disk.js';
import { BlockMedium } from '../logs/memory-block-store.js';
import { centsIn, holdBuild, orders, spent } from './online-rebuilds.js';

export const errors: unknown[] = [];
export const base = {
  tables: { orders },
  projectionPast: 'recorded',
  onError: (error: unknown) => void errors.push(error),
} as const;

export const folder = (dir = testFolder()): LogPlan =>
  fileLog({ dir, fsync: 'never', segmentBytes: 4000, host: { disk: fastDisk } });

export function shared(writers: 'one' | 'many'): LogPlan {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test', writers, takeoverMs: 300 });
}

export async function open(log: LogPlan, projections: readonly Projection[], options = {}) {
  const own = { log, projections: projections as [], retain: 'all', rebuild: 'online', ...options } as const;
  const store = await openStore({ ...base, ...own });
  onTestFinished(() => store.close());
  return store;
}

export type Store = Awaited<ReturnType<typeof open>>;

export async function order(store: Pick<Store, 'transact'>, count = 1) {
  for (let i = 0; i < count; i++) {
    await store.transact((tx) => {
      const id = tx.nextId('orders');
      tx.orders.insert({ id, buyer: `buyer-${id}@example.com`, cents: 1 });
    });
  }
}

/** Writes 100 orders with the previous release. */
export async function filled(log: LogPlan, projections: readonly Projection[] = [spent(1)]) {
  const store = await open(log, projections);
  await order(store, 100);
  await store.close();
  return log;
}

/** Opens version 2, stops its build halfway, and writes one more order. */
export async function building(log: LogPlan, options = {}, readers: readonly Projection[] = []) {
  const { onFold, reached, release } = holdBuild();
  const store = await open(log, [spent(2, { onFold }), ...readers], options);
  await reached;
  await order(store);
  return { store, release };
}

export async function built(store: Store, name?: string) {
  await store.waitForRebuilds();
  store.check({ report: true });
  return store.read((db) => centsIn(db, name));
}

export const broken = (isBroken = () => true) =>
  spent(2, {
    onFold(buyer) {
      if (isBroken()) throw new Error(`no price for ${buyer}`);
    },
  });
