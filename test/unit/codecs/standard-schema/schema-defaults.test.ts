import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';

import { checkCompatibility, createStore, readSnapshot, table } from '../../../../src/entries/index.js';
import { messageWithoutHints } from '../../../../src/platform/hints.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { olderRules } from '../../../support/stores/older-rules.js';

const Id = z.object({ id: z.string() });
const tablesOf = (schema: unknown, options = {}) => ({
  items: table(schema as typeof Id, { primaryKey: 'id', ...options }),
});

describe('a new field with a default in its schema', () => {
  const reasonsOf = (schema: unknown, old: unknown = Id) =>
    checkCompatibility({ tables: tablesOf(old) }, { tables: tablesOf(schema) }).join();

  it('is refused with the option that lets the store open', async () => {
    const old = createStore({ tables: tablesOf(Id) });
    old.transact((tx) => tx.items.insert({ id: 'a' }));
    const snapshot = await readSnapshot(await old.snapshot().toBytes());
    const Item = Id.extend({ rank: z.int().default(1) });
    expect(errorOf(() => createStore({ tables: tablesOf(Item), snapshot })).reasons).toEqual([
      'items: row.rank: is required but missing in the stored rows: the default in its schema applies only to ' +
        'writes, so add the option `fields: { rank: { default: 1 } }`',
    ]);
    const store = createStore({ tables: tablesOf(Item, { fields: { rank: { default: 1 } } }), snapshot });
    expect(store.now().items.get('a')).toEqual({ id: 'a', rank: 1 });
  });

  it('shows the default of Valibot, of a nested field, and of a field that was optional', () => {
    expect(reasonsOf(v.object({ id: v.string(), tags: v.optional(v.array(v.string()), () => []) }))).toContain(
      '`fields: { tags: { default: [] } }`',
    );
    const withLines = (fields: z.ZodRawShape) => Id.extend({ lines: z.array(Id.extend(fields)).optional() });
    expect(reasonsOf(withLines({ unit: z.string().default('kg') }), withLines({}))).toContain(
      '`fields: { \'lines.unit\': { default: "kg" } }`',
    );
    expect(reasonsOf(Id.extend({ n: z.int().default(2) }), Id.extend({ n: z.int().optional() }))).toContain(
      '`fields: { n: { default: 2 } }`',
    );
  });

  it('quotes a name that is not an identifier', () => {
    expect(reasonsOf(Id.extend({ 'a-b': z.int().default(1) }))).toContain("`fields: { 'a-b': { default: 1 } }`");
  });

  it('leaves out a value that varies, or is not JSON', () => {
    let next = 0;
    for (const n of [z.int().default(() => next++), z.date().default(new Date(0)), z.bigint().default(1n)])
      expect(reasonsOf(Id.extend({ n }))).toContain('`fields: { n: { default: … } }`');
  });

  it('leaves out a value that the schema refuses', () => {
    expect(reasonsOf(Id.extend({ n: z.email().default('') }))).toContain('`fields: { n: { default: … } }`');
  });

  it('is named in an event, too', () => {
    const definitions = (Added: z.ZodObject) => ({ tables: tablesOf(Id), events: { Added } });
    const [reason] = checkCompatibility(definitions(Id), definitions(Id.extend({ n: z.int().default(1) })));
    expect(reason).toContain('`fields: { n: { default: 1 } }`');
  });
});

describe('a schema that refuses its own default', () => {
  const hint = (path: string) =>
    `. No ${path} was given, so the schema has refused its own default: correct that default`;
  const refusalOf = (schema: unknown, options = {}, fields = {}) => {
    const store = createStore({ tables: tablesOf(schema), ...options });
    return errorOf(() => store.transact((tx) => tx.items.insert({ id: 'a', ...fields })));
  };
  const Item = Id.extend({ n: z.int().min(1).default(0) });

  it.each([
    ['default of Zod', Item],
    ['prefault of Zod', Id.extend({ n: z.int().min(1).prefault(0) })],
    ['default of another type', Id.extend({ n: z.int().default(0.5) })],
    ['default of Valibot', v.object({ id: v.string(), n: v.optional(v.pipe(v.number(), v.minValue(1)), 0) })],
    ['default of an object', Id.extend({ n: z.object({ m: z.int().min(1) }).default({ m: 0 }) })],
  ])('names the %s, in a hint that is not stored', (_, schema) => {
    for (const options of [{}, olderRules({ requireStableRows: false })]) {
      const error = refusalOf(schema, options);
      expect(error).toMatchObject({ code: 'RowInvalid', table: 'items' });
      expect(error.message).toBe(messageWithoutHints(error) + hint('n'));
    }
  });

  it('keeps the fields of the error', () => {
    const error = refusalOf(Item);
    expect(error).toMatchObject({ reason: 'SchemaUnstable', path: 'n', cause: expect.any(Error) as unknown });
  });

  it('does not blame a default for a given value, or a missing field without one', () => {
    expect(refusalOf(Item, {}, { n: 0 }).message).not.toContain('default');
    expect(refusalOf(Id.extend({ n: z.int() })).message).not.toContain('default');
  });

  it('does not compute the default for the hint', () => {
    const compute = vi.fn<() => number>(() => 0);
    refusalOf(v.object({ id: v.string(), n: v.optional(v.pipe(v.number(), v.minValue(1)), compute) }));
    expect(compute).toHaveBeenCalledOnce();
  });

  it('is named for an event, too', () => {
    const store = createStore({
      tables: tablesOf(Id),
      events: { Added: Id.extend({ n: z.int().min(1).prefault(0) }) },
    });
    const error = errorOf(() => store.transact((tx) => tx.emit('Added', { id: 'a' })));
    expect(error.code).toBe('EventInvalid');
    expect(error.message).toBe(messageWithoutHints(error) + hint('n'));
  });
});
