import { createHash } from 'node:crypto';

import { expect, it } from 'vitest';

import { sha256 } from '../../../../src/codecs/bytes/sha256.js';

it('gives the digests of OpenSSL for all lengths up to three blocks', () => {
  for (let length = 0; length <= 192; length++) {
    const message = Uint8Array.from({ length }, (_, i) => i * 37 + length);
    expect(sha256(message).toHex()).toBe(createHash('sha256').update(message).digest('hex'));
  }
});
