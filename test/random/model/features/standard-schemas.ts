// Defines all tables with Zod, Valibot, ArkType or custom codecs with shapes, and changes that from one release to
// the next.
import { type } from 'arktype';
import * as t from 'io-ts';
import * as v from 'valibot';
import * as z from 'zod';

import { tagged } from '../../../../src/codecs/values/codec.js';
import { withShape, type Codec, type Schema } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { statement, step, type TablePlan } from '../harness/part.js';
import { CITIES, KEYS } from './rows.js';

/** How a library writes the types of the fields. `city` is trimmed, and is York by default. */
interface Library<S> {
  readonly scalars: Readonly<Record<string, S>>;
  readonly city: S;
  list(item: S): S;
  union(members: S[]): S;
  object(required: Record<string, S>, optional: Record<string, S>): Schema;
}

const mapValues = <A, B>(all: Record<string, A>, change: (one: A, name: string) => B): Record<string, B> =>
  Object.fromEntries(Object.entries(all).map(([name, one]) => [name, change(one, name)]));

const zod: Library<z.ZodType> = {
  scalars: { StringType: z.string(), NumberType: z.number(), NullType: z.null(), DateType: z.date() },
  city: z.string().trim().default('York'),
  list: z.array,
  union: z.union,
  object: (required, optional) => z.object({ ...required, ...mapValues(optional, (one) => one.optional()) }),
};

const valibot: Library<v.GenericSchema> = {
  scalars: { StringType: v.string(), NumberType: v.number(), NullType: v.null(), DateType: v.date() },
  city: v.optional(v.pipe(v.string(), v.trim()), 'York'),
  list: (item) => v.array(item),
  union: (members) => v.union(members),
  object: (required, optional) => v.object({ ...required, ...mapValues(optional, (one) => v.optional(one)) }),
};

const arktype: Library<string> = {
  scalars: { StringType: 'string', NumberType: 'number', NullType: 'null', DateType: 'Date' },
  city: "string.trim = 'York'",
  list: (item) => `(${item})[]`,
  union: (members) => members.join(' | '),
  object: (required, optional) => type.raw({ ...required, ...mapValues(optional, (one) => `${one}?`) }),
};

const LIBRARIES: Readonly<Record<string, Library<unknown>>> = { zod, valibot, arktype };
const SHAPED = 'custom codecs';
const NAMES = [...Object.keys(LIBRARIES), SHAPED, 'io-ts'];

function schemaOf<S>(library: Library<S>, { fields, optional = {} }: TablePlan): Schema {
  const convert = (codec: Codec, name = ''): S => {
    const tag = tagged(codec)!;
    if (name === 'city') return library.city;
    if (tag._tag === 'ArrayType') return library.list(convert(tag.type));
    if (tag._tag === 'UnionType') return library.union(tag.types.map((member) => convert(member)));
    const scalar = library.scalars[tag._tag];
    if (scalar === undefined) throw new Error(`add ${tag._tag} to the scalars of each library`);
    return scalar;
  };
  return library.object(mapValues(fields, convert), mapValues(optional, convert));
}

/** Hides the type of each field in a custom codec, and describes it with `withShape`. */
function shapedCodecOf({ fields, optional = {} }: TablePlan): Schema {
  const shaped = (codec: t.Mixed) => withShape(new t.Type(codec.name, codec.is, codec.validate, codec.encode), codec);
  const props = (all: object) => mapValues(all as t.Props, shaped);
  return t.intersection([t.strict(props(fields)), t.partial(props(optional))]);
}

export const standardSchemas = feature({
  name: 'standard schemas',
  settings: (random) => random.pick([...Object.keys(LIBRARIES), SHAPED]),
  start(world, tookEffect, first) {
    let chosen = first;
    return {
      schemaOf(plan) {
        if (chosen === SHAPED) return shapedCodecOf(plan);
        const library = LIBRARIES[chosen];
        return library && schemaOf(library, plan);
      },
      onWrite: (table, row) =>
        table === 'people' ? { ...row, city: ((row['city'] ?? 'York') as string).trim() } : row,
      statements: {
        'put an input': statement({
          weight: 3,
          draw: (random) => ({
            id: random.pick(KEYS.people),
            ...(random.bool(0.6) && { city: ` ${random.pick(CITIES)} ` }),
          }),
          run(tx, row) {
            if (LIBRARIES[chosen] === undefined) return undefined;
            tookEffect();
            return tx['people']!.put({ ...row, mail: null });
          },
        }),
      },
      steps: {
        'change the library': step({
          draw: (random) => random.pick(NAMES),
          run: (name) => world.reopen(() => (chosen = name)),
        }),
      },
    };
  },
});
