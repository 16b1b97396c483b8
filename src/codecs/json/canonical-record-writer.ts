import { generate, numbered } from '../../platform/runtime/generated-code.js';
import { SHORT, type ByteWriter } from '../bytes/byte-writer.js';
import { codeOfBytes } from '../bytes/constant-bytes.js';
import { TAG } from '../values/canonical-bytes.js';
import {
  CANONICAL_SCOPE,
  codeOfCanonicalCall,
  codeOfCanonicalRecord,
  codeOfNumber,
  codeOfTexts,
  type ValueCode,
} from '../values/canonical-record-code.js';
import { codeOfField, get } from '../values/field-copier.js';
import { getOwn } from '../values/plain-data.js';
import { writeJsonNumber, writeJsonString, writeStrings } from './json-scalars.js';
import { close, labelOf, OBJECT, OBJECT_END, type JsonField } from './record-writer.js';

type Row = Readonly<Record<string, unknown>>;

/** Writes the JSON of a record, and its canonical encoding to another writer. */
export type WriteWithCanonical = (value: Row, to: ByteWriter, canonical: ByteWriter) => void;

/**
 * Compiles a writer that reads each field and encodes each string only once: most strings have the same bytes in both
 * encodings. Returns undefined where code cannot be generated.
 */
export function canonicalRecordWriter(fields: readonly JsonField[]): WriteWithCanonical | undefined {
  const codeOf = (i: number): ValueCode | undefined => {
    const { write } = fields[i]!;
    if (write === writeJsonNumber) return codeOfNumber(i);
    if (write === writeStrings) return codeOfTexts(i);
    if (write !== writeJsonString) return undefined;
    const copy = `canonical.stringFrom(to.bytes, from${i}, end${i});`;
    const other = codeOfCanonicalCall(`if (from${i} < 0) canonical.string(item${i}); else ${copy}`);
    const rest = `const length${i} = end${i} - from${i};
      if (from${i} >= 0 && length${i} < ${SHORT}) {
        into.setUint8(end, 2 * length${i});
        end = copyBytes(from, from${i}, end${i}, into, end + 1);
      } else { ${other} }`;
    return { tag: TAG.string, rest };
  };
  const code = `(value, to, canonical) => {
    const start = to.at;
    let at, view;
    ${fields.map(codeOfJson).join('\n')}
    close(to, start, ${OBJECT}, ${OBJECT_END});
    ${codeOfCanonicalRecord(fields, codeOf)}
  }`;
  const writers = fields.map(({ write }) => write);
  return generate(code, { get, getOwn, close, ...CANONICAL_SCOPE, ...numbered('write', writers) });
}

/** Writes a field as JSON, and keeps the offsets of a string's text. */
function codeOfJson(field: JsonField, i: number): string {
  const { name, write } = field;
  const isString = write === writeJsonString;
  return `const item${i} = ${codeOfField(field)};
    ${isString ? `let from${i} = 0, end${i} = 0;` : ''}
    if (item${i} !== undefined) {
      ${codeOfBytes(labelOf(name))}
      ${isString ? `from${i} = write${i}(item${i}, to); end${i} = to.at - 1;` : `write${i}(item${i}, to);`}
    }`;
}
