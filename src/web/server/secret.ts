import { signerOf } from '../protocol/signature.js';
import { host } from './host.js';
import { invalidOption } from './limits.js';

const SECRET_MIN = 32;

/**
 * Signs with the option `secret`, or with a random key. Begin each text with its purpose, so that a signature is valid
 * for nothing else.
 *
 * @throws `DefinitionInvalid`
 */
export function signerOfSecret(secret: unknown): (text: string) => string {
  if (secret !== undefined && (typeof secret !== 'string' || secret.length < SECRET_MIN))
    throw invalidOption('secret', `must be a text of at least ${SECRET_MIN} random characters`);
  return signerOf(secret === undefined ? host.randomBytes(SECRET_MIN) : new TextEncoder().encode(secret));
}
