import { hash128 } from '../../codecs/bytes/hash128.js';
import { invalidDefinition, show } from '../../platform/errors.js';

/**
 * The longest log that is verified whatever code version it records. That takes little time, and protects a developer
 * whose commit hash has not changed with the code.
 */
export const SHORT_LOG_MAX = 10_000;

/** The most hexadecimal digits that fit into a safe integer. */
const HEX_DIGITS = 13;

/** Checks the option `codeVersion`, and returns its digest, which is never 0. @throws `DefinitionInvalid` */
export function codeVersionOf(given: unknown): number | undefined {
  if (given === undefined) return undefined;
  if (typeof given !== 'string' || given.trim() === '')
    throw invalidDefinition('codeVersion', `must be a non-empty string, such as a commit hash, got ${show(given)}`);
  return 1 + Number.parseInt(hash128(new TextEncoder().encode(given)).toHex().slice(0, HEX_DIGITS), 16);
}
