import type { AnyBatch, AnyChange } from '../../../log/batch.js';
import type { AnyBody } from '../../../txn/transaction-runner.js';
import { PublicTransaction } from '../../../txn/transaction.js';
import { changeOf } from '../../../txn/writes/row-change.js';
import type { ReplayTarget } from './replay-target.js';

const ROLLBACK = new Error('the trial run has ended');

/** What a handler would save if its rows still had their corrections. A first run finds these rows. See ADR 095. */
export function trialRun(target: ReplayTarget, original: AnyBatch, body: AnyBody, rows?: AnyChange[]): AnyChange[] {
  if (target.overwrittenTables.size === 0 || rows?.length === 0) return [];
  const saved: AnyChange[] = [];
  try {
    target.commit(original, {}, (facade) => {
      const tx = PublicTransaction.openOf(facade);
      for (const { table, before } of rows ?? []) tx.writer(table).put(before);
      // Watch the statements, because saving a row as it is makes no change.
      for (const table of target.overwrittenTables)
        for (const statement of ['insert', 'put', 'update'] as const) {
          const write = tx.writer(table)[statement].bind(tx.writer(table));
          tx.writer(table)[statement] = (first: unknown, second?: unknown) => {
            const row = write(first, second);
            const change = changeOf(tx.engine.tables.get(table)!, row, row);
            const before = target.differentRows.find(change)?.after;
            if (before !== undefined) saved.push({ ...change, before });
            return row;
          };
        }
      body(facade);
      throw ROLLBACK;
    });
  } catch (error) {
    if (error !== ROLLBACK) return [];
  }
  return rows === undefined ? trialRun(target, original, body, saved) : saved;
}
