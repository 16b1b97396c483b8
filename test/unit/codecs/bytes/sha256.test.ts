import { createHash } from 'node:crypto';

import { expect, it } from 'vitest';

import { toHex } from '../../../../src/codecs/bytes/hex.js';
import { sha256 } from '../../../../src/codecs/bytes/sha256.js';

it('gives the digests of OpenSSL for all lengths up to three blocks', () => {
  for (let length = 0; length <= 192; length++) {
    const message = Uint8Array.from({ length }, (_, i) => i * 37 + length);
    expect(toHex(sha256(message))).toBe(createHash('sha256').update(message).digest('hex'));
  }
});
