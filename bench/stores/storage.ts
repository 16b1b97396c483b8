import type { StoreLogs } from 'memoir/stores';

import { openTenants, type Tenant } from './tenants.js';

export const TEMPLATE = 'template';

/** Where the stores of one job are. */
export interface Storage {
  readonly logs: StoreLogs;
  /** Makes copies of the closed template with its wake-up time, named by `nameOf`. Returns the bytes of each. */
  copyTemplate(count: number): Promise<number>;
  /** Totals so far, such as statements. */
  counters(): Promise<Readonly<Record<string, number>>>;
  remove(): Promise<void>;
}

/** Creates closed stores with the same contents. Returns the bytes of each on the disk. */
export async function fill(storage: Storage, count: number, work: (store: Tenant) => Promise<void>): Promise<number> {
  const tenants = await openTenants(storage.logs);
  await tenants.use(TEMPLATE, work, { create: true });
  await tenants.close();
  return storage.copyTemplate(count);
}

/** What one of `count` operations costs: `ms`, `cpuMs` and the counters, each with a prefix. */
export async function costOf(
  storage: Storage,
  prefix: string,
  count: number,
  work: () => Promise<unknown>,
): Promise<Record<string, number>> {
  const before = await storage.counters();
  const used = process.cpuUsage();
  const begin = performance.now();
  await work();
  const ms = performance.now() - begin;
  const { user, system } = process.cpuUsage(used);
  const after = Object.entries({ ms, cpuMs: (user + system) / 1000, ...(await storage.counters()) });
  return Object.fromEntries(after.map(([name, value]) => [`${prefix}.${name}`, (value - (before[name] ?? 0)) / count]));
}
