import type { SelectBranch } from '../shapes/union-branch.js';
import { fromEnumValue } from '../shapes/enum-value.js';
import { ValueError } from '../bytes/value-error.js';
import { setOwn } from '../values/plain-data.js';
import type { EnumShape } from '../shapes/shape.js';
import { readText } from './scalar-types.js';
import { blockCount, types, type Tap, type TapType, type TypeOptions } from './avsc-internals.js';

/** Lists. Unlike avsc's own type, this rejects an item count that exceeds the remaining bytes. */
export class ListType extends types.ArrayType {
  override _read(tap: Tap): unknown[] {
    const list: unknown[] = [];
    for (let left = blockCount(tap); left > 0; left = blockCount(tap)) {
      while (left-- > 0) list.push(this.itemsType._read(tap));
    }
    // V8 reserves room for 17 elements when an empty array grows. The copy takes only what it needs.
    return list.slice();
  }
}

/** String maps, sorted by name. avsc's own type keeps their order and loses `__proto__`. */
export class StringMapType extends types.MapType {
  override _read(tap: Tap): Record<string, unknown> {
    const map: Record<string, unknown> = {};
    for (let left = blockCount(tap); left > 0; left = blockCount(tap)) {
      while (left-- > 0) {
        const name = readText(tap);
        setOwn(map, name, this.valuesType._read(tap));
      }
    }
    return map;
  }

  override _write(tap: Tap, value: unknown): void {
    const map = value as Readonly<Record<string, unknown>>;
    const names = Object.keys(map).toSorted();
    if (names.length > 0) tap.writeLong(names.length);
    for (const name of names) {
      tap.writeString(name);
      this.valuesType._write(tap, map[name]);
    }
    tap.writeLong(0);
  }
}

/** An enum of literals of any type. avsc's own supports only strings, and no inherited names such as `toString`. */
export function enumType({ values }: EnumShape, schema: unknown, options: TypeOptions): TapType {
  const literals = values.map(fromEnumValue);
  const indexes = new Map(literals.map((value, i) => [value, i]));
  class ValueType extends types.EnumType {
    override _read(tap: Tap): unknown {
      const value = literals[tap.readLong()];
      if (value === undefined) throw new ValueError('Damaged', `has an unknown enum index before byte ${tap.pos}`);
      return value;
    }

    override _write(tap: Tap, value: unknown): void {
      tap.writeLong(indexes.get(value as string)!);
    }
  }
  return new ValueType(schema, options);
}

/** A union of unwrapped values. avsc's own type would require a wrapper around each. */
export function unionType(choose: SelectBranch, schema: unknown, options: TypeOptions): TapType {
  class ChoiceType extends types.WrappedUnionType {
    override _read(tap: Tap): unknown {
      const index = tap.readLong();
      return branchAt(this.types, index, tap)._read(tap);
    }

    override _write(tap: Tap, value: unknown): void {
      const index = choose(value);
      tap.writeLong(index);
      this.types[index]!._write(tap, value);
    }
  }
  return new ChoiceType(schema, options);
}

/**
 * An optional field, whose absent value is undefined in rows and null in Avro.
 *
 * @param choose selects the branch of a present value; undefined if there is only one
 */
export function optionalType(choose: SelectBranch | undefined, schema: unknown, options: TypeOptions): TapType {
  class OptionalType extends types.WrappedUnionType {
    override _read(tap: Tap): unknown {
      const index = tap.readLong();
      if (index === 0) return undefined;
      return branchAt(this.types, index, tap)._read(tap);
    }

    override _write(tap: Tap, value: unknown): void {
      const index = value === undefined ? 0 : choose === undefined ? 1 : choose(value) + 1;
      tap.writeLong(index);
      if (index > 0) this.types[index]!._write(tap, value);
    }
  }
  return new OptionalType(schema, options);
}

function branchAt(branches: readonly TapType[], index: number, tap: Tap): TapType {
  const branch = branches[index];
  if (branch === undefined) throw new ValueError('Damaged', `has an unknown union branch before byte ${tap.pos}`);
  return branch;
}
