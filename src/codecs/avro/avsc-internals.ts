import avsc from 'avsc';

import { ValueError } from '../bytes/value-error.js';

// avsc has no public way to customise how a type reads and writes, so memoir overrides the internal methods that its
// types call on each other. Their names are the same in all releases of version 5. Only this file declares them.

/** avsc's cursor: a buffer and a position, which may move past its end. */
export interface Tap {
  readonly buf: Uint8Array;
  pos: number;
  readLong(): number;
  writeLong(value: number): void;
  readDouble(): number;
  writeDouble(value: number): void;
  /** Undefined past the end. */
  readString(): string | undefined;
  writeString(value: string): void;
}

export interface TapType {
  _read(tap: Tap): unknown;
  _write(tap: Tap, value: unknown): void;
}

export interface TypeOptions {
  readonly namespace?: string;
}

interface FieldType {
  readonly name: string;
  readonly type: TapType;
}

type TypeClass<T> = new (schema: unknown, options: TypeOptions) => T & avsc.Type;

interface RecordClass extends TapType {
  readonly fields: readonly FieldType[];
  readonly recordConstructor: { prototype: object };
  _createReader(): (tap: Tap) => unknown;
  _createWriter(): (tap: Tap, value: unknown) => void;
}

/** The type classes of avsc, with their internal methods. */
export const types = avsc.types as unknown as {
  readonly StringType: TypeClass<TapType>;
  readonly BytesType: TypeClass<TapType>;
  readonly FixedType: TypeClass<TapType>;
  readonly IntType: TypeClass<TapType>;
  readonly LongType: TypeClass<TapType>;
  readonly DoubleType: TypeClass<TapType>;
  readonly EnumType: TypeClass<TapType>;
  readonly ArrayType: TypeClass<TapType & { readonly itemsType: TapType }>;
  readonly MapType: TypeClass<TapType & { readonly valuesType: TapType }>;
  readonly RecordType: TypeClass<RecordClass>;
  readonly WrappedUnionType: TypeClass<TapType & { readonly types: readonly TapType[] }>;
};

/** Reads the item count of the next block of a list or map; 0 after the last. Each item takes at least one byte. */
export function blockCount(tap: Tap): number {
  let count = tap.readLong();
  if (count < 0) {
    count = -count;
    // The size of the block in bytes, which is only needed to skip it.
    tap.readLong();
  }
  if (count <= tap.buf.length - tap.pos) return count;
  throw count === 0
    ? truncated(tap)
    : new ValueError('Damaged', `says ${count} at byte ${tap.pos}, and fewer bytes follow`);
}

export function truncated(tap: Tap): ValueError {
  return new ValueError('Damaged', `ends within a value, at byte ${Math.min(tap.pos, tap.buf.length)}`);
}
