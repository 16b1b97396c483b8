import { MemoirError, show } from '../../platform/errors.js';
import { isStackFull } from '../../platform/runtime/stack-guard.js';

/** Encodes bytes as base64url (RFC 4648, section 5) without padding, for URLs, headers and file names. */
export function toBase64Url(bytes: Uint8Array): string {
  return bytes.toBase64({ alphabet: 'base64url', omitPadding: true });
}

/**
 * Decodes text that `toBase64Url` returned.
 *
 * @throws `TokenInvalid` for padding, foreign characters or non-zero unused bits
 */
export function fromBase64Url(text: string): Uint8Array {
  const bytes = readBase64Url(text);
  if (bytes !== undefined) return bytes;
  throw new MemoirError('TokenInvalid', `${show(text)} is not base64url: pass a token unchanged`);
}

/** Like `fromBase64Url`, but returns undefined for malformed text. */
export function readBase64Url(text: string): Uint8Array | undefined {
  try {
    const bytes = Uint8Array.fromBase64(text, { alphabet: 'base64url' });
    // The decoder accepts spaces, padding and non-zero unused bits, so several texts would give the same bytes.
    return toBase64Url(bytes) === text ? bytes : undefined;
  } catch (error) {
    if (isStackFull(error)) throw error;
    return undefined;
  }
}
