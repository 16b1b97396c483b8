import { toBase64Url } from '../../codecs/bytes/base64url.js';
import { hmacSha256 } from '../../codecs/bytes/sha256.js';

const encoder = new TextEncoder();

/** Returns a function that computes HMAC-SHA-256 (RFC 2104) as base64url. Unlike Web Crypto, it is synchronous. */
export function signerOf(secret: Uint8Array): (text: string) => string {
  const sign = hmacSha256(secret);
  return (text) => toBase64Url(sign(encoder.encode(text)));
}

/** Compares two signatures in constant time. */
export function isSameSignature(given: string, expected: string): boolean {
  let difference = given.length ^ expected.length;
  for (let i = 0; i < expected.length; i++) difference |= given.charCodeAt(i) ^ expected.charCodeAt(i);
  return difference === 0;
}
