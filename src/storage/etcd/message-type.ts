import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import { ValueError } from '../../codecs/bytes/value-error.js';

/** The number of a field. If it contains a message, also its type, and `list` if there can be several. */
type Field = number | readonly [number, MessageType<object>, 'list'?];

type Item = number | boolean | string | Uint8Array | object;

/** The wire types, which are stored in the lowest three bits of a field's tag. */
const VARINT = 0;
const EIGHT_BYTES = 1;
const COUNTED = 2;
const FOUR_BYTES = 5;

/**
 * A type of messages in the format of Protocol Buffers (https://protobuf.dev/programming-guides/encoding/), with
 * integers from 0 to 2^53, texts, bytes and other messages. A decoded message lacks fields that are 0 or empty, and
 * those that are not named here.
 */
export class MessageType<A extends object> {
  readonly #fields: ReadonlyMap<string, Field>;
  readonly #names: ReadonlyMap<number, string>;

  constructor(fields: Readonly<Record<keyof A & string, Field>>) {
    const all = Object.entries<Field>(fields);
    this.#fields = new Map(all);
    this.#names = new Map(all.map(([name, field]) => [typeof field === 'number' ? field : field[0], name]));
  }

  encode(message: A): Buffer {
    const parts: Uint8Array[] = [];
    for (const [name, value] of Object.entries(message) as [string, Item | readonly Item[]][]) {
      const field = this.#fields.get(name)!;
      const [number, type] = typeof field === 'number' ? [field] : field;
      for (const item of Array.isArray(value) ? (value as readonly Item[]) : [value]) {
        if (typeof item === 'number' || typeof item === 'boolean') {
          parts.push(varints(8 * number + VARINT, Number(item)));
          continue;
        }
        const bytes = type === undefined ? bytesOf(item as string | Uint8Array) : type.encode(item as object);
        parts.push(varints(8 * number + COUNTED, bytes.length), bytes);
      }
    }
    return Buffer.concat(parts);
  }

  /** Decodes a message. Its byte fields are views of `bytes`, not copies. @throws a `ValueError` `Damaged` */
  decode(bytes: Uint8Array): A {
    const message: Record<string, unknown> = {};
    const from = new ByteReader(bytes);
    while (!from.done) {
      const tag = readVarint(from);
      const value = readValue(from, tag % 8);
      const name = this.#names.get(Math.floor(tag / 8));
      if (name === undefined) continue;
      const field = this.#fields.get(name)!;
      if (typeof field === 'number') {
        message[name] = value;
        continue;
      }
      const item = field[1].decode(value as Uint8Array);
      if (field[2] === undefined) message[name] = item;
      else {
        message[name] ??= [];
        (message[name] as unknown[]).push(item);
      }
    }
    return message as A;
  }
}

function readValue(from: ByteReader, encoding: number): number | Uint8Array {
  if (encoding === VARINT) return readVarint(from);
  if (encoding === COUNTED) return from.fixed(readVarint(from));
  if (encoding === EIGHT_BYTES) return from.fixed(8);
  if (encoding === FOUR_BYTES) return from.fixed(4);
  throw new ValueError('Damaged', `has a value of the unknown encoding ${encoding} before byte ${from.at}`);
}

/** Numbers above 2^53 lose their last digits. */
function readVarint(from: ByteReader): number {
  let value = 0;
  for (let scale = 1; ; scale *= 128) {
    const byte = from.byte();
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) return value;
  }
}

function varints(...values: readonly number[]): Uint8Array {
  const bytes: number[] = [];
  for (const value of values) {
    let rest = value;
    for (; rest >= 0x80; rest = Math.floor(rest / 128)) bytes.push((rest % 128) + 128);
    bytes.push(rest);
  }
  return Uint8Array.from(bytes);
}

function bytesOf(value: string | Uint8Array): Uint8Array {
  return typeof value === 'string' ? new TextEncoder().encode(value) : value;
}
