import { MemoirError, show } from '../../platform/errors.js';
import { fromBase64Url, toBase64Url } from '../../codecs/bytes/base64url.js';
import { plainFromJson, plainToJson } from '../../codecs/values/plain-json.js';
import type { OrderTerm, Selection, Value } from '../checked-query.js';
import { compilePath } from '../engine/values.js';

// A cursor is a JSON list in base64url: the order as text, then for each term `[value]`, or `[]` for a missing value.
// In the cursor of a previous page, the text begins with `<`.

/** The order in which rows are read, and whether the result has them in reverse. */
type Direction = Pick<Selection, 'order' | 'isBackward'>;

/** Reverses the direction of reading, while keeping the order of the result. */
export function turned({ order, isBackward }: Direction): Direction {
  return { order: order.map((term) => ({ ...term, descending: !term.descending })), isBackward: !isBackward };
}

function textOf({ order, isBackward }: Direction): string {
  const termText = ({ path, descending }: OrderTerm): string => (descending ? '-' : '+') + path.join('.');
  return (isBackward ? '<' : '') + order.map(termText).join('');
}

/** Encodes the cursor after a row, in the direction of reading. */
export function cursorAfter(direction: Direction, sortKey: unknown): string {
  const values = direction.order.map(({ path }) => compilePath(path)(sortKey));
  return cursorAt(direction, values);
}

/** Re-encodes a cursor for the same order with renamed fields. */
export function renameCursor(cursor: string, from: Direction, to: Direction): string {
  const { isTurned, after } = readCursor(from, cursor);
  return cursorAt(isTurned ? turned(to) : to, after);
}

function cursorAt(direction: Direction, values: readonly unknown[]): string {
  const lists = values.map((value) => (value === undefined ? [] : [value]));
  return toBase64Url(new TextEncoder().encode(plainToJson([textOf(direction), ...lists])));
}

interface Cursor {
  /** The cursor's value for each order term. */
  readonly after: readonly Value[];
  /** True if the cursor pages in the opposite direction to the query. */
  readonly isTurned: boolean;
}

/** @throws `TokenInvalid` */
export function readCursor(direction: Direction, cursor: unknown): Cursor {
  try {
    const json: unknown = JSON.parse(new TextDecoder().decode(fromBase64Url(cursor as string)));
    const [text, ...lists] = plainFromJson(json) as [unknown, ...Value[][]];
    const isTurned = text !== textOf(direction);
    const hasOrder = !isTurned || text === textOf(turned(direction));
    if (hasOrder && lists.length === direction.order.length) return { after: lists.map(([value]) => value), isTurned };
  } catch {
    // A cursor that cannot be decoded gets the same error as one for another order.
  }
  throw new MemoirError(
    'TokenInvalid',
    `${show(cursor)} is not a cursor of a query with this order: pass next or previous unchanged`,
  );
}
