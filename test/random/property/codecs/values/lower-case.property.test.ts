import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { lowerCase } from '../../../../../src/codecs/values/lower-case.js';
import { codePoint } from '../../../../support/random/code-points.js';
import { runs } from '../../../../support/setup/runs.js';

const character = fc.oneof(
  codePoint,
  fc.constantFrom(...Array.from('AZazÀÿĀİıΣσςЖжǅẞKⰀꭰᎠ\u{10400}\u{1e900}')),
  fc.constantFrom('\ud801', '\udc00'),
);
const texts = fc.string({ unit: character, maxLength: 8 });

describe('lowerCase', () => {
  it('is idempotent, and converts each code point separately to one code point', async () => {
    await fc.assert(
      fc.property(texts, (text) => {
        const lower = lowerCase(text);
        expect(lowerCase(lower)).toBe(lower);
        expect(Array.from(lower)).toHaveLength(Array.from(text).length);
        expect(lower).toBe(Array.from(text, lowerCase).join(''));
      }),
      { numRuns: runs(1000) },
    );
  });
});
