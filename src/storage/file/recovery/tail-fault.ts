import type { Digest } from '../../../log/format/frame.js';
import { readRange } from '../files/atomic-write.js';
import type { DiskFile } from '../host/disk.js';
import type { Segment } from '../segments/segment.js';
import { isUnfinishedAppend } from './torn-write.js';

/** An invalid tail is examined after this many polls without progress. Until then, it may be a running append. */
const POLLS = 2;

/** The number of polls after which damage is reported. */
export const POLLS_FOR_VERDICT = POLLS + 1;

/** Distinguishes damage at the end of a segment from an append that is in progress or was interrupted. */
export class TailFault {
  #segment: Segment | undefined;
  /** The last valid position when the fault was first seen. */
  #at = 0;
  #polls = 0;
  /** Whether the tail looked like damage. An append may have ended just before, so the next poll has to confirm it. */
  #isSuspect = false;

  /** True if a fault was seen at the present end of this segment. */
  isAtEndOf(segment: Segment | undefined): boolean {
    return segment !== undefined && segment === this.#segment && segment.size === this.#at;
  }

  /**
   * Call whenever the end of a segment is invalid. Returns true for damage: the end stays invalid although the log was
   * closed properly, or although the append is complete.
   */
  async isDamage(file: DiskFile, segment: Segment, digest: Digest, isClosed: () => Promise<boolean>): Promise<boolean> {
    if (!this.isAtEndOf(segment)) {
      this.#polls = 0;
      this.#isSuspect = false;
    }
    this.#segment = segment;
    this.#at = segment.size;
    const wasSuspect = this.#isSuspect;
    if (!wasSuspect && ++this.#polls % POLLS !== 0) return false;
    const rest = await readRange(file, segment.size, Math.max(segment.size, await file.size()));
    this.#isSuspect = (await isClosed()) || !isUnfinishedAppend(rest, segment, digest);
    return wasSuspect && this.#isSuspect;
  }
}
