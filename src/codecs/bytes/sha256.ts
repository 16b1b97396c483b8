// Transactions are synchronous, so they cannot use Web Crypto. These wrappers keep the types of the library, which is
// bundled, out of the package's declarations.
import { hmac } from '@noble/hashes/hmac.js';
import { sha256 as hash } from '@noble/hashes/sha2.js';

export function sha256(message: Uint8Array): Uint8Array {
  return hash(message);
}

/** Returns a function that computes HMAC-SHA-256 (RFC 2104) with a secret. */
export function hmacSha256(secret: Uint8Array): (message: Uint8Array) => Uint8Array {
  const keyed = hmac.create(hash, secret);
  return (message) => keyed.clone().update(message).digest();
}
