import { generateShared } from '../../platform/runtime/generated-code.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { FieldShape, Shape } from '../../codecs/shapes/shape.js';

/**
 * Reads the memory of a block of rows, and returns false if one may be missing.
 *
 * Rows lie in memory in the order of their insertion, so a scan has cache misses for each one. Those of a short loop
 * overlap; those of the caller's loop hardly do.
 */
export type Prefetch = (rows: readonly (Row | undefined)[], from: number, to: number) => boolean;

/** Words in a cache line of 64 bytes, and those that V8 stores before the fields of a row; the first is its class. */
const LINE_WORDS = 8;
const HEADER_WORDS = 3;

/** To read a field, V8 checks the row's class, which is in the first cache line. */
export function prefetchFor(shape: Shape): Prefetch {
  const names = shape.kind === 'record' ? namesToRead(shape.fields) : [];
  return (names.length === 0 ? undefined : generatePrefetch(names)) ?? prefetchHeaders;
}

/** The last field and every eighth one before it, so that every cache line of a row is read wherever it begins. */
function namesToRead(fields: readonly FieldShape[]): readonly string[] {
  const names: string[] = [];
  for (let i = fields.length - 1; i >= 0 && !fields[i]!.optional; i = Math.max(0, i - LINE_WORDS)) {
    names.push(fields[i]!.name);
    if (i + HEADER_WORDS <= LINE_WORDS) break;
  }
  return names;
}

function generatePrefetch(names: readonly string[]): Prefetch | undefined {
  const isMissing = (row: string): string =>
    names.map((name) => `${row}[${JSON.stringify(name)}] === undefined`).join(' || ');
  // Four per step take fewer instructions, so that more cache misses overlap. So does reading a missing row, which
  // throws, instead of testing for one.
  const code = `(rows, from, to) => {
    let missing = 0;
    let i = from;
    try {
      for (; i + 4 <= to; i += 4) {
        const a = rows[i], b = rows[i + 1], c = rows[i + 2], d = rows[i + 3];
        if (${['a', 'b', 'c', 'd'].map(isMissing).join(' || ')}) missing++;
      }
      for (; i < to; i++) if (${isMissing('rows[i]')}) missing++;
    } catch {
      return false;
    }
    return missing === 0;
  }`;
  // V8 discards the compiled code of callers when another function takes the place of the one that it has inlined.
  return generateShared<Prefetch>(code, {});
}

function prefetchHeaders(rows: readonly (Row | undefined)[], from: number, to: number): boolean {
  let missing = 0;
  // The check for numbers is the shortest one that reads the header of a row.
  for (let i = from; i < to; i++) if (rows[i] === undefined || typeof rows[i] === 'number') missing++;
  return missing === 0;
}
