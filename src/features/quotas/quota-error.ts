import { MemoirError } from '../../platform/errors.js';
import type { Engine } from '../../projections/tables/engine.js';
import type { Quotas } from './quotas.js';

/** The error if the running transaction exceeds a limit of the store or of a table. */
export function quotaError({ tables }: Engine, quotas: Quotas): MemoirError | undefined {
  const exceeded = quotas.exceeded(tables);
  if (exceeded === undefined) return undefined;
  const { table, unit, limit, actual, added } = exceeded;
  return new MemoirError(
    'BatchTooLarge',
    `${table ?? 'the store'} has ${actual} ${unit}, the transaction adds ${added}, and limits.${unit} is ${limit}: ` +
      'delete rows first, or raise the limit',
    { reason: 'QuotaExceeded', ...(table !== undefined && { table }), limit, actual, requested: added },
  );
}
