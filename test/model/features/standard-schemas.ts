// Defines all tables with Zod, Valibot or ArkType, and changes the library from one release to the next.
import { type } from 'arktype';
import * as v from 'valibot';
import * as z from 'zod';

import { tagged } from '../../../src/codecs/values/codec.js';
import type { Codec, Schema } from '../../../src/entries/index.js';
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
const NAMES = [...Object.keys(LIBRARIES), 'io-ts'];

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

export const standardSchemas = feature({
  name: 'standard schemas',
  settings: (random) => random.pick(Object.keys(LIBRARIES)),
  start(world, tookEffect, first) {
    let library = LIBRARIES[first];
    return {
      schemaOf: (plan) => library && schemaOf(library, plan),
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
            if (library === undefined) return undefined;
            tookEffect();
            return tx['people']!.put({ ...row, mail: null });
          },
        }),
      },
      steps: {
        'change the library': step({
          draw: (random) => random.pick(NAMES),
          run: (name) => world.reopen(() => (library = LIBRARIES[name])),
        }),
      },
    };
  },
});
