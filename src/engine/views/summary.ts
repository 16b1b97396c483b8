import type { Row } from '../../codecs/definitions/index-definition.js';
import type { MemoirError } from '../../platform/errors.js';

/** The key of the method that tells `console.log` what to show. Node, Bun and Deno look it up by this name. */
export const INSPECT = Symbol.for('nodejs.util.inspect.custom');

const ROWS_SHOWN = 5;

/** Shown without quotes. */
const MORE = { [INSPECT]: () => '...' };

/**
 * Returns an object that `console.log` shows as `name { … }`, with the caller's colors and depth. Never throws.
 *
 * @param parts functions that return fields to show; if one throws, its error code is shown and the rest are skipped
 */
export function summary(name: string, ...parts: readonly (() => object)[]): object {
  // oxlint-disable-next-line typescript/no-extraneous-class -- Only its name matters.
  const shown = new (Object.defineProperty(class {}, 'name', { value: name }))();
  try {
    for (const part of parts) Object.assign(shown, part());
  } catch (error) {
    Object.assign(shown, { unreadable: codeOf(error) });
  }
  return shown;
}

/** The result of `size` for each table, or the code of its error, such as for a projection that is not up to date. */
export function sizesOf(names: Iterable<string>, size: (name: string) => number): object {
  const sizeOrCode = (name: string): number | string => {
    try {
      return size(name);
    } catch (error) {
      return codeOf(error);
    }
  };
  return { sizes: Object.fromEntries(Array.from(names, (name) => [name, sizeOrCode(name)])) };
}

/** The first few rows, and a mark if there are more. */
export function firstRows(rows: Iterable<Row>): object {
  const shown: object[] = [];
  for (const row of rows) {
    if (shown.length === ROWS_SHOWN) return { rows: [...shown, MORE] };
    shown.push(row);
  }
  return { rows: shown };
}

function codeOf(error: unknown): string {
  return (error as Partial<MemoirError>).code ?? String(error);
}
