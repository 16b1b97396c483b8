import { toBase64Url } from '../../codecs/bytes/base64url.js';
import { concatBytes } from '../../codecs/bytes/byte-arrays.js';
import { sha256 } from '../../codecs/bytes/sha256.js';

const BLOCK_BYTES = 64;

const encoder = new TextEncoder();

/** Returns a function that computes HMAC-SHA-256 (RFC 2104) as base64url. Unlike Web Crypto, it is synchronous. */
export function signerOf(secret: Uint8Array): (text: string) => string {
  const key = new Uint8Array(BLOCK_BYTES);
  key.set(secret.length > BLOCK_BYTES ? sha256(secret) : secret);
  const inner = key.map((byte) => byte ^ 0x36);
  const outer = key.map((byte) => byte ^ 0x5c);
  return (text) => toBase64Url(hashOf(outer, hashOf(inner, encoder.encode(text))));
}

function hashOf(pad: Uint8Array, message: Uint8Array): Uint8Array {
  return sha256(concatBytes([pad, message]));
}

/** Compares two signatures in constant time. */
export function isSameSignature(given: string, expected: string): boolean {
  let difference = given.length ^ expected.length;
  for (let i = 0; i < expected.length; i++) difference |= given.charCodeAt(i) ^ expected.charCodeAt(i);
  return difference === 0;
}
