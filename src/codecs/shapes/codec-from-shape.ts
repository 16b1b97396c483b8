import * as t from 'io-ts';

import { bytes, date } from '../values/date-and-bytes.js';
import type { Codec, Tagged } from '../values/codec.js';
import { isPlainObject, setOwn } from '../values/plain-data.js';
import { fromEnumValue } from './enum-value.js';
import { namedShapes, type NamedShapes } from './named-shapes.js';
import { setShape } from './shape-from-codec.js';
import type { EnumShape, RecordShape, Shape, TupleShape } from './shape.js';
import { matchesShape } from './union-branch.js';

/** Creates a codec of the values of a shape. `shapeOf` returns this shape for it. */
export function codecFromShape(shape: Shape): Codec {
  const codec = new CodecBuilder(namedShapes(shape)).build(shape);
  setShape(codec, shape);
  return codec;
}

const SCALARS = {
  null: t.null,
  boolean: t.boolean,
  int: t.Int,
  number: t.number,
  bigint: t.bigint,
  date,
  string: t.string,
  bytes,
} as const;

class CodecBuilder {
  readonly #names: NamedShapes;
  /** The codecs of named shapes, to which references inside and after them point. */
  readonly #made = new Map<string, Codec>();

  constructor(names: NamedShapes) {
    this.#names = names;
  }

  build(shape: Shape): Codec {
    switch (shape.kind) {
      case 'plain':
        return this.#codec('plain data', shape, undefined);
      case 'enum':
        return this.#enum(shape);
      case 'list':
        return this.#codec('a list', shape, { _tag: 'ArrayType', type: this.build(shape.item) });
      case 'map':
        return this.#codec('a map', shape, {
          _tag: 'DictionaryType',
          domain: t.string,
          codomain: this.build(shape.item),
        });
      case 'record':
        return this.#record(shape);
      case 'tuple':
        return this.#tuple(shape);
      case 'union':
        return this.#union(shape.branches.map((branch) => this.build(branch)));
      case 'ref':
        return this.#made.get(shape.name)!;
      default:
        return SCALARS[shape.kind];
    }
  }

  /** Memoir checks a literal by `is` alone, so one tag serves for any number of values. */
  #enum(shape: EnumShape): Codec {
    const values = shape.values.map(fromEnumValue);
    const name = values.map((value) => (typeof value === 'string' ? JSON.stringify(value) : String(value))).join(' | ');
    return this.#remember(shape.name, this.#codec(name, shape, { _tag: 'LiteralType', value: values[0] }));
  }

  /** Fields are added after the codec is registered, because they may refer to it. */
  #record(shape: RecordShape): Codec {
    const props: Record<string, Codec> = {};
    const codec = this.#remember(shape.name, this.#codec(shape.name, shape, { _tag: 'InterfaceType', props }));
    for (const { name, shape: inner, optional } of shape.fields) {
      const field = this.build(inner);
      setOwn(props, name, optional ? this.#union([field, t.undefined]) : field);
    }
    return codec;
  }

  #tuple(shape: TupleShape): Codec {
    const types: Codec[] = [];
    const codec = this.#remember(shape.name, this.#codec(shape.name, shape, { _tag: 'TupleType', types }));
    for (const item of shape.items) types.push(this.build(item));
    return codec;
  }

  #union(types: readonly Codec[]): Codec {
    const is = (value: unknown): boolean => types.some((type) => type.is(value));
    return tag(typeOf(types.map(({ name }) => name).join(' | '), is), { _tag: 'UnionType', types });
  }

  #codec(name: string, shape: Shape, tags: Tagged | undefined): Codec {
    return tag(
      typeOf(name, (value) => matchesShape(shape, withoutUndefined(value), this.#names)),
      tags,
    );
  }

  #remember(name: string, codec: Codec): Codec {
    this.#made.set(name, codec);
    return codec;
  }
}

function typeOf(name: string, is: (value: unknown) => boolean): Codec {
  const validate: t.Validate<unknown, unknown> = (value, context) =>
    is(value) ? t.success(value) : t.failure(value, context);
  return new t.Type<unknown>(name, is as t.Is<unknown>, validate, t.identity);
}

function tag(codec: Codec, tags: Tagged | undefined): Codec {
  return Object.assign(codec, tags);
}

/** A field that is undefined counts as missing. */
function withoutUndefined(value: unknown): unknown {
  if (!isPlainObject(value) || !Object.values(value).includes(undefined)) return value;
  return Object.fromEntries(Object.entries(value).filter(([, item]) => item !== undefined));
}
