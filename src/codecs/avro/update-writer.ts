import { generateShared } from '../../platform/runtime/generated-code.js';
import type { ByteWriter } from '../bytes/byte-writer.js';
import { COPY_EXCESS, copyBytes } from '../bytes/copy-bytes.js';
import type { WriteUpdate } from '../schema/update-writers.js';
import type { FieldShape, RecordShape } from '../shapes/shape.js';
import { codeOfField } from '../values/field-copier.js';
import { codeOfAvro, codeOfReserve, isWorthGenerating, roomOf, ROW_SCOPE, type Write } from './row-writer.js';

/** The generated function. Tables can share it, so it takes their avsc fallback writers as an argument. */
type GeneratedWriter = (before: unknown, after: unknown, to: ByteWriter, slow: readonly Write[]) => void;

/**
 * Compiles a writer of updates that encodes only the changed fields of the second row, and copies each run of unchanged
 * fields from the bytes of the first. Undefined where `rowWriter` is, and for rows with too many fields.
 *
 * @param slow avsc's writer for each field, the fallback for types that the generated code does not handle
 */
export function updateWriter({ fields }: RecordShape, slow: readonly Write[]): WriteUpdate | undefined {
  if (!isWorthGenerating(fields)) return undefined;
  // Field i of the first row begins at `start<i>`. The unchanged fields that are still to be copied begin at `run`.
  const codeOfChange = (field: FieldShape, i: number): string => `if (${codeOfIsChanged(field, i)}) {
      at = copyBytes(view, run, start${i}, view, at);
      run = start${i + 1};
      { ${codeOfAvro(field, i, 'room')} }
    }`;
  const code = `(row, after, to, slow) => {
    let at, bytes, view;
    let room = ${roomOf(fields)};
    ${codeOfReserve('room')}
    ${fields.map((field, i) => `const start${i} = at; ${codeOfAvro(field, i, 'room')}`).join('\n')}
    const start${fields.length} = at;
    to.at = at;
    to.long(1);
    room += at - start0 + ${COPY_EXCESS};
    ${codeOfReserve('room')}
    row = after;
    let run = start0;
    ${fields.map(codeOfChange).join('\n')}
    to.at = copyBytes(view, run, start${fields.length}, view, at);
  }`;
  const write = generateShared<GeneratedWriter>(code, { ...ROW_SCOPE, copyBytes });
  return write && ((before, after, to) => write(before, after, to, slow));
}

/** Compares a field of `row` with `item<i>`. `!==` is faster, but takes -0 for 0, which differ as doubles. */
function codeOfIsChanged(field: FieldShape, i: number): string {
  const value = codeOfField(field, 'row');
  const { kind } = field.shape;
  return kind === 'string' || kind === 'int' ? `${value} !== item${i}` : `!Object.is(${value}, item${i})`;
}
