import { type } from 'arktype';
import * as t from 'io-ts';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { avro } from '../../../../src/entries/avro.js';
import { createStore, json, readSnapshot, table, valueCoder } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const titles = [{ en: 'tea' }, { en: 'tea', de: 'Tee' }, { de: 'Tee' }, {}];
const nested = titles.map((title) => ({ title }));
const lists = [[{ en: 'tea' }], [{ en: 'tea', de: 'Tee' }], []];

const zodRow = (value: z.ZodType) => z.object({ id: z.string(), value });
const zodEn = z.strictObject({ en: z.string() });
const zodAll = z.record(z.string(), z.string());

const valibotRow = (value: v.GenericSchema) => v.object({ id: v.string(), value });
const valibotEn = v.strictObject({ en: v.string() });
const valibotAll = v.record(v.string(), v.string());

const arkEn = type({ en: 'string', '+': 'reject' });

const ioRow = (value: t.Mixed) => t.strict({ id: t.string, value });
const ioEn = t.strict({ en: t.string }, 'English');
const ioAll = t.record(t.string, t.string);

const cases: [string, unknown, readonly unknown[]][] = [
  ['Zod, an object before a record', zodRow(z.union([zodEn, zodAll])), titles],
  ['Zod, a record before an object', zodRow(z.union([zodAll, zodEn])), titles],
  ['Zod, optional fields before a record', zodRow(z.union([zodEn.partial(), zodAll])), titles],
  ['Zod, an object before any value', zodRow(z.union([zodEn, z.unknown()])), titles],
  ['Zod, an object before a loose one', zodRow(z.union([zodEn, z.looseObject({})])), titles],
  ['Zod, a smaller object first', zodRow(z.union([zodEn, zodEn.extend({ de: z.string() })])), titles.slice(0, 2)],
  ['Zod, a nested object', zodRow(z.union([z.strictObject({ title: zodEn }), z.record(z.string(), zodAll)])), nested],
  ['Zod, a tuple before a list', zodRow(z.union([z.tuple([zodEn]), z.array(zodAll)])), lists],
  ['Zod, a long list of them', zodRow(z.array(z.union([zodEn, zodAll]))), [Array(300).fill(titles[1])]],
  ['Valibot, an object before a record', valibotRow(v.union([valibotEn, valibotAll])), titles],
  ['Valibot, a record before an object', valibotRow(v.union([valibotAll, valibotEn])), titles],
  [
    'ArkType, an object or a record',
    type({ id: 'string', value: type({ en: 'string | number', '+': 'reject' }).or({ '[string]': 'string' }) }),
    [...titles, { en: 1 }],
  ],
  [
    'ArkType, two objects',
    type({ id: 'string', value: arkEn.or({ en: 'string', de: 'string', '+': 'reject' }) }),
    titles.slice(0, 2),
  ],
  ['io-ts, an object before a record', ioRow(t.union([ioEn, ioAll])), titles],
  ['io-ts, a record before an object', ioRow(t.union([ioAll, ioEn])), titles],
  [
    'io-ts, a smaller object first',
    ioRow(t.union([ioEn, t.strict({ en: t.string, de: t.string }, 'Both')])),
    titles.slice(0, 2),
  ],
];

describe.each(cases)('a union whose members overlap: %s', (_, schema, values) => {
  const Row = schema as ReturnType<typeof ioRow>;
  const rows = values.map((value, i) => ({ id: `${i}`, value }));

  it.each([json, avro])('keeps each value whole in a store, in its snapshot and as bytes (%#)', async (codec) => {
    const options = { tables: { items: table(Row, { primaryKey: 'id' }) }, codec };
    const store = createStore(options);
    store.transact((tx) => rows.map((row) => tx.items.insert(row)));
    const snapshot = await readSnapshot(await store.snapshot().toBytes(), { codec });
    expect([
      ...createStore({ ...options, snapshot })
        .now()
        .items.scan(),
    ]).toEqual(rows);
    const coder = valueCoder(Row, codec);
    expect(rows.map((row) => coder.decode(coder.encode(row)))).toEqual(rows);
  });
});

it('refuses a value if no union member accepts all its fields, with the error of the first member', () => {
  const items = table(ioRow(t.union([ioEn, ioAll])), { primaryKey: 'id' });
  const store = createStore({ tables: { items } });
  const error = errorOf(() => store.transact((tx) => tx.items.insert({ id: 'a', value: { en: 'tea', grams: 5 } })));
  expect([error.code, error.path]).toEqual(['UnknownField', 'value.grams']);
});
