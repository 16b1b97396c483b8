// Codecs with the tags of io-ts that describe the structure of a schema's output, without its conditions. The rest of
// memoir derives shapes, keys and copies from them.
import * as t from 'io-ts';

import type { Codec, Tagged } from '../values/codec.js';
import { getOwn, isPlainObject } from '../values/plain-data.js';
import { isDate } from '../values/is-date.js';

export interface Structure extends Codec {
  readonly _tag?: string;
  /** The fields of an object. */
  readonly props?: Record<string, Structure>;
  /** The members of a union or tuple. */
  readonly types?: readonly Structure[];
  /** The items of a list, or what a recursive reference stands for. */
  type?: Structure;
  /** The values of a map. */
  readonly codomain?: Structure;
}

export function structure(name: string, is: (value: unknown) => boolean, tags?: Tagged): Structure {
  return { name, is, decode: t.success, encode: t.identity, ...tags };
}

/** Any data but a missing value. */
export const PLAIN = structure('plain data', (value) => value !== undefined);

const date = structure('date', isDate, { _tag: 'DateType' });

const SCALARS: Readonly<Record<string, Structure>> = {
  string: t.string,
  number: t.number,
  integer: t.Int,
  boolean: t.boolean,
  bigint: t.bigint,
  null: t.null,
  undefined: t.undefined,
  any: t.unknown,
  unknown: t.unknown,
  date,
  Date: date,
  Uint8Array: structure('bytes', (value) => value instanceof Uint8Array, { _tag: 'BytesType' }),
};

/** The codec for the name that libraries give to a type, or for the name of a class. */
export function scalar(name = ''): Structure | undefined {
  return getOwn(SCALARS, name) as Structure | undefined;
}

export function literals(values: readonly unknown[]): Structure {
  const is = (value: unknown): boolean => values.includes(value);
  const name = `(${values.join(' | ')})`;
  const [value] = values;
  if (values.every((one) => typeof one === 'string'))
    return structure(name, is, { _tag: 'KeyofType', keys: Object.fromEntries(values.map((one) => [one, null])) });
  if (values.length > 1) return union(values.map((one) => literals([one])));
  // `scalar` handles the literals null and undefined, whose text is also the name of their type.
  return scalar(String(value)) ?? structure(name, is, { _tag: 'LiteralType', value });
}

export function list(item: Structure): Structure {
  return structure('[…]', (value) => Array.isArray(value) && value.every(item.is), { _tag: 'ArrayType', type: item });
}

export function map(codomain: Structure): Structure {
  const is = (value: unknown): boolean =>
    isPlainObject(value) && Object.values(value).every((item) => item === undefined || codomain.is(item));
  return structure('{…}', is, { _tag: 'DictionaryType', domain: t.string, codomain });
}

/** A tuple with optional items has no fixed length, so it is plain data. */
export function tuple(types: readonly Structure[]): Structure {
  if (membersOf(types.at(-1) ?? PLAIN).includes(t.undefined)) return PLAIN;
  const is = (value: unknown): boolean =>
    Array.isArray(value) && value.length === types.length && types.every((type, i) => type.is(value[i]));
  return structure('[…]', is, { _tag: 'TupleType', types });
}

export function object(fields: readonly (readonly [string, Structure])[]): Structure {
  // Check discriminant fields first. Otherwise a recursive union would visit a value's children once per member.
  const checks = [...fields.filter(([, field]) => 'keys' in field || 'value' in field), ...fields];
  const is = (value: unknown): boolean =>
    isPlainObject(value) && checks.every(([name, field]) => field.is(getOwn(value, name)));
  return structure('{…}', is, { _tag: 'InterfaceType', props: Object.fromEntries(fields) });
}

export function union(members: readonly Structure[]): Structure {
  const types = [...new Set(members.flatMap(membersOf))];
  if (types.length < 2) return types[0] ?? PLAIN;
  const is = (value: unknown): boolean => types.some((type) => type.is(value));
  return structure(`(${types.map(({ name }) => name).join(' | ')})`, is, { _tag: 'UnionType', types });
}

export function membersOf(codec: Structure): readonly Structure[] {
  return codec._tag === 'UnionType' ? codec.types! : [codec];
}

/** Removes members, such as `t.undefined`, from a union. */
export function without(codec: Structure, members: readonly Structure[]): Structure {
  return union(membersOf(codec).filter((member) => !members.includes(member)));
}

/** Merges objects, and unions of objects. Any other intersection is plain data. */
export function intersection(left: Structure, right: Structure): Structure {
  if (left === right) return left;
  const merge = ({ props: a }: Structure, { props: b }: Structure): Structure =>
    a && b
      ? object(
          Object.entries({ ...a, ...b }).map(([name, last]) => [
            name,
            intersection((getOwn(a, name) ?? last) as Structure, last),
          ]),
        )
      : PLAIN;
  return union(membersOf(left).flatMap((a) => membersOf(right).map((b) => merge(a, b))));
}

/** True if the value at a path can be a map. */
export function isMapAt(codec: Structure | undefined, path: readonly (string | number)[]): boolean {
  if (codec === undefined) return false;
  const { _tag, props, types, type, codomain } = codec;
  const [step, ...rest] = path;
  if (_tag === 'ArrayType') return typeof step === 'number' && isMapAt(type, rest);
  if (_tag === 'TupleType') return typeof step === 'number' && isMapAt(types![step], rest);
  if (codomain !== undefined) return step === undefined || isMapAt(codomain, rest);
  if (props !== undefined) return step !== undefined && isMapAt(props[step], rest);
  return (types ?? [type]).some((inner) => isMapAt(inner, path));
}
