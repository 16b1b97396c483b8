import { getOwn, isInherited, plainObjectClass, setOwn } from '../values/plain-data.js';
import { avroName } from '../shapes/avro-names.js';
import type { FieldShape } from '../shapes/shape.js';
import { types, type Tap, type TapType, type TypeOptions } from './avsc-internals.js';

/** Objects with known fields, read as plain objects without absent fields. */
export function recordType(fields: readonly FieldShape[], schema: unknown, options: TypeOptions): TapType {
  if (fields.some(({ name, optional }) => optional || avroName(name) !== name))
    return partialType(fields, schema, options);
  const type = new types.RecordType(schema, options);
  // avsc compiles a reader that calls this constructor; without this, objects would have a prototype of their own.
  type.recordConstructor.prototype = Object.prototype;
  return type;
}

/** Objects with optional fields, or with field names that are not valid in Avro. */
function partialType(fields: readonly FieldShape[], schema: unknown, options: TypeOptions): TapType {
  class PartialType extends types.RecordType {
    override _createReader(): (tap: Tap) => unknown {
      const steps = fields.map(({ name, optional }, i) => {
        const value = `t${i}._read(tap)`;
        const place = isInherited(name) ? `setOwn(row, ${quote(name)}, value)` : `row[${quote(name)}] = value`;
        if (optional) return `value = ${value}; if (value !== undefined) ${place};`;
        return isInherited(name) ? `value = ${value}; ${place};` : `row[${quote(name)}] = ${value};`;
      });
      return compiled(this.fields, `(tap) => { const row = new Plain(); let value; ${steps.join(' ')} return row; }`);
    }

    override _createWriter(): (tap: Tap, value: unknown) => void {
      const plan = fields.map(({ name }, i) => ({
        name,
        inherited: isInherited(name),
        type: this.fields[i]!.type,
      }));
      // A loop, not generated code: if rows vary in shape, V8 is slow to find that a constant property is absent.
      return (tap, value) => {
        const record = value as Readonly<Record<string, unknown>>;
        for (const { name, inherited, type } of plan) type._write(tap, inherited ? getOwn(record, name) : record[name]);
      };
    }
  }
  return new PartialType(schema, options);
}

/** Quotes a name for use in generated code. */
const quote = JSON.stringify;

/**
 * Compiles a reader for each record, as avsc does: V8 then optimises each field access for the type of that field. A
 * loop would share one access between all fields.
 */
function compiled(fields: readonly { readonly type: TapType }[], code: string): (tap: Tap) => unknown {
  const parts = fields.map(({ type }, i) => [`t${i}`, type] as const);
  const scope = { Plain: plainObjectClass(), setOwn, ...Object.fromEntries(parts) };
  // The only input in the generated code are names, quoted as JSON strings.
  // oxlint-disable-next-line typescript/no-implied-eval
  return new Function(...Object.keys(scope), `return ${code};`)(...Object.values(scope)) as (tap: Tap) => unknown;
}

export function tupleType(schema: unknown, options: TypeOptions): TapType {
  class TupleType extends types.RecordType {
    override _createReader(): (tap: Tap) => unknown {
      const items = this.fields.map(({ type }) => type);
      return (tap) => items.map((type) => type._read(tap));
    }

    override _createWriter(): (tap: Tap, value: unknown) => void {
      const items = this.fields.map(({ type }) => type);
      return (tap, value) => items.forEach((type, i) => type._write(tap, (value as readonly unknown[])[i]));
    }
  }
  return new TupleType(schema, options);
}

/** The record that wraps a value that may be null, to distinguish null from absent. */
export function someType(schema: unknown, options: TypeOptions): TapType {
  class SomeType extends types.RecordType {
    override _createReader(): (tap: Tap) => unknown {
      const { type } = this.fields[0]!;
      return (tap) => type._read(tap);
    }

    override _createWriter(): (tap: Tap, value: unknown) => void {
      const { type } = this.fields[0]!;
      return (tap, value) => type._write(tap, value);
    }
  }
  return new SomeType(schema, options);
}
