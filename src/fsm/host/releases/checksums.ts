// The option `checksum` stands for the functions of a release, which its digests do not cover. Two checksums are
// compared only if both exist, so a program can add the option to a release that is already active.

import { MemoirError, sha256, show } from '../../../core/facade.js';
import { toJson } from '../envelope.js';
import type { MemberStatus } from '../status-types.js';

/** The length of a checksum is limited, because members send their checksums with each report. */
const LENGTH_MAX = 256;

/** @throws `DefinitionInvalid` */
export function validateChecksum(given: unknown): void {
  if (given === undefined || (typeof given === 'string' && given !== '' && given.length <= LENGTH_MAX)) return;
  const message = `checksum must be a text of 1 to ${LENGTH_MAX} characters, got ${show(given)}`;
  throw new MemoirError('DefinitionInvalid', message, { path: 'checksum' });
}

/** The 48 bits of a checksum that the state records. */
export function checksumDigest(checksum: string): number {
  return Number.parseInt(
    sha256(toJson([checksum]))
      .toHex()
      .slice(0, 12),
    16,
  );
}

/** Says which members have different checksums for a release. */
export function checksumConflicts(release: number, members: readonly MemberStatus[]): readonly string[] {
  const checksumOf = ({ checksums }: MemberStatus): string | undefined => checksums?.[release];
  const [first, ...others] = members.filter((member) => checksumOf(member) !== undefined);
  return others
    .filter((member) => checksumOf(member) !== checksumOf(first!))
    .map(({ id }) => `${id} has another checksum for release ${release} than ${first!.id}`);
}
