import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { readShortText } from '../../../../../src/codecs/avro/short-text.js';
import { ASCII_MAX } from '../../../../../src/codecs/bytes/ascii.js';

it('reads ASCII text of every short length, twice alike, and nothing else', async () => {
  const codes = fc.array(fc.nat(127), { minLength: ASCII_MAX + 1, maxLength: ASCII_MAX + 1 });
  const property = fc.property(codes, fc.nat(), (all, place) => {
    for (let length = 0; length <= all.length; length++) {
      const bytes = Uint8Array.of(0xff, 2 * length, ...all.slice(0, length));
      const expected = length > ASCII_MAX ? undefined : String.fromCharCode(...all.slice(0, length));
      const read = (end = bytes.length) => readShortText(bytes, 1, end);
      expect([read(), read(), read(bytes.length - 1)]).toEqual([expected, expected, undefined]);
      bytes[length === 0 ? 1 : 2 + (place % length)]! |= 0x80;
      expect(read()).toBeUndefined();
    }
  });
  await fc.assert(property);
});

it('tells apart more short texts than its cache holds', () => {
  const texts = Array.from({ length: 5000 }, (_, i) => `${(i * 7919) % 2500}`);
  const encoded = texts.map((text) => Uint8Array.of(2 * text.length, ...new TextEncoder().encode(text)));
  expect(encoded.map((bytes) => readShortText(bytes, 0, bytes.length))).toEqual(texts);
});
