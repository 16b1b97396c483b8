import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import {
  createStore,
  describeSchema,
  MemoirError,
  readSnapshot,
  storedDefinitions,
  table,
} from '../../../../src/entries/index.js';
import { samples, type Sample } from '../../../support/codecs/random-codecs.js';
import { runs } from '../../../support/setup/runs.js';

/** A table with a field of a codec at random; undefined if memoir refuses the codec. */
function tableOf({ codec }: Sample) {
  try {
    return { rows: table(t.strict({ id: t.string, value: t.union([codec, t.undefined]) }), { primaryKey: 'id' }) };
  } catch (error) {
    if (error instanceof MemoirError) return undefined;
    throw error;
  }
}

it('stored definitions have the schema that they were made from, and read the same rows', async () => {
  const given = samples.chain((sample) => fc.tuple(fc.constant(sample), fc.array(sample.values, { maxLength: 3 })));
  await fc.assert(
    fc.property(given, async ([sample, values]) => {
      const tables = tableOf(sample);
      if (tables === undefined) return;
      const schema = describeSchema({ tables });
      const definitions = storedDefinitions(schema);
      expect(describeSchema(definitions)).toBe(schema);
      const store = createStore({ tables });
      for (const [i, value] of values.entries()) {
        try {
          store.transact((tx) => tx.rows.insert({ id: String(i), value: value as never }));
        } catch (error) {
          if (!(error instanceof MemoirError)) throw error;
        }
      }
      const snapshot = await readSnapshot(await store.snapshot().toBytes());
      const view = createStore({ ...definitions, snapshot }).now();
      const rows = [...view['rows']!.scan()];
      // Only the original codec adds the keys of undefined values, which `toEqual` ignores.
      expect(rows).toEqual([...store.now().rows.scan()]);
    }),
    { numRuns: runs(300) },
  );
});
