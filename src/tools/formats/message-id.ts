import { plainToJson, sha256 } from '../../core/facade.js';

const DIGEST_BYTES = 16;

/**
 * An id by which a broker drops duplicates. It is a digest, so it fits into a header and shows no key. The digest is
 * cryptographic because users choose keys, and a collision would lose a message.
 *
 * Brokers remember ids across releases of memoir, so the result for the same arguments must never change.
 *
 * @param identity plain data that distinguish the message from all others at this offset
 */
export function messageId(lineage: string, offset: number, identity: readonly unknown[]): string {
  const digest = sha256(new TextEncoder().encode(plainToJson([lineage, ...identity])));
  return `${offset}-${digest.subarray(0, DIGEST_BYTES).toHex()}`;
}
