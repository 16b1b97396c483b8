import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { createStore, table, type StandardSchema } from '../../../../src/entries/index.js';
import { userSchemas } from '../../../support/codecs/schema-libraries.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';
import { olderRules } from '../../../support/stores/older-rules.js';

allowWarnings('DefaultRestored');

interface Row {
  readonly id: string;
  readonly a?: unknown;
}

function storeOf(schema: StandardSchema, options = {}) {
  const users = table(schema as StandardSchema<Row>, { primaryKey: 'id' });
  const store = createStore({ tables: { users }, ...options });
  const put = (row: object) => store.transact((tx) => tx.users.put(row as Row)).result;
  const update = (patch: object) => store.transact((tx) => tx.users.update('u1', patch as Row)).result;
  return { store, put, update };
}

const withField = (a: z.ZodType, options = {}) => storeOf(z.object({ id: z.string(), a }), options);
const UNCHECKED = olderRules({ requireStableRows: false });
const IN_PRODUCTION = olderRules({ requireStableRows: false, mode: 'production' });

describe.each(Object.entries(userSchemas))('a schema of %s', (_, schema: StandardSchema) => {
  const ada = { id: 'u1', name: ' Ada ', email: 'ada@example.org', age: 36 };

  it('applies defaults and trims, and leaves the argument as it is', () => {
    const { put, update } = storeOf(schema);
    const given = { ...ada };
    expect(put(given)).toStrictEqual({ ...ada, name: 'Ada', role: 'user' });
    expect(given).toEqual(ada);
    expect(update({ name: ' Bo ', role: 'admin' })).toMatchObject({ name: 'Bo', role: 'admin' });
    expect(update((row: object) => ({ ...row, role: undefined }))).toMatchObject({ name: 'Bo', role: 'user' });
  });

  it('refuses a misspelt field that has a default', () => {
    expect(errorOf(() => storeOf(schema).put({ ...ada, rol: 'admin' }))).toMatchObject({
      code: 'UnknownField',
      path: 'rol',
    });
  });

  it('reports all fields at fault in the words of the library', () => {
    const row = { ...ada, email: 'ada', age: -1 };
    const { issues } = schema['~standard'].validate(row) as { issues: readonly { message: string }[] };
    const error = errorOf(() => storeOf(schema).put(row));
    expect(error).toMatchObject({ code: 'RowInvalid', table: 'users', path: expect.stringMatching(/^(email|age)$/) });
    expect(error.cause).toHaveLength(2);
    for (const text of ['email is invalid: ', 'age is invalid: ', ...Array.from(issues, ({ message }) => message)])
      expect(error.message).toContain(text);
  });
});

describe('a schema that is not idempotent', () => {
  it.each([
    ['changes it', z.string().transform((text) => `${text}!`)],
    ['refuses it', z.string().transform((text) => text.length)],
  ])('is refused if it %s, but in an entry without that rule only in development mode', (_, a) => {
    for (const { put } of [withField(a), withField(a, UNCHECKED)]) {
      const error = errorOf(() => put({ id: 'u1', a: 'x' }));
      expect(error).toMatchObject({
        code: 'RowInvalid',
        path: 'a',
        message: expect.stringContaining('its own output'),
      });
    }
    expect(withField(a, IN_PRODUCTION).put({ id: 'u1', a: 'x' }).a).toBe(a.parse('x'));
  });

  it('is refused if it changes its input in place', () => {
    const a = z.custom<number[]>().transform((list) => (list.push(0), list));
    expect(errorOf(() => withField(a).put({ id: 'u1', a: [] }))).toMatchObject({ code: 'RowInvalid', path: 'a' });
  });

  it('is accepted if its outputs differ only before they are in normal form', () => {
    const a = z.custom<object>().transform((value) => ({ ...value, missing: undefined }));
    expect(withField(a).put({ id: 'u1', a: { b: 1 } })).toStrictEqual({ id: 'u1', a: { b: 1 } });
  });

  it('cannot modify the stored row in an update', () => {
    const a = z.custom<number[]>().transform((list) => (list.push(0), list));
    const { store, put, update } = withField(a, IN_PRODUCTION);
    put({ id: 'u1', a: [] });
    update({});
    expect([1, 2].map((offset) => store.asOf(offset).users.get('u1')?.a)).toEqual([[0], [0, 0]]);
  });
});

describe('a field that the output lacks', () => {
  it('is no error if the schema knows it', () => {
    const a = z.preprocess((text) => (text === '' ? undefined : text), z.string().optional());
    expect(withField(a).put({ id: 'u1', a: '' })).toStrictEqual({ id: 'u1' });
  });

  it('is no error if a function has moved it, but a misspelt one is', () => {
    const Item = v.object({ n: v.number(), note: v.optional(v.string()) });
    const a = v.pipe(
      v.array(Item),
      v.sortItems((x, y) => x.n - y.n),
    );
    const { put } = storeOf(v.object({ id: v.string(), a }));
    expect(put({ id: 'u1', a: [{ n: 2, note: 'x' }, { n: 1 }] }).a).toEqual([{ n: 1 }, { n: 2, note: 'x' }]);
    expect(errorOf(() => put({ id: 'u1', a: [{ n: 1, not: 'x' }] })).path).toBe('a.0.not');
  });

  it('is refused as UnknownField even if it is nested in a loose object', () => {
    const { put } = withField(z.looseObject({ inner: z.object({}) }));
    expect(errorOf(() => put({ id: 'u1', a: { inner: { x: 1 } } }))).toMatchObject({
      code: 'UnknownField',
      path: 'a.inner.x',
    });
  });
});

describe('a schema that is asynchronous or throws', () => {
  it.each([
    ['Zod', z.object({ id: z.string().refine(() => Promise.resolve(true)) })],
    ['Zod, with a transform', z.object({ id: z.string().transform((id) => Promise.resolve(id)) })],
    [
      'Valibot',
      v.objectAsync({
        id: v.pipeAsync(
          v.string(),
          v.checkAsync(() => Promise.reject(new Error('down'))),
        ),
      }),
    ],
  ])('is refused if it is asynchronous: %s', (_, schema) => {
    const error = errorOf(() => storeOf(schema).put({ id: 'u1' }));
    expect(error).toMatchObject({ code: 'RowInvalid', message: expect.stringContaining('the schema is asynchronous') });
  });

  it('reports the error of a check that throws', () => {
    const error = errorOf(() => withField(z.string().refine((text) => BigInt(text) > 0)).put({ id: 'u1', a: 'x' }));
    expect(error).toMatchObject({
      code: 'RowInvalid',
      message: expect.stringContaining('BigInt'),
      cause: expect.any(SyntaxError),
    });
  });
});

it('lists the first hundred issues in the message, and all in the cause', () => {
  const error = errorOf(() =>
    withField(z.array(z.string())).put({ id: 'u1', a: Array.from({ length: 500 }, () => 1) }),
  );
  expect(error.message.match(/is invalid/g)).toHaveLength(100);
  expect(error.cause).toHaveLength(500);
});

it('refuses an output that is not data', () => {
  expect(errorOf(() => withField(z.set(z.string())).put({ id: 'u1', a: new Set() }))).toMatchObject({
    code: 'RowInvalid',
    path: 'a',
  });
});
