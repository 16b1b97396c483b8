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
export const ROW_SCOPE = { get, getOwn, writeShort, writeInt32, writeTexts };

/**
 * Compiles a writer of rows that makes the same bytes as avsc in half the time. Undefined where code cannot be
 * generated, or is not worth generating.
 *
 * @param slow avsc's writer for each field, the fallback for types that the generated code does not handle
 */
export function rowWriter({ fields }: RecordShape, slow: readonly Write[]): Write | undefined {
  if (!isWorthGenerating(fields)) return undefined;
  const write = generateShared<GeneratedWriter>(`(row, to, slow) => { ${codeOfRow(fields)} }`, ROW_SCOPE);
  return write && ((row, to) => write(row, to, slow));
}

/** False if avsc has to write more than a quarter of the fields: it is then faster with the whole row. */
export function isWorthGenerating(fields: readonly FieldShape[]): boolean {
  const left = fields.filter((field) => codeOfFast(field, 0, '', '') === undefined);
  return 4 * left.length <= fields.length;
}

/**
 * Generates code that writes `row` to `to`, falling back to `slow`. The code reads field i into `item<i>`. For a
 * string, it saves the byte range, including the length prefix, in `from<i>` and `end<i>`.
 *
 * The code keeps the writer's state in local variables, and reserves space for all short fields together. Calling
 * `ByteWriter` for each value takes a third longer.
 */
export function codeOfRow(fields: readonly FieldShape[]): string {
  const room = String(roomOf(fields));
  return `let at, bytes, view;
    ${codeOfReserve(room)}
    ${fields.map((field, i) => codeOfAvro(field, i, room)).join('\n')}
    to.at = at;`;
}

/** The bytes that the fields take if all are short. The branch of an optional or nullable field takes a byte. */
export function roomOf(fields: readonly FieldShape[]): number {
  return (1 + SHORT) * fields.length;
}

/** Reserves space, and loads the writer's state into the local variables. */
export function codeOfReserve(room: string): string {
  return `to.reserve(${room}); ({ at, bytes, view } = to);`;
}

/** Runs code that uses the writer itself. */
function codeOfCall(call: string, room: string): string {
  return `to.at = at; ${call} ${codeOfReserve(room)}`;
}

/** Generates the code for one field. @param room the code for the number of bytes that must remain reserved */
export function codeOfAvro(field: FieldShape, i: number, room: string): string {
  const slow = codeOfCall(`slow[${i}](item${i}, to);`, room);
  return `const item${i} = ${codeOfField(field, 'row')};
    ${codeOfFast(field, i, slow, room) ?? slow}`;
}

/** Undefined for a field that only the slow writer can write. */
function codeOfFast({ shape, optional }: FieldShape, i: number, slow: string, room: string): string | undefined {
  const nullable = optional ? undefined : withoutNull(shape);
  const range = (nullable ?? shape).kind === 'string' ? `let from${i} = 0, end${i} = 0;` : '';
  const hasBranch = optional || nullable !== undefined;
  // The avsc fallback writes the branch index itself, so `at--` takes ours back.
  const value = codeOfRequired(nullable ?? shape, i, hasBranch ? `at--; ${slow}` : slow, room);
  if (value === undefined) return undefined;
  if (!hasBranch) return `${range} ${value}`;
  const empty = optional ? 'undefined' : 'null';
  return `${range} if (item${i} === ${empty}) bytes[at++] = 0; else { bytes[at++] = 2; ${value} }`;
}

/** The other branch of a union of null and one shape. */
function withoutNull(shape: Shape): Shape | undefined {
  const isNullable = shape.kind === 'union' && shape.branches.length === 2 && shape.branches[0]!.kind === 'null';
  return isNullable ? shape.branches[1] : undefined;
}

/** Undefined for a type that only the slow writer can write. */
function codeOfRequired(shape: Shape, i: number, slow: string, room: string): string | undefined {
  const item = `item${i}`;
  const codeOfInt = (value: string): string =>
    `if (Math.abs(${value}) < ${INT_MAX}) { ${codeOfCall(`to.long(${value});`, room)} } else { ${slow} }`;
  switch (shape.kind) {
    case 'string':
      return `from${i} = at; at = writeShort(${item}, bytes, at);
        if (at < 0) { at = from${i}; ${codeOfCall(`to.string(${item});`, room)} } end${i} = at;`;
    case 'boolean':
      return `bytes[at++] = ${item} ? 1 : 0;`;
    case 'number':
      // NaN uses the fallback writer, because its bit pattern depends on the platform.
      return `if (${item} === ${item}) { view.setFloat64(at, ${item}, true); at += 8; } else { ${slow} }`;
    case 'int':
      return `if ((${item} | 0) === ${item}) at = writeInt32(${item}, bytes, at); else ${codeOfInt(item)}`;
    case 'date':
      return codeOfInt(`${item}.getTime()`);
    case 'enum': {
      const { values } = shape;
      if (values.length > ENUM_VALUES_MAX || values.some((value) => typeof value !== 'string')) return undefined;
      const tests = values.slice(1).map((value, index) => `${item} === ${JSON.stringify(value)} ? ${2 * index + 2} : `);
      return `bytes[at++] = ${tests.join('')}0;`;
    }
    case 'list':
      return shape.item.kind === 'string' ? codeOfCall(`writeTexts(${item}, to);`, room) : undefined;
    default:
      return undefined;
  }
}

/** Writes a 32-bit integer as a zig-zag varint, and returns the offset after it. */
function writeInt32(value: number, bytes: Uint8Array, from: number): number {
  let at = from;
  let rest = (value << 1) ^ (value >> 31);
  for (; (rest & ~0x7f) !== 0; rest >>>= 7) bytes[at++] = rest | 0x80;
  bytes[at++] = rest;
  return at;
}

function writeTexts(value: readonly string[], to: ByteWriter): void {
  if (value.length > 0) to.long(value.length);
  for (let i = 0; i < value.length; i++) to.string(value[i]!);
  to.byte(0);
}
