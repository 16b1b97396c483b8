import { Buffer } from 'node:buffer';

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { bytesToPath, pathToBytes } from '../../../../../examples/git-time-machine/git-path.js';
import { codePoint } from '../../../../support/random/code-points.js';

/** Includes the private-use range that represents single bytes, U+F780 to U+F7FF, and its neighbours. */
const character = fc.constantFrom(
  'a',
  '/',
  'é',
  '\ud7ff',
  '\ue000',
  '\uf77f',
  '\uf780',
  '\uf7ff',
  '\uf800',
  '\ufffd',
  '\ufeff',
  '日',
  '🎉',
);
/** Complete and truncated characters, invalid encodings such as overlong ones, and any bytes. */
const piece = fc.oneof(
  character.map((text) => Buffer.from(text)),
  fc.tuple(character, fc.nat(3)).map(([text, length]) => Buffer.from(text).subarray(0, length)),
  fc
    .constantFrom('c0af', 'eda080', 'f4908080', 'f8888080', 'ff', '80', 'bf', 'ef9e80')
    .map((hex) => Buffer.from(hex, 'hex')),
  fc.uint8Array({ maxLength: 4 }).map((any) => Buffer.from(any)),
);
const bytes = fc.array(piece, { maxLength: 8 }).map((pieces) => Buffer.concat(pieces));

describe('bytesToPath', () => {
  it('returns a well-formed string, which pathToBytes converts back to the same bytes', async () => {
    await fc.assert(
      fc.property(bytes, (original) => {
        const path = bytesToPath(original);
        expect(path.isWellFormed()).toBe(true);
        expect(pathToBytes(path).equals(original)).toBe(true);
      }),
      { numRuns: 500 },
    );
  });

  it('decodes UTF-8, except for characters of the private-use range', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: codePoint }), (text) => {
        fc.pre(!/[\uf780-\uf7ff]/.test(text));
        expect(bytesToPath(Buffer.from(text))).toBe(text);
      }),
      { numRuns: 100 },
    );
  });

  it.each([
    ['caf\xe9', 'caf\uf7e9'],
    ['\xe6\x97', '\uf7e6\uf797'],
    ['\xed\xa0\x80', '\uf7ed\uf7a0\uf780'],
    ['\xef\x9e\x80', '\uf7ef\uf79e\uf780'],
    ['\xef\xbf\xbd', '\ufffd'],
    ['\xef\xbb\xbfa', '\ufeffa'],
  ])('returns one private-use character for each byte that is not part of valid UTF-8: %j', (binary, path) => {
    expect(bytesToPath(Buffer.from(binary, 'latin1'))).toBe(path);
    expect(pathToBytes(path).toString('latin1')).toBe(binary);
  });

  it('returns the same folder and name if both are converted separately', async () => {
    await fc.assert(
      fc.property(bytes, bytes, (folder, name) => {
        const whole = Buffer.concat([folder, Buffer.from('/'), name]);
        expect(bytesToPath(whole)).toBe(`${bytesToPath(folder)}/${bytesToPath(name)}`);
      }),
      { numRuns: 100 },
    );
  });
});
