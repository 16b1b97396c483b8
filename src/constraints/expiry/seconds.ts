import type { TableDefinition } from '../../codecs/definitions/table.js';
import { getOwn } from '../../codecs/values/plain-data.js';
import { MemoirError, show } from '../../platform/errors.js';

/** March 1973 in milliseconds, and the year 5138 in seconds. */
const EARLIEST_TIME = 1e11;

/** What an error asks for in place of a time in seconds. */
export const MILLISECONDS = 'milliseconds since 1970, such as `seconds * 1000` or `tx.at + delay`';

/** True for a time in seconds, and for a duration. 0 and below are in the past in any unit. */
export function isInSeconds(time: number, now: number): boolean {
  return time > 0 && time < EARLIEST_TIME && now >= EARLIEST_TIME;
}

/** Refuses to write an expiry time in seconds. A row can keep the one that it has, until an upgrade converts it. */
export function expiryCheck(table: string, path: string): TableDefinition['checkExpiry'] {
  return (before, row, now) => {
    const value = getOwn(row, path);
    const time = Number(value);
    if (!isInSeconds(time, now) || (before !== undefined && Number(getOwn(before, path)) === time)) return;
    const message = `a row of ${table} expires at ${path}, which must be ${MILLISECONDS}, got ${show(value)}`;
    throw new MemoirError('RowInvalid', message, { table, path });
  };
}
