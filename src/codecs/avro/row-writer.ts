import { generateShared } from '../../platform/runtime/generated-code.js';
import { SHORT, writeShort, type ByteWriter } from '../bytes/byte-writer.js';
import type { RowCoder } from '../schema/byte-codec.js';
import type { FieldShape, RecordShape, Shape } from '../shapes/shape.js';
import { codeOfField, get } from '../values/field-copier.js';
import { getOwn } from '../values/plain-data.js';

export type Write = RowCoder['write'];

/** The generated function. Tables can share it, so it takes their avsc fallback writers as an argument. */
type GeneratedWriter = (row: unknown, to: ByteWriter, slow: readonly Write[]) => void;

/** Integers below this are written the same way by `ByteWriter` and avsc. */
const INT_MAX = 2 ** 52;

/** Enums with more values are left to avsc, whose map lookup is then faster. */
const ENUM_VALUES_MAX = 16;

/** The values that `codeOfRow` uses. */
export const ROW_SCOPE = { get, getOwn, writeShort, writeTexts };

/**
 * Compiles a writer of rows that makes the same bytes as avsc in half the time. Undefined where code cannot be
 * generated, and if avsc has to write more than a quarter of the fields: it is faster with a whole row than with single
 * fields.
 *
 * @param slow avsc's writer for each field, the fallback for types that the generated code does not handle
 */
export function rowWriter({ fields }: RecordShape, slow: readonly Write[]): Write | undefined {
  const left = fields.filter(({ shape }) => codeOfRequired(shape, 0, '', () => '') === undefined);
  if (4 * left.length > fields.length) return undefined;
  const write = generateShared<GeneratedWriter>(`(row, to, slow) => { ${codeOfRow(fields)} }`, ROW_SCOPE);
  return write && ((row, to) => write(row, to, slow));
}

/**
 * Generates code that writes `row` to `to`, falling back to `slow`. The code reads field i into `item<i>`. For a
 * string, it saves the byte range, including the length prefix, in `from<i>` and `end<i>`.
 *
 * The code keeps the writer's state in local variables, and reserves space for all short fields together. Calling
 * `ByteWriter` for each value takes a third longer.
 */
export function codeOfRow(fields: readonly FieldShape[]): string {
  // The branch of an optional field takes a byte.
  const room = (1 + SHORT) * fields.length;
  const codeOfCall = (call: string): string => `to.at = at; ${call} to.reserve(${room}); ({ at, bytes, view } = to);`;
  return `to.reserve(${room});
    let { at, bytes, view } = to;
    ${fields.map((field, i) => codeOfAvro(field, i, codeOfCall)).join('\n')}
    to.at = at;`;
}

function codeOfAvro(field: FieldShape, i: number, codeOfCall: (call: string) => string): string {
  const item = `item${i}`;
  const slow = codeOfCall(`slow[${i}](${item}, to);`);
  // For an optional field, the avsc fallback writes the branch index itself, so `at--` takes ours back.
  const fast = codeOfRequired(field.shape, i, field.optional ? `at--; ${slow}` : slow, codeOfCall);
  const isBranch = field.optional && fast !== undefined;
  return `const ${item} = ${codeOfField(field, 'row')};
    ${field.shape.kind === 'string' ? `let from${i} = 0, end${i} = 0;` : ''}
    ${isBranch ? `if (${item} === undefined) bytes[at++] = 0; else { bytes[at++] = 2; ${fast} }` : (fast ?? slow)}`;
}

/** Undefined for a type that only the slow writer can write. */
function codeOfRequired(
  shape: Shape,
  i: number,
  slow: string,
  codeOfCall: (call: string) => string,
): string | undefined {
  const item = `item${i}`;
  const codeOfInt = (value: string): string =>
    `if (Math.abs(${value}) < ${INT_MAX}) { ${codeOfCall(`to.long(${value});`)} } else { ${slow} }`;
  switch (shape.kind) {
    case 'string':
      return `from${i} = at; at = writeShort(${item}, bytes, at);
        if (at < 0) { at = from${i}; ${codeOfCall(`to.string(${item});`)} } end${i} = at;`;
    case 'boolean':
      return `bytes[at++] = ${item} ? 1 : 0;`;
    case 'number':
      // NaN uses the fallback writer, because its bit pattern depends on the platform.
      return `if (${item} === ${item}) { view.setFloat64(at, ${item}, true); at += 8; } else { ${slow} }`;
    case 'int':
      return codeOfInt(item);
    case 'date':
      return codeOfInt(`${item}.getTime()`);
    case 'enum': {
      const { values } = shape;
      if (values.length > ENUM_VALUES_MAX || values.some((value) => typeof value !== 'string')) return undefined;
      const tests = values.slice(1).map((value, index) => `${item} === ${JSON.stringify(value)} ? ${2 * index + 2} : `);
      return `bytes[at++] = ${tests.join('')}0;`;
    }
    case 'list':
      return shape.item.kind === 'string' ? codeOfCall(`writeTexts(${item}, to);`) : undefined;
    default:
      return undefined;
  }
}

function writeTexts(value: readonly string[], to: ByteWriter): void {
  if (value.length > 0) to.long(value.length);
  for (let i = 0; i < value.length; i++) to.string(value[i]!);
  to.byte(0);
}
