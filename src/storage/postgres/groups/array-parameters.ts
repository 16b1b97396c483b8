/** The oid of the type `bytea`. */
const BYTEA = 17;

/**
 * A `bytea[]` in the binary format, in which `pg` sends every `Buffer`. As text, it would have twice the size. The
 * layout is that of `array_recv` in src/backend/utils/adt/arrayfuncs.c.
 */
export function byteaArray(elements: readonly Uint8Array[]): Buffer {
  // Dimensions, flags, the type of the elements, their number, and the first subscript.
  const header = [1, 0, BYTEA, elements.length, 1];
  const bytes = Buffer.allocUnsafe(elements.reduce((sum, { length }) => sum + 4 + length, 4 * header.length));
  let at = 0;
  for (const field of header) at = bytes.writeInt32BE(field, at);
  for (const element of elements) {
    at = bytes.writeInt32BE(element.length, at);
    bytes.set(element, at);
    at += element.length;
  }
  return bytes;
}

/**
 * Builds an `unnest` call. Subqueries hide the array lengths from the planner: with thousands of rows, the estimated
 * cost would exceed `jit_above_cost`, and the server would compile every statement ("When to JIT?" in the manual).
 */
export function unnest(...arrays: readonly string[]): string {
  return `unnest(${arrays.map((array) => `(select ${array})`).join(', ')})`;
}
