import { generateShared } from '../../platform/runtime/generated-code.js';
import type { ByteWriter } from '../bytes/byte-writer.js';
import type { RecordShape, Shape } from '../shapes/shape.js';
import { TAG } from '../values/canonical-bytes.js';
import { CANONICAL_SCOPE, codeOfCanonicalRecord, codeOfNumber, codeOfTexts } from '../values/canonical-record-code.js';
import type { ValueCode } from '../values/canonical-record-code.js';
import { codeOfRow, ROW_SCOPE, type Write } from './row-writer.js';

/** Writes the Avro encoding of a row, and its canonical encoding to another writer. */
export type WriteWithCanonical = (row: unknown, to: ByteWriter, canonical: ByteWriter) => void;

/** The generated function. Tables can share it, so it takes their avsc fallback writers as an argument. */
type GeneratedWriter = (...args: [...Parameters<WriteWithCanonical>, slow: readonly Write[]]) => void;

/**
 * Compiles a writer that reads each field and encodes each string only once: Avro and the canonical encoding write
 * strings alike. Undefined where code cannot be generated.
 *
 * @param slow avsc's writer for each field, the fallback for types that the generated code does not handle
 */
export function canonicalRowWriter({ fields }: RecordShape, slow: readonly Write[]): WriteWithCanonical | undefined {
  const code = `(row, to, canonical, slow) => {
    const start = to.at;
    ${codeOfRow(fields)}
    ${codeOfCanonicalRecord(fields, (i) => codeOfValue(fields[i]!.shape, i))}
  }`;
  const write = generateShared<GeneratedWriter>(code, { ...ROW_SCOPE, ...CANONICAL_SCOPE });
  return write && ((row, to, canonical) => write(row, to, canonical, slow));
}

function codeOfValue(shape: Shape, i: number): ValueCode | undefined {
  if (shape.kind === 'number' || shape.kind === 'int') return codeOfNumber(i);
  if (shape.kind === 'list' && shape.item.kind === 'string') return codeOfTexts(i);
  if (shape.kind !== 'string') return undefined;
  return { tag: TAG.string, rest: `end = copyBytes(from, from${i}, end${i}, into, end);` };
}
