import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { ByteWriter } from '../../../../../src/codecs/bytes/byte-writer.js';
import { writeCanonical } from '../../../../../src/codecs/values/canonical-bytes.js';
import { NAMES, fromPairs, plain } from '../../../../support/codecs/random-codecs.js';
import { runs } from '../../../../support/setup/runs.js';

function canonical(value: unknown): Uint8Array {
  const to = new ByteWriter(1);
  writeCanonical(value, to);
  return to.since(0);
}

it('writes the same bytes before and after code is generated for the names of an object', async () => {
  const name = fc.oneof(fc.constantFrom(...NAMES, '"', '\u2028', '${x}', 'x'.repeat(70)), fc.string());
  const pairs = fc.uniqueArray(fc.tuple(name, plain), { selector: ([one]) => one, maxLength: 20 });
  await fc.assert(
    fc.property(pairs, (fields) => {
      const value = fromPairs(fields);
      const first = canonical(value);
      for (let i = 0; i < 250; i++) canonical(value);
      expect(canonical(value)).toEqual(first);
      expect(canonical(fromPairs(fields.toReversed()))).toEqual(first);
    }),
    { numRuns: runs(100) },
  );
});
