/** The bytes that are hashed at once. */
export const BLOCK_BYTES = 16;

/**
 * MurmurHash3_x86_128 by Austin Appleby (public domain): a 128-bit hash in 32-bit steps, which are fast in JavaScript.
 * It is not cryptographic: it detects accidental changes, not forgery.
 */
export function hash128(bytes: Uint8Array, seed = 0): Uint8Array {
  const words = new Uint32Array(4);
  const copy = new Uint8Array(bytes.length + BLOCK_BYTES);
  copy.set(bytes);
  hash128Into(new DataView(copy.buffer), bytes.length, words, seed);
  const out = new Uint8Array(16);
  const view = new DataView(out.buffer);
  for (let i = 0; i < 4; i++) view.setUint32(4 * i, words[i]!, true);
  return out;
}

/**
 * Hashes the first `length` bytes into four words, which are overwritten. So are the next `BLOCK_BYTES` bytes: the last
 * block is filled with zeros.
 *
 * The four lanes are variables, not an array: this is four times as fast (Node 26), and it runs for every row of a
 * snapshot.
 */
export function hash128Into(bytes: DataView, length: number, words: Uint32Array, seed = 0): void {
  const whole = length & ~(BLOCK_BYTES - 1);
  for (let i = 0; i < BLOCK_BYTES; i += 4) bytes.setInt32(length + i, 0);
  let a = seed;
  let b = seed;
  let c = seed;
  let d = seed;
  for (let at = 0; at < whole; at += BLOCK_BYTES) {
    a = (Math.imul(rotate(a ^ first(bytes.getInt32(at, true)), 19) + b, 5) + 0x561ccd1b) | 0;
    b = (Math.imul(rotate(b ^ second(bytes.getInt32(at + 4, true)), 17) + c, 5) + 0x0bcaa747) | 0;
    c = (Math.imul(rotate(c ^ third(bytes.getInt32(at + 8, true)), 15) + d, 5) + 0x96cd1c35) | 0;
    d = (Math.imul(rotate(d ^ fourth(bytes.getInt32(at + 12, true)), 13) + a, 5) + 0x32ac3b17) | 0;
  }
  a ^= first(bytes.getInt32(whole, true)) ^ length;
  b ^= second(bytes.getInt32(whole + 4, true)) ^ length;
  c ^= third(bytes.getInt32(whole + 8, true)) ^ length;
  d ^= fourth(bytes.getInt32(whole + 12, true)) ^ length;
  // Mix the lanes with each other, then the bits within each lane.
  a = (a + b + c + d) | 0;
  b = finalMix(b + a);
  c = finalMix(c + a);
  d = finalMix(d + a);
  a = finalMix(a);
  a = (a + b + c + d) | 0;
  words[0] = a;
  words[1] = b + a;
  words[2] = c + a;
  words[3] = d + a;
}

function first(word: number): number {
  return Math.imul(rotate(Math.imul(word, 0x239b961b), 15), 0xab0e9789);
}

function second(word: number): number {
  return Math.imul(rotate(Math.imul(word, 0xab0e9789), 16), 0x38b34ae5);
}

function third(word: number): number {
  return Math.imul(rotate(Math.imul(word, 0x38b34ae5), 17), 0xa1e38b93);
}

function fourth(word: number): number {
  return Math.imul(rotate(Math.imul(word, 0xa1e38b93), 18), 0x239b961b);
}

function finalMix(word: number): number {
  let h = Math.imul(word ^ (word >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}

function rotate(word: number, by: number): number {
  return (word << by) | (word >>> (32 - by));
}
