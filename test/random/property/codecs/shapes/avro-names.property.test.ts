import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { avroName } from '../../../../../src/codecs/shapes/avro-names.js';
import { runs } from '../../../../support/setup/runs.js';

describe('avroName', () => {
  it('returns a valid Avro name, which is different for each string', async () => {
    const letters = fc.constantFrom('_', 'x', 'a', '5', 'f', '-', 'é', '\u{1f600}', '\ud800');
    const names = fc.oneof(
      fc.string({ unit: letters, maxLength: 6 }),
      fc.string(),
      fc.constantFrom('', '__proto__', 'constructor', '_x63_onstructor', '_x_'),
    );
    const unescaped = (name: string): string =>
      name === '_x_'
        ? ''
        : name.replaceAll(/_x([0-9a-f]+)_/g, (_all, code: string) => String.fromCodePoint(Number.parseInt(code, 16)));
    await fc.assert(
      fc.property(names, (name) => {
        expect(avroName(name)).toMatch(/^[A-Za-z_][A-Za-z0-9_]*$/);
        expect(avroName(name) in Object.prototype).toBe(false);
        expect(unescaped(avroName(name))).toBe(name);
      }),
      { numRuns: runs(1000) },
    );
  });
});
