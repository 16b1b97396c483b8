// A projection with 100 rows, and a release with another type in its table, which is rolled back.
import { createHash } from 'node:crypto';

import { openStore, projection, table, type LogPlan, type MemoirError } from 'memoir';
import { expect } from 'vitest';
import * as z from 'zod';

const Invoice = z.object({ id: z.int(), text: z.string(), total: z.int() });
const events = { Issued: z.object({ id: z.int() }) };
export const ROWS = 100;

/** @param bytes the size of all rows in JSON. A batch that lists them as unchanged has twice that size. */
export function invoiceReleases(log: LogPlan, bytes: number) {
  const outputLength = Math.floor(bytes / ROWS / 2);
  const textOf = (id: number) => createHash('shake256', { outputLength }).update(String(id)).digest('hex');
  const reasons: unknown[] = [];
  const onError = (error: unknown) => reasons.push((error as MemoirError).reason ?? (error as MemoirError).code);

  function optionsOf(version: number) {
    const row = (version === 1 ? Invoice : Invoice.extend({ total: z.string() })) as typeof Invoice;
    const total = (version === 1 ? 5 : '5 EUR') as number;
    const invoices = projection({
      name: 'invoices',
      version,
      events,
      tables: { invoices: table(row, { primaryKey: 'id' }) },
      on: { Issued: (tx, { data: { id } }) => void tx.invoices.put({ id, text: textOf(id), total }) },
    });
    return { events, projections: [invoices], log, retain: 'all', onError } as const;
  }

  const open = (version: number, options: object = {}) =>
    openStore({ ...optionsOf(version), projectionPast: 'recorded', ...options });
  type Store = Awaited<ReturnType<typeof open>>;
  const issue = (store: Store, from: number, count = 1) =>
    store.transact((tx) => {
      for (let id = from; id < from + count; id++) tx.emit('Issued', { id });
    });

  return {
    reasons,
    optionsOf,
    open,
    issue,

    /** Writes all rows but one with the first release. */
    async fill(): Promise<void> {
      await using store = await open(1);
      await issue(store, 1, ROWS - 1);
    },

    /** Writes the last row with the second release, and saves a snapshot that the first one cannot read. */
    async interrupt(canary: Store): Promise<void> {
      await issue(canary, ROWS);
      await canary.saveSnapshot();
      await canary.close();
    },

    /** What a process finds that starts now. */
    async rowsAtStart(): Promise<number | string> {
      await using store = await open(1, { readOnly: true });
      return rowsIn(store);
    },
  };
}

/** The number of rows, or the code of the refusal. */
export function rowsIn(store: { read(body: (db: { invoices: { size: number } }) => number): number }): number | string {
  try {
    return store.read((db) => db.invoices.size);
  } catch (error) {
    return (error as MemoirError).code;
  }
}

export function whenWriter(store: object): Promise<void> {
  return expect.poll(() => Reflect.get(store, 'role'), { timeout: 20_000 }).toBe('writer');
}

/** Rolls back on a shared log with one writer. Returns a process that has all rows, and is about to take over. */
export async function rollBack({ open, issue, interrupt }: ReturnType<typeof invoiceReleases>) {
  await using first = await open(1);
  await issue(first, 1, ROWS - 1);
  await using canary = await open(2);
  await first.close();
  await whenWriter(canary);
  const running = await open(1);
  await interrupt(canary);
  return running;
}
