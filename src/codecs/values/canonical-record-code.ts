import { ByteWriter } from '../bytes/byte-writer.js';
import { codeOfWords } from '../bytes/constant-bytes.js';
import { COPY_EXCESS, copyBytes } from '../bytes/copy-bytes.js';
import { TAG, writeCanonical } from './canonical-bytes.js';

/** The functions that the code uses. */
export const CANONICAL_SCOPE = { copyBytes, writeCanonical, writeCanonicalTexts };

/** How to append a value: its tag, and code for the rest. */
export interface ValueCode {
  readonly tag: number;
  readonly rest: string;
}

/** The most bytes of a field besides its name and the text of a string: a tag, a number, or the length of a string. */
const FIELD_BYTES = 11;

/** Wraps the code of a call that appends to `canonical`, syncing the local variables before and after it. */
export function codeOfCanonicalCall(call: string): string {
  return `canonical.at = end; ${call} canonical.reserve(room); end = canonical.at; into = canonical.view;`;
}

/** The code for the list of strings in `item<field>`. */
export function codeOfTexts(field: number): ValueCode {
  return { tag: TAG.list, rest: codeOfCanonicalCall(`writeCanonicalTexts(item${field}, canonical);`) };
}

function writeCanonicalTexts(value: readonly string[], canonical: ByteWriter): void {
  canonical.long(value.length);
  for (let i = 0; i < value.length; i++) {
    canonical.byte(TAG.string);
    canonical.string(value[i]!);
  }
}

/** The code for the number in `item<field>`. */
export function codeOfNumber(field: number): ValueCode {
  const item = `item${field}`;
  const rest = `if (${item} === ${item}) { into.setFloat64(end, ${item}, true); end += 8; }
    else into.setUint8(end - 1, ${TAG.nan});`;
  return { tag: TAG.number, rest };
}

/**
 * Returns code that appends the canonical encoding of a record to `canonical`. It uses these variables:
 * - `item0`, `item1` …: the values of the fields
 * - `to`: a writer that has written another encoding of the record since `start`, with the same text of strings
 * - `from`: a view of its bytes
 * - `into` and `end`: a view of the bytes of `canonical`, and the offset of the next value
 * - `room`: enough bytes for all that the code writes without a call, with the text of all strings
 *
 * @param codeOf returns faster code for a field than a call of `writeCanonical`
 */
export function codeOfCanonicalRecord(
  fields: readonly { readonly name: string; readonly optional: boolean }[],
  codeOf: (field: number) => ValueCode | undefined,
): string {
  let room = COPY_EXCESS;
  // Sorted by name in UTF-16 order, like `toSorted` does without a function.
  const sorted = fields.map((field, i) => ({ ...field, i })).toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const steps = sorted.map(({ name, optional, i }) => {
    const value = codeOf(i);
    const label = new ByteWriter(32);
    label.string(name);
    if (value !== undefined) label.byte(value.tag);
    room += label.at + FIELD_BYTES;
    const rest = value?.rest ?? codeOfCanonicalCall(`writeCanonical(item${i}, canonical);`);
    const code = `${codeOfWords(label.since(0), 'into', 'end')} end += ${label.at}; ${rest}`;
    return optional ? `if (item${i} !== undefined) { ${code} }` : code;
  });
  const absent = fields.map(({ optional }, i) => (optional ? ` - (item${i} === undefined ? 1 : 0)` : ''));
  const count = `${fields.length}${absent.join('')}`;
  return `to.reserve(${COPY_EXCESS});
    const from = to.view;
    const room = to.at - start + ${room};
    canonical.byte(${TAG.object});
    canonical.long(${count});
    canonical.reserve(room);
    let end = canonical.at, into = canonical.view;
    ${steps.join('\n')}
    canonical.at = end;`;
}
