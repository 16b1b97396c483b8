import { parseOrUndefined } from '../../../codecs/values/plain-json.js';
import { readIfExists, writeAtomically } from '../../file/files/atomic-write.js';
import { CLAIM_FILE } from '../../file/files/file-names.js';
import type { Disk } from '../../file/host/disk.js';
import { encodeJson } from '../blobs.js';

/** What a folder knows of its claim, for a restart that cannot reach the bucket. */
export interface ClaimFile {
  /** A random id, by which a claim names the folder. */
  readonly folder: string;
  /** The offset at the last clean close, kept until the claim is retaken. Another folder may have continued from it. */
  readonly closedAt?: number;
  /** True if the backup has refused the folder at their last contact. */
  readonly isRefused?: true;
  /** True only while the folder has a claim that does not lapse, so that a restart may write without the bucket. */
  readonly isManual?: boolean;
}

/** Undefined if the file is missing or damaged. The folder then gets a new id, and waits for its old claim to lapse. */
export async function readClaimFile(disk: Disk, dir: string): Promise<ClaimFile | undefined> {
  const text = new TextDecoder().decode(await readIfExists(disk, `${dir}/${CLAIM_FILE}`));
  const file = parseOrUndefined(text) as Partial<ClaimFile> | null | undefined;
  return typeof file?.folder === 'string' ? (file as ClaimFile) : undefined;
}

export function writeClaimFile(disk: Disk, dir: string, file: ClaimFile): Promise<void> {
  return writeAtomically(disk, dir, CLAIM_FILE, [encodeJson(file)]);
}
