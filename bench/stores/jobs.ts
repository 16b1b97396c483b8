import type { Order } from '../harness/launch.js';

/** The environment variable with the URL of PostgreSQL. */
export const POSTGRES_URL = 'MEMOIR_BENCH_STORES_URL';

export interface StoresOrder extends Order {
  readonly part: 'load' | 'costs' | 'commits' | 'waking' | 'estimate';
  readonly log: 'folders' | 'postgres';
  readonly stores: number;
  readonly open: number;
  /** Calls, seconds of idling, or commits of each store: what the part repeats. */
  readonly repeats: number;
  readonly titleLength?: number;
}

/** @param scale 1 for the full form @param heap the limit under load, in MiB */
export function jobsOn(log: StoresOrder['log'], scale: number, heap: number): readonly StoresOrder[] {
  const scaled = (full: number): number => Math.ceil(full * scale);
  const isSmoke = scale < 0.1;
  const base = { log, rows: 100, heap: 4096, stores: scaled(2000), open: scaled(2000), repeats: 0 };
  const shapes = [
    { stores: 200 },
    { stores: 4, rows: 20_000 },
    { stores: 4, repeats: 10_000 },
    { stores: 20, titleLength: 10_000 },
  ];
  return [
    { ...base, part: 'load', heap, stores: scaled(100_000), repeats: scaled(20_000) },
    { ...base, part: 'costs', repeats: isSmoke ? 0.1 : 4 },
    { ...base, part: 'commits', stores: isSmoke ? 4 : 60, repeats: isSmoke ? 1 : 40 },
    { ...base, part: 'waking' },
    ...(isSmoke ? [{ repeats: 10 }] : shapes).map((shape) => ({ ...base, part: 'estimate' as const, ...shape })),
  ];
}
