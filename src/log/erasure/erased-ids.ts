import { toBase64Url } from '../../codecs/bytes/base64url.js';
import { sha256 } from '../../codecs/bytes/sha256.js';

/** The default replacement for an erased string. */
export const ERASED_TEXT = 'erased';

const PREFIX = `${ERASED_TEXT}:`;

const HASH_BYTES = 16;

/** What an erasure stores in place of an id: a hash, by which a repeat is still recognised. */
export function erasedId(id: string): string {
  return PREFIX + toBase64Url(sha256(new TextEncoder().encode(id)).subarray(0, HASH_BYTES));
}

export function isErasedId(id: string): boolean {
  return id.startsWith(PREFIX);
}

/** The key under which `memoir.commandIds` remembers a command whose user or id was erased. */
export function erasedCommandKey(user: string, id: string): [user: string, id: string] {
  return [ERASED_TEXT, erasedId(JSON.stringify([user, id]))];
}
