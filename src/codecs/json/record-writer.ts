import { generate, numbered } from '../../platform/runtime/generated-code.js';
import type { ByteWriter } from '../bytes/byte-writer.js';
import { codeOfBytes } from '../bytes/constant-bytes.js';
import { codeOfField, get } from '../values/field-copier.js';
import { getOwn } from '../values/plain-data.js';

/** Writes the JSON of a value, as UTF-8 without a length. */
export type JsonWrite = (value: unknown, to: ByteWriter) => void;

export interface JsonField {
  readonly name: string;
  readonly optional: boolean;
  readonly write: JsonWrite;
}

type WriteRecord = (value: Readonly<Record<string, unknown>>, to: ByteWriter) => void;

export const COMMA = 0x2c;
export const LIST = 0x5b;
export const LIST_END = 0x5d;
export const OBJECT = 0x7b;
export const OBJECT_END = 0x7d;

/** Compiles the writer of objects with these fields, which it writes in their order. */
export function recordWriter(fields: readonly JsonField[]): WriteRecord {
  return generatedWriter(fields) ?? loopingWriter(fields);
}

/** The bytes before the value of a field. */
export function labelOf(name: string): Uint8Array {
  return new TextEncoder().encode(`,${JSON.stringify(name)}:`);
}

function loopingWriter(fields: readonly JsonField[]): WriteRecord {
  const plan = fields.map(({ name, write }) => ({
    name,
    isInherited: name in Object.prototype,
    label: labelOf(name),
    write,
  }));
  return (value, to) => {
    const start = to.at;
    for (const { name, isInherited, label, write } of plan) {
      const item = isInherited ? getOwn(value, name) : value[name];
      if (item === undefined) continue;
      to.short(label);
      write(item, to);
    }
    close(to, start, OBJECT, OBJECT_END);
  };
}

/** Like `recordWriter`, with code that is generated for these fields. */
function generatedWriter(fields: readonly JsonField[]): WriteRecord | undefined {
  const steps = fields.map(
    (field, i) =>
      `item = ${codeOfField(field)};
      if (item !== undefined) { ${codeOfBytes(labelOf(field.name))} write${i}(item, to); }`,
  );
  const code = `(value, to) => {
    const start = to.at;
    let item, at, view;
    ${steps.join('\n')}
    close(to, start, ${OBJECT}, ${OBJECT_END});
  }`;
  const writers = fields.map(({ write }) => write);
  return generate(code, { get, getOwn, close, ...numbered('write', writers) });
}

/** Ends a list or an object whose items each follow a comma: the first comma becomes the opening bracket. */
export function close(to: ByteWriter, start: number, opening: number, closing: number): void {
  if (to.at === start) to.byte(opening);
  else to.bytes[start] = opening;
  to.byte(closing);
}
