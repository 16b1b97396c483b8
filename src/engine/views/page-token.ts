import { MemoirError, show } from '../../platform/errors.js';
import { fromBase64Url, toBase64Url } from '../../codecs/bytes/base64url.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { decodeKey, encodeKey } from '../../codecs/keys/key-encoding.js';
import type { Key } from '../../codecs/keys/key.js';
import { compareBounds, type RangeBound, type KeyInterval } from '../../codecs/keys/key-range.js';
import type { PageToken } from './view-types.js';
import type { ScanPlan } from './scan-iterator.js';
import type { ReadContext } from './read-context.js';

export function tokenAfter(last: Key, { lineage, offset }: ReadContext): PageToken {
  return { lineage, offset, key: toBase64Url(encodeKey(last)) };
}

/** Narrows a scan's range to after a token. A forged token cannot widen it. @throws `LineageChanged`, `TokenInvalid` */
export function intervalAfter(token: PageToken, { interval, reverse }: ScanPlan, context: ReadContext): KeyInterval {
  const parts = keyOfToken(token, context);
  const bound: RangeBound = { parts, side: reverse ? -1 : 1, isPrefix: false };
  const { low, high } = interval;
  if (reverse) return { low, high: compareBounds(bound, high) < 0 ? bound : high };
  return { low: compareBounds(bound, low) > 0 ? bound : low, high };
}

/** True if a row with several index entries was on an earlier page: its first entry in the range is not in the rest. */
export function wasOnEarlierPage(row: Row, { index, interval, reverse }: ScanPlan, rest: KeyInterval): boolean {
  if (!index.plan.multi) return false;
  const keys = index.keysOf(row).filter((key) => contains(interval, key));
  const first = reverse ? keys.at(-1) : keys[0];
  return first !== undefined && !contains(rest, first);
}

function contains({ low, high }: KeyInterval, parts: Key): boolean {
  const key: RangeBound = { parts, side: 0, isPrefix: false };
  return compareBounds(low, key) < 0 && compareBounds(key, high) < 0;
}

function keyOfToken(token: unknown, context: ReadContext): Key {
  const { lineage, offset, key } = (typeof token === 'object' && token !== null ? token : {}) as Partial<PageToken>;
  if (typeof lineage !== 'string' || typeof offset !== 'number' || typeof key !== 'string')
    throw new MemoirError('TokenInvalid', `after must be the \`next\` of the previous page, got ${show(token)}`);
  if (lineage !== context.lineage) {
    throw new MemoirError(
      'LineageChanged',
      `the page token is from log ${show(lineage)}, but this is log ${context.lineage}. Start again at the first page`,
      { lineage: context.lineage, requested: lineage },
    );
  }
  if (offset !== context.offset) {
    throw new MemoirError(
      'TokenInvalid',
      `the page token is for offset ${offset}, but this view is at ${context.offset}. Read from store.asOf(token)`,
      { offset: context.offset, requested: offset },
    );
  }
  return decodeKey(fromBase64Url(key));
}
