import type { MemoirError } from '../../platform/errors.js';
import { errorWithHint } from '../../platform/hints.js';

/** The error for a part of a query; `path` locates it, e.g. `where.points.gte`. */
export function invalidQuery(path: string, problem: string, hint?: string): MemoirError {
  return errorWithHint('OptionInvalid', `${path}: ${problem}`, { reason: 'QueryInvalid', path }, hint);
}
