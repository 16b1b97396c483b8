import * as v from 'valibot';
import { expect, it } from 'vitest';
import * as z from 'zod';

import { createStore, table } from '../../../../src/entries/index.js';

const zodTree = (): z.ZodType => z.object({ children: z.array(z.lazy(zodTree)) });
const valibotTree = (): v.GenericSchema => v.object({ children: v.array(v.lazy(valibotTree)) });

it('refuses a recursive schema that is created again at each level', () => {
  const cause = 'creates a new schema at each level';
  expect(() => table(z.object({ id: z.int(), root: zodTree() }), { primaryKey: 'id' })).toThrow(cause);
  expect(() => table(v.object({ id: v.number(), root: valibotTree() }), { primaryKey: 'id' })).toThrow(cause);
});

it('distinguishes a normalized key of a record from an unknown field', () => {
  const Headers = z.record(z.string().toLowerCase(), z.object({ value: z.string().default('') }));
  const hooks = table(z.object({ id: z.int(), calls: z.array(Headers).optional() }), { primaryKey: 'id' });
  const store = createStore({ tables: { hooks } });
  const put = (headers: Record<string, object>) => store.transact((tx) => tx.hooks.put({ id: 1, calls: [headers] }));
  expect(() => put({ Accept: {} })).toThrow("calls.0.Accept is a key that the record's schema changes");
  expect(() => put({ accept: { Value: '' } })).toThrow('calls.0.accept.Value is unknown to the schema');
  expect(put({ accept: {} }).result.calls).toEqual([{ accept: { value: '' } }]);
});
