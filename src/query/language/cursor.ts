import { MemoirError, show } from '../../platform/errors.js';
import { fromBase64Url, toBase64Url } from '../../codecs/bytes/base64url.js';
import { plainFromJson, plainToJson } from '../../codecs/values/plain-json.js';
import type { OrderTerm, Value } from '../checked-query.js';
import { compilePath } from '../engine/values.js';

// A cursor is a JSON list in base64url: the order as text, then for each term `[value]`, or `[]` for a missing value.

function orderText(order: readonly OrderTerm[]): string {
  return order.map(({ path, descending }) => (descending ? '-' : '+') + path.join('.')).join('');
}

/** The position after a row. */
export function cursorAfter(order: readonly OrderTerm[], row: unknown): string {
  const values = order.map(({ path }) => compilePath(path)(row));
  return cursorAt(order, values);
}

/** The same position, for an order whose fields have other names. */
export function renameCursor(cursor: string, from: readonly OrderTerm[], to: readonly OrderTerm[]): string {
  return cursorAt(to, readCursor(from, cursor));
}

function cursorAt(order: readonly OrderTerm[], values: readonly unknown[]): string {
  const lists = values.map((value) => (value === undefined ? [] : [value]));
  return toBase64Url(new TextEncoder().encode(plainToJson([orderText(order), ...lists])));
}

/** The values of the order at a cursor. @throws `TokenInvalid` */
export function readCursor(order: readonly OrderTerm[], cursor: unknown): readonly Value[] {
  try {
    const json: unknown = JSON.parse(new TextDecoder().decode(fromBase64Url(cursor as string)));
    const [text, ...lists] = plainFromJson(json) as [unknown, ...Value[][]];
    if (text === orderText(order) && lists.length === order.length) return lists.map(([value]) => value);
  } catch {
    // A cursor that cannot be decoded gets the same error as one for another order.
  }
  throw new MemoirError(
    'TokenInvalid',
    `${show(cursor)} is not a cursor of a query with this order: pass next unchanged`,
  );
}
