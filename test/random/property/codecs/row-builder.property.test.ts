/** Compares the full store, which generates a function for the writes to an io-ts table, with the core store. */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { withGeneratedWrites } from '../../../../src/codecs/definitions/generated-writes.js';
import { definitionOf } from '../../../../src/codecs/definitions/table.js';
import { createStore as createCoreStore } from '../../../../src/entries/core.js';
import { createStore, table } from '../../../../src/entries/index.js';
import { plain, samples } from '../../../support/codecs/random-codecs.js';
import { canGenerate } from '../../../support/codecs/selections.js';
import { outcomeOf } from '../../../support/codecs/write-outcomes.js';
import { runs } from '../../../support/setup/runs.js';

const KINDS = ['insert', 'put', 'put stored', 'patch', 'patch', 'function', 'delete'] as const;

/** A table with two required fields and an optional one, and writes whose values mostly fit. */
const programs = fc.tuple(samples, samples, samples).chain(([a, b, c]) => {
  const valuesOf = ({ values }: typeof a) => fc.oneof({ arbitrary: values, weight: 20 }, plain);
  const write = fc.record({
    kind: fc.constantFrom(...KINDS),
    id: fc.nat(1),
    fields: fc.record({ a: valuesOf(a), b: valuesOf(b), c: valuesOf(c) }, { requiredKeys: ['a', 'b'] }),
    patched: fc.subarray(['a', 'b', 'c']),
    isUndone: fc.nat(5).map((n) => n === 0),
  });
  const codec = t.intersection([t.type({ id: t.number, a: a.codec, b: b.codec }), t.partial({ c: c.codec })]);
  return fc.record({ codec: fc.constant(codec), writes: fc.array(write, { minLength: 12, maxLength: 24 }) });
});
type Program = typeof programs extends fc.Arbitrary<infer P> ? P : never;

function run({ codec, writes }: Program, create: typeof createCoreStore): string[] {
  using store = create({ tables: { rows: table(codec, { primaryKey: 'id' }) }, onError() {} });
  return writes.flatMap(({ kind, id, fields, patched, isUndone }) => {
    const patch = Object.fromEntries(Object.entries(fields).filter(([name]) => patched.includes(name)));
    const outcomes: string[] = [];
    const { changes } = store.transact(({ rows }) => {
      const before = rows.get(id);
      const statements = {
        insert: () => rows.insert({ id, ...fields }),
        put: () => rows.put({ id, ...fields }),
        'put stored': () => rows.put({ id, ...fields, ...before, ...patch }),
        patch: () => rows.update(id, patch),
        function: () => rows.update(id, (row) => ({ ...row, ...patch })),
        delete: () => rows.delete(id),
      };
      outcomes.push(outcomeOf(statements[kind]));
      if (isUndone && before !== undefined) outcomes.push(outcomeOf(() => rows.put(before)));
      // A program gets its own copy of bytes, so this must not reach the next read.
      clearBytes(rows.get(id));
    });
    return [...outcomes, `${changes.length} changes`, outcomeOf(() => store.now().rows.get(id))];
  });
}

function clearBytes(value: unknown): void {
  if (value instanceof Uint8Array) value.fill(0);
  else if (typeof value === 'object' && value !== null) Object.values(value).forEach(clearBytes);
}

function hasBuilder({ codec }: Program): boolean {
  try {
    return withGeneratedWrites(definitionOf('rows', table(codec, { primaryKey: 'id' }))).build !== undefined;
  } catch {
    return false; // the codec has no shape
  }
}

it('gives the same rows, changes and errors with and without generated code', async () => {
  let compared = 0;
  await fc.assert(
    fc.property(programs, (program) => {
      if (!hasBuilder(program)) return;
      compared++;
      expect(run(program, createStore)).toEqual(run(program, createCoreStore));
    }),
    { numRuns: runs(300) },
  );
  expect(compared > runs(300) / 3).toBe(canGenerate);
});
