import { afterEach, describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import * as mini from 'zod/mini';

import { createStore, readSnapshot, table } from '../../../../src/entries/index.js';
import { generate } from '../../../../src/platform/runtime/generated-code.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { olderRules } from '../../../support/stores/older-rules.js';

interface Row {
  readonly id: number;
  readonly field?: unknown;
  readonly n?: number;
}

/** False in browsers, and where code generation is forbidden. Zod then runs for every write. */
const canGenerate = generate('true', {}) === true;

const tableOf = (schema: z.core.$ZodType) => table(schema as z.ZodType<Row, Row>, { primaryKey: 'id' });

function storeOf(schema: z.core.$ZodType, options = {}) {
  const store = createStore({ tables: { rows: tableOf(schema) }, ...options });
  const validate = vi.spyOn(schema['~standard'], 'validate');
  return {
    put: (row: Row) => store.transact((tx) => tx.rows.put(row)).result,
    update: (change: Partial<Row> | ((row: Row) => Row)) => store.transact((tx) => tx.rows.update(1, change)).result,
    ranZod: () => validate.mock.calls.length > 0,
  };
}

const withField = (field: z.ZodType) => z.object({ id: z.int(), field });

afterEach(() => void vi.unstubAllGlobals());

describe('a compiled Zod schema', () => {
  const Shape = z.discriminatedUnion('kind', [
    z.object({ kind: z.literal('dot') }),
    z.object({ kind: z.literal('circle'), radius: z.number() }),
  ]);

  it.each<[string, z.ZodType, unknown]>([
    ['an integer in a range', z.int().min(1).max(9), 9],
    ['a text of limited length', z.string().min(2).max(3), 'ab'],
    ['an email address', z.email(), 'ada@example.com'],
    ['a UUID', z.uuid(), '123e4567-e89b-42d3-a456-426614174000'],
    ['a date', z.date(), new Date(5)],
    ['an enum', z.enum(['open', '"; throw 1; "']), '"; throw 1; "'],
    ['a literal', z.literal(3), 3],
    ['null', z.date().nullable(), null],
    ['an undefined optional field', z.string().nullish(), undefined],
    ['a value in place of a default', z.boolean().default(false), true],
    ['nested objects and arrays', z.array(z.object({ tags: z.array(z.string()) })).max(2), [{ tags: ['a'] }]],
    ['a record', z.record(z.string(), z.unknown()), { a: [1] }],
    ['a union of scalars', z.union([z.string(), z.number()]), 1],
    ['a discriminated union', Shape, { kind: 'circle', radius: 0.5 }],
    ['a name that looks like code', z.object({ '"]; throw 1; //': z.int() }), { '"]; throw 1; //': 1 }],
  ])('writes and updates %s without running Zod', (_, field, value) => {
    const { put, update, ranZod } = storeOf(withField(field));
    expect(put({ id: 1, field: value })).toEqual({ id: 1, field: value });
    const change = value === undefined ? (row: Row) => ({ ...row, field: value }) : { field: value };
    expect(update(change)).toEqual({ id: 1, field: value });
    expect(ranZod()).toBe(!canGenerate);
  });

  it('computes a default once, and only for a row that needs it', () => {
    const next = vi.fn(() => 7);
    const { put, ranZod } = storeOf(z.object({ n: z.int().default(next), id: z.int() }));
    expect(put({ id: 1 })).toEqual({ n: 7, id: 1 });
    expect(ranZod()).toBe(!canGenerate);
    // Zod decides on −0.
    expect(put({ id: -0 })).toEqual({ n: 7, id: 0 });
    expect(next).toHaveBeenCalledTimes(2);
  });

  it('stores copies of objects, arrays and dates', () => {
    const { put } = storeOf(withField(z.array(z.object({ at: z.date() }))));
    const item = { at: new Date(5) };
    const field = [item];
    const row = put({ id: 1, field });
    item.at.setTime(6);
    item.at = new Date(7);
    field.pop();
    expect(row).toEqual({ id: 1, field: [{ at: new Date(5) }] });
  });
});

describe('a compiled Zod schema', () => {
  it('can come from Zod Mini', () => {
    const { put, ranZod } = storeOf(mini.object({ id: mini.int(), field: mini.string().check(mini.maxLength(2)) }));
    put({ id: 1, field: 'ab' });
    expect(ranZod()).toBe(!canGenerate);
  });

  it('serves a table that is added to a running store', () => {
    const schema = withField(z.string());
    const validate = vi.spyOn(schema['~standard'], 'validate');
    const store = createStore({ tables: { rows: tableOf(withField(z.int())) } }).addTable('added', tableOf(schema));
    store.transact((tx) => tx.added.insert({ id: 1, field: 'a' }));
    expect(validate).toHaveBeenCalledTimes(canGenerate ? 0 : 1);
  });

  it('stores the value that it has checked, whatever a getter returns later in an old entry', () => {
    const { put } = storeOf(withField(z.string().max(1)), olderRules({ version: 2, mode: 'production' }));
    let reads = 0;
    const row = Object.defineProperty({ id: 1 }, 'field', {
      enumerable: true,
      get: () => (++reads > 2 ? 'long' : 'a'),
    });
    expect(put(row)).toEqual({ id: 1, field: 'a' });
  });

  it('refuses a default that the schema refuses', () => {
    const { put, update } = storeOf(withField(z.string().min(1).default('')));
    expect(errorOf(() => put({ id: 1 })).message).toContain('must accept its own output');
    put({ id: 1, field: 'a' });
    expect(errorOf(() => update(({ id }) => ({ id }))).message).toContain('must accept its own output');
  });

  it('refuses an update of a row whose nested value is older than the schema', async () => {
    const tablesOf = (max: number) => ({ rows: tableOf(withField(z.array(z.int().max(max)))) });
    const old = createStore({ tables: tablesOf(9) });
    old.transact((tx) => tx.rows.insert({ id: 1, field: [9] }));
    const store = createStore({ tables: tablesOf(2), snapshot: await readSnapshot(await old.snapshot().toBytes()) });
    expect(errorOf(() => store.transact((tx) => tx.rows.update(1, {})))).toMatchObject({ path: 'field.0' });
  });

  it('counts the objects of a row once if Zod decides after all', () => {
    const schema = z.object({ id: z.int(), field: z.array(z.object({})), last: z.int() });
    // This size allows 20 objects.
    const store = createStore({ tables: { rows: tableOf(schema) }, rowBytesMax: 160 });
    const row = { id: 1, field: Array.from({ length: 11 }, () => ({})), last: -0 };
    expect(store.transact((tx) => tx.rows.put(row)).result).toEqual({ ...row, last: 0 });
  });
});

describe('Zod runs for every write', () => {
  function changed(schema: z.ZodType, change: (internals: z.ZodType['_zod']) => void): z.ZodType {
    change(schema._zod);
    return schema;
  }

  const Tree = z.object({
    get children() {
      return z.array(Tree);
    },
  });

  it.each<[string, z.ZodType, unknown]>([
    ['another major version', changed(z.string(), (own) => Object.assign(own, { version: { major: 5 } })), 'a'],
    ['an unknown type', changed(z.string(), ({ def }) => Object.assign(def, { type: 'novel' })), 'a'],
    ['an unknown check', changed(z.email(), ({ def }) => Object.assign(def, { check: 'novel' })), 'a@b.co'],
    ['a field that all objects inherit', z.object({ toString: z.int() }), { toString: 1 }],
    ['a read-only value of any type', z.unknown().nullable().readonly(), 'a'],
    ['a recursive type', Tree, { children: [] }],
  ])('of a schema with %s', (_, field, value) => {
    const { put, ranZod } = storeOf(withField(field));
    expect(put({ id: 1, field: value })).toEqual({ id: 1, field: value });
    expect(ranZod()).toBe(true);
  });

  it('where code generation is forbidden', () => {
    vi.stubGlobal('Function', function refuse() {
      throw new EvalError('code generation is forbidden');
    });
    const { put, ranZod } = storeOf(withField(z.string()));
    vi.unstubAllGlobals();
    put({ id: 1, field: 'a' });
    expect(ranZod()).toBe(true);
  });

  it('of a schema with a refinement, which runs once for a refused update and gets a copy of the stored value', () => {
    const check = vi.fn<(date: Date) => boolean>(() => true);
    const { put, update } = storeOf(z.object({ id: z.int(), field: z.date().refine(check), n: z.int() }));
    const stored = put({ id: 1, field: new Date(5), n: 0 });
    check.mockClear();
    expect(errorOf(() => update({ n: 0.5 }))).toMatchObject({ code: 'RowInvalid', path: 'n' });
    expect(check).toHaveBeenCalledTimes(1);
    expect(check.mock.lastCall![0]).not.toBe(stored.field);
  });
});
