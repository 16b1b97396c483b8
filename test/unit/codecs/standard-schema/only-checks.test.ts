import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';

import { onlyChecks } from '../../../../src/codecs/standard-schema/only-checks.js';
import { createStore as createCoreStore } from '../../../../src/entries/core.js';
import { createStore, readSnapshot, table } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

describe('a schema that only checks', () => {
  it('runs once for a write', () => {
    const Note = z.strictObject({ id: z.int().min(1), tags: z.array(z.string().max(5)), at: z.date().nullish() });
    const store = createCoreStore({ tables: { notes: table(Note, { primaryKey: 'id' }) } });
    const validate = vi.spyOn(Note['~standard'], 'validate');
    store.transact((tx) => tx.notes.insert({ id: 1, tags: ['a'], at: new Date(0) }));
    expect(validate).toHaveBeenCalledTimes(1);
  });

  it('refuses an update of a stored row that is invalid in another field', async () => {
    const tablesOf = (max: number) => ({
      notes: table(z.object({ id: z.int(), n: z.int(), text: z.string().max(max) }), { primaryKey: 'id' }),
    });
    const old = createStore({ tables: tablesOf(9) });
    old.transact((tx) => tx.notes.insert({ id: 1, n: 0, text: 'long' }));
    const store = createStore({ tables: tablesOf(2), snapshot: await readSnapshot(await old.snapshot().toBytes()) });
    const error = errorOf(() => store.transact((tx) => tx.notes.update(1, { n: 1 })));
    expect(error).toMatchObject({ code: 'RowInvalid', path: 'text' });
  });

  it('can be recursive', () => {
    const Tree = z.object({
      get children() {
        return z.array(Tree);
      },
    });
    expect(onlyChecks(Tree)).toBe(true);
  });

  it.each<[string, z.ZodType]>([
    ['default', z.string().min(1).default('')],
    ['fallback', z.string().catch('')],
    ['coercion', z.coerce.date()],
    ['trimming', z.string().min(1).trim()],
    ['transform', z.string().transform(String)],
    ['refinement', z.object({}).refine(() => true)],
    ['function as a check', z.string().check(() => {})],
    ['string format', z.url()],
    ['required undefined', z.literal(undefined)],
    ['field that all objects inherit', z.object({ constructor: z.string().optional() })],
    ['union', z.union([z.object({}), z.string()])],
    ['catchall', z.object({}).catchall(z.string().trim())],
  ])('has no %s at any depth', (_, field) => {
    expect(onlyChecks(z.object({ list: z.array(field.nullable()).optional() }))).toBe(false);
  });

  it('is recognized only if it is a Zod schema', () => {
    expect(onlyChecks(v.object({ id: v.string() }))).toBe(false);
  });
});
