import { MemoirError, show } from '../../platform/errors.js';
import type { OrderTerm, Selection } from '../checked-query.js';
import { isParam, type OnParam } from './check-condition.js';
import { readCursor, turned } from './cursor.js';
import { invalidQuery } from './errors.js';
import type { Fields } from './to-data.js';

type Paging = Pick<Selection, 'order' | 'isBackward' | 'after' | 'offset' | 'limit'>;

/** Checks the options that choose a part of a list: `after`, `before`, `offset` and `limit`. */
export function checkPaging(order: readonly OrderTerm[], options: Fields, at: string, onParam: OnParam): Paging {
  const [limit, offset, after, before] = ['limit', 'offset', 'after', 'before'].map((name) =>
    isParam(options[name], `${at}.${name}`, onParam) ? undefined : options[name],
  );
  if (after !== undefined && before !== undefined) throw invalidQuery(`${at}.before`, 'cannot be combined with after');
  const direction = before === undefined ? { order } : turned({ order });
  const given = before === undefined ? after : before;
  const cursor = given === undefined ? undefined : readCursor(direction, given);
  if (cursor?.isTurned)
    throw new MemoirError('TokenInvalid', `${at}: pass the cursor next as after, and the cursor previous as before`);
  return {
    ...direction,
    after: cursor?.after,
    offset: checkCount(offset, `${at}.offset`),
    limit: checkCount(limit, `${at}.limit`) ?? Infinity,
  };
}

function checkCount(count: unknown, at: string): number | undefined {
  if (count === undefined || (typeof count === 'number' && Number.isSafeInteger(count) && count >= 0)) return count;
  throw invalidQuery(at, `must be a whole number from 0, got ${show(count)}`);
}
