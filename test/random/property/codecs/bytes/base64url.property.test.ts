import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { fromBase64Url, toBase64Url } from '../../../../../src/codecs/bytes/base64url.js';
import { runs } from '../../../../support/setup/runs.js';

it('toBase64Url gives the text of btoa, in the alphabet for URLs and without padding', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      const base64 = btoa(String.fromCharCode(...bytes));
      expect(toBase64Url(bytes)).toBe(base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', ''));
    }),
    { numRuns: runs(1000) },
  );
});

describe('fromBase64Url', () => {
  it('decodes the result of toBase64Url to the same bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
        const text = toBase64Url(bytes);
        expect(text).toMatch(/^[\w-]*$/);
        expect(fromBase64Url(text)).toEqual(bytes);
      }),
      { numRuns: runs(1000) },
    );
  });

  it('throws TokenInvalid for any text that toBase64Url does not return', async () => {
    const text = fc.string({ unit: fc.constantFrom(...Array.from('AQgw_-9=')), maxLength: 6 });
    await fc.assert(
      fc.property(text, (encoded) => {
        let bytes: Uint8Array | undefined;
        try {
          bytes = fromBase64Url(encoded);
        } catch (error) {
          expect(error).toMatchObject({ code: 'TokenInvalid' });
        }
        if (bytes !== undefined) expect(toBase64Url(bytes)).toBe(encoded);
      }),
      { numRuns: runs(1000) },
    );
  });
});
