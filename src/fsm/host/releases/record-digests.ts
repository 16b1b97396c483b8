// All nodes must store the same records, so the options that shape them are among the digests of a release. A release
// that does not record has none of these digests.

import type { CommandRecordingOptions } from '../../../features/commands/command-types.js';
import { RECORD_DIGEST, type Digests } from '../../../store/facade.js';
import type { AnyFsmOptions } from '../../fsm-options.js';
import { hashOf } from '../../../features/commands/plain-hash.js';

interface Declaration {
  readonly fields: object;
}

/** @param options must have been validated */
export function recordDigests({ record = false, commands }: AnyFsmOptions): Digests {
  if (record === false) return {};
  const { user = [], personal, bytesMax } = record === true ? {} : record;
  const digests: Record<string, number> = { [RECORD_DIGEST]: digestOf([user, describe(personal), bytesMax]) };
  for (const [name, { options }] of Object.entries(commands)) {
    const { omit, personal: declared } = options as CommandRecordingOptions<unknown>;
    if (omit !== undefined || declared !== undefined)
      digests[`recording.${name}`] = digestOf([omit, describe(declared)]);
  }
  return digests;
}

/** Lists the names of the fields, because `hashOf` ignores one whose replacement is undefined. */
function describe(personal: Declaration | readonly Declaration[] | undefined): unknown {
  return personal && [personal].flat().map((declaration) => [declaration, Object.keys(declaration.fields)]);
}

function digestOf(description: unknown): number {
  return (hashOf(description) >>> 0) + 1;
}
