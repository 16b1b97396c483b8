import { base64urlnopad } from '@scure/base';

import { MemoirError, show } from '../../platform/errors.js';
import { isStackFull } from '../../platform/runtime/stack-guard.js';

/** Encodes bytes as base64url (RFC 4648, section 5) without padding, for URLs, headers and file names. */
export function toBase64Url(bytes: Uint8Array): string {
  return base64urlnopad.encode(bytes);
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
    return base64urlnopad.decode(text);
  } catch (error) {
    if (isStackFull(error)) throw error;
    return undefined;
  }
}
