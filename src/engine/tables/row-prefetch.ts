import { generateShared } from '../../platform/runtime/generated-code.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { FieldShape, Shape } from '../../codecs/shapes/shape.js';

/**
 * Prefetches a block of rows into the CPU cache. Returns false if a row may be missing.
 *
 * Rows lie in memory in insertion order, so a scan has a cache miss for each row. In this tight loop the misses
 * overlap, whereas in the caller's loop they hardly would.
 */
export type Prefetch = (rows: readonly (Row | undefined)[], from: number, to: number) => boolean;

/** Words in a cache line of 64 bytes, and those that V8 stores before the fields of a row; the first is its class. */
const LINE_WORDS = 8;
const HEADER_WORDS = 3;

/** Creates a `Prefetch` for a shape. Any field read also loads the first cache line, for V8's hidden class check. */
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
  // Fewer instructions let more cache misses overlap. So the loop is unrolled four times, and catches the error from a
  // missing row instead of testing each row.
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
  // Share the function between tables, because V8 deoptimises a caller when an inlined callee changes.
  return generateShared<Prefetch>(code, {});
}

function prefetchHeaders(rows: readonly (Row | undefined)[], from: number, to: number): boolean {
  let missing = 0;
  // The `typeof` test is the cheapest way to load a row's object header into the CPU cache.
  for (let i = from; i < to; i++) if (rows[i] === undefined || typeof rows[i] === 'number') missing++;
  return missing === 0;
}
