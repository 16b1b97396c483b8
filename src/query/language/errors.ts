import { MemoirError } from '../../platform/errors.js';

/** The error for a part of a query; `path` locates it, e.g. `where.points.gte`. */
export function invalidQuery(path: string, problem: string): MemoirError {
  return new MemoirError('OptionInvalid', `${path}: ${problem}`, { reason: 'QueryInvalid', path });
}
