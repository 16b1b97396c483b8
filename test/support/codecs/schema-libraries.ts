// The same rows in io-ts, Zod, Valibot and ArkType.
import { scope, type } from 'arktype';
import * as t from 'io-ts';
import * as v from 'valibot';
import * as z from 'zod';

import { bytes, date, table, type Schema } from '../../../src/entries/index.js';

export interface Tree {
  readonly label: string;
  readonly children: Tree[];
}

const IoTsTree: t.Type<Tree> = t.recursion('Tree', () => t.strict({ label: t.string, children: t.array(IoTsTree) }));
const isId = (id: string): id is t.Branded<string, { readonly Id: symbol }> => id !== '';
/** Typed without its brand, since the same rows go into the tables of all libraries. */
const IoTsId = t.brand(t.string, isId, 'Id') as unknown as t.Type<string>;

const ioTs = t.intersection([
  t.strict({
    id: IoTsId,
    count: t.Int,
    ratio: t.number,
    active: t.boolean,
    role: t.keyof({ user: null, admin: null }),
    level: t.union([t.literal(1), t.literal(2)]),
    at: date,
    big: t.bigint,
    data: bytes,
    owner: t.union([t.string, t.null]),
    address: t.strict({ city: t.string, since: t.union([date, t.null]) }),
    tags: t.array(t.string),
    scores: t.record(t.string, t.number),
    point: t.tuple([t.number, t.string]),
    figure: t.union([
      t.strict({ kind: t.literal('circle'), radius: t.number }),
      t.strict({ kind: t.literal('square'), side: t.bigint }),
    ]),
    tree: IoTsTree,
  }),
  t.exact(t.partial({ note: t.string })),
]);

const ZodTree = z.object({
  label: z.string(),
  get children() {
    return z.array(ZodTree);
  },
});

const zod = z.object({
  id: z.string().min(1).brand<'Id'>(),
  count: z.int(),
  ratio: z.number(),
  active: z.boolean(),
  role: z.enum(['user', 'admin']),
  level: z.literal([1, 2]),
  at: z.date(),
  big: z.bigint(),
  data: z.instanceof(Uint8Array),
  owner: z.string().nullable(),
  address: z.object({ city: z.string(), since: z.date().nullable() }),
  tags: z.array(z.string()),
  scores: z.record(z.string(), z.number()),
  point: z.tuple([z.number(), z.string()]),
  figure: z.discriminatedUnion('kind', [
    z.object({ kind: z.literal('circle'), radius: z.number() }),
    z.object({ kind: z.literal('square'), side: z.bigint() }),
  ]),
  tree: ZodTree,
  note: z.string().optional(),
});

const ValibotTree: v.GenericSchema<Tree> = v.object({
  label: v.string(),
  children: v.array(v.lazy(() => ValibotTree)),
});

const valibot = v.object({
  id: v.pipe(v.string(), v.minLength(1), v.brand('Id')),
  count: v.pipe(v.number(), v.integer()),
  ratio: v.number(),
  active: v.boolean(),
  role: v.picklist(['user', 'admin']),
  level: v.picklist([1, 2]),
  at: v.date(),
  big: v.bigint(),
  data: v.instance(Uint8Array),
  owner: v.nullable(v.string()),
  address: v.object({ city: v.string(), since: v.nullable(v.date()) }),
  tags: v.array(v.string()),
  scores: v.record(v.string(), v.number()),
  point: v.tuple([v.number(), v.string()]),
  figure: v.variant('kind', [
    v.object({ kind: v.literal('circle'), radius: v.number() }),
    v.object({ kind: v.literal('square'), side: v.bigint() }),
  ]),
  tree: ValibotTree,
  note: v.optional(v.string()),
});

const arktype = type({
  id: type('string > 0').brand('Id'),
  count: 'number.integer',
  ratio: 'number',
  active: 'boolean',
  role: "'user' | 'admin'",
  level: '1 | 2',
  at: 'Date',
  big: 'bigint',
  data: type.instanceOf(Uint8Array),
  owner: 'string | null',
  address: { city: 'string', since: 'Date | null' },
  tags: 'string[]',
  scores: 'Record<string, number>',
  point: ['number', 'string'],
  figure: type({ kind: "'circle'", radius: 'number' }).or({ kind: "'square'", side: 'bigint' }),
  tree: scope({ tree: { label: 'string', children: 'tree[]' } }).export().tree,
  'note?': 'string',
});

export const schemas = { ioTs, zod, valibot, arktype };

export type Library = keyof typeof schemas;

export const LIBRARIES = Object.keys(schemas) as Library[];

const indexes = {
  byRole: ['role', 'count'],
  byTime: ['at'],
  byBig: { on: ['big'], unique: true },
  byNote: { on: ['note'], sparse: true },
  byTag: { each: 'tags' },
  byScore: { keys: 'scores' },
} as const;

/** Has the types of the io-ts table, whatever the schema is. */
export function itemsOf(schema: Schema) {
  return table(schema as typeof ioTs, { primaryKey: 'id', indexes });
}

/** The i-th row: even and odd ones differ in each union, and in which fields they have. */
export function itemOf(i: number) {
  const isEven = i % 2 === 0;
  return {
    id: `item ${i}`,
    count: -i - 1,
    ratio: i / 3,
    active: isEven,
    role: isEven ? ('user' as const) : ('admin' as const),
    level: isEven ? (1 as const) : (2 as const),
    at: new Date(1e12 - i),
    big: 2n ** 60n + BigInt(i),
    data: Uint8Array.of(0, i, 255),
    owner: isEven ? null : 'ada',
    address: { city: 'Zürich, "Altstadt"', since: isEven ? new Date(i) : null },
    tags: isEven ? [] : ['odd', `tag ${i}`],
    scores: (isEven ? {} : { math: i, art: 0.5 }) as Record<string, number>,
    point: [i, 'north'] as [number, string],
    figure: isEven ? { kind: 'circle' as const, radius: 1.5 } : { kind: 'square' as const, side: 7n },
    tree: { label: 'root', children: [{ label: 'branch', children: [{ label: `leaf ${i}`, children: [] }] }] },
    ...(isEven && { note: `note ${i}` }),
  };
}

/** The same user with a default, a trimmed field and conditions, in each library that has defaults. */
export const userSchemas = {
  zod: z.object({
    id: z.string(),
    name: z.string().trim(),
    email: z.email(),
    age: z.number().min(0),
    role: z.enum(['user', 'admin']).default('user'),
    note: z.string().optional(),
  }),
  valibot: v.object({
    id: v.string(),
    name: v.pipe(v.string(), v.trim()),
    email: v.pipe(v.string(), v.email()),
    age: v.pipe(v.number(), v.minValue(0)),
    role: v.optional(v.picklist(['user', 'admin']), 'user'),
    note: v.optional(v.string()),
  }),
  arktype: type({
    id: 'string',
    name: 'string.trim',
    email: 'string.email',
    age: 'number >= 0',
    role: "'user' | 'admin' = 'user'",
    'note?': 'string',
  }),
};
