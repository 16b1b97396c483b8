/** Compares the full store, which compiles Zod schemas, with the core store, which runs Zod for every write. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import * as newest from 'zod';
import * as oldest from 'zod-4.0';

import { createStore as createCoreStore } from '../../../../src/entries/core.js';
import { createStore, table } from '../../../../src/entries/index.js';
import { generate } from '../../../../src/platform/runtime/generated-code.js';
import { RandomZodSchemas, type Zod } from '../../../support/codecs/random-zod-schemas.js';
import { outcomeOf } from '../../../support/codecs/write-outcomes.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { runs } from '../../../support/setup/runs.js';

const WRITES = 40;

interface Row {
  readonly id: number;
}

/** Defines a random table and writes random rows. `withoutZod` counts the accepted writes that did not run Zod. */
function writeRandomRows(z: Zod, seed: number, create: typeof createCoreStore) {
  const random = new TestRandom(seed);
  const schemas = new RandomZodSchemas(z, random);
  const { schema, draw } = schemas.row();
  const standard = schema['~standard'];
  const { validate } = standard;
  let zodRuns = 0;
  Object.assign(standard, { validate: (value: unknown) => (zodRuns++, validate(value)) });
  const outcomes: string[] = [];
  const store = create({
    tables: { rows: table(schema as newest.ZodType<Row, Row>, { primaryKey: 'id' }) },
    // The smaller size also limits the number of objects in a row to three.
    rowBytesMax: random.bool(0.05) ? 24 : 2 ** 20,
    onError: (warning) => outcomes.push(String(warning)),
  });
  let withoutZod = 0;
  for (let i = 0; i < WRITES; i++) {
    const row = draw() as Row;
    const patch: object = Object.fromEntries(Object.entries(row).filter(([name]) => name !== 'id' && random.bool(0.5)));
    const id = random.below(3);
    const kind = random.pick(['put', 'put', 'patch', 'patch', 'replace']);
    const before = zodRuns;
    const write = (): Row => {
      const { result } = store.transact(({ rows }) => {
        if (kind === 'put') return rows.put(row);
        return kind === 'patch' ? rows.update(id, patch) : rows.update(row.id, () => row);
      });
      if (zodRuns === before) withoutZod++;
      return result;
    };
    outcomes.push(`${kind}: ${outcomeOf(write)}`);
  }
  store.close();
  return { outcomes, calls: schemas.calls, withoutZod };
}

describe.each([
  ['4.0.0', oldest as unknown as Zod],
  ['in its newest release', newest],
])('Zod %s', (_, z) => {
  it('gives the same rows, errors and warnings when compiled, and runs no function more often', async () => {
    let schemas = 0;
    let withoutZod = 0;
    await fc.assert(
      fc.property(fc.noShrink(fc.noBias(fc.nat())), (seed) => {
        const expected = writeRandomRows(z, seed, createCoreStore);
        const actual = writeRandomRows(z, seed, createStore);
        expect(actual.outcomes).toEqual(expected.outcomes);
        expect(actual.calls).toBeLessThanOrEqual(expected.calls);
        expect(expected.withoutZod).toBe(0);
        schemas++;
        withoutZod += actual.withoutZod;
      }),
      { numRuns: runs(400) },
    );
    const canGenerate = generate('true', {}) === true;
    expect(withoutZod > (schemas * WRITES) / 10).toBe(canGenerate);
  });
});
