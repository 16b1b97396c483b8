import type { Digest } from '../../../log/format/frame.js';
import { readRange } from '../files/atomic-write.js';
import type { DiskFile } from '../host/disk.js';
import type { Segment } from '../segments/segment.js';
import { recoverTornWrite } from './torn-write.js';

/** An invalid tail is examined after this many polls without progress. Until then, it may be a running append. */
const POLLS = 2;

/** Distinguishes damage at the end of a segment from an append that is in progress or was interrupted. */
export class TailFault {
  #segment: Segment | undefined;
  /** The last valid position when the fault was first seen, and the size of the file. */
  #at = 0;
  #size = 0;
  #polls = 0;
  /** Whether the tail looked like damage. An append may have ended just before, so the next poll has to confirm it. */
  #isSuspect = false;

  /**
   * Call whenever the end of a segment is invalid. Returns true for damage: the end stays invalid although the log was
   * closed properly, or although later appends follow.
   */
  async isDamage(file: DiskFile, segment: Segment, digest: Digest, isClosed: () => Promise<boolean>): Promise<boolean> {
    const size = await file.size();
    if (segment !== this.#segment || segment.size !== this.#at || size !== this.#size) {
      this.#polls = 0;
      this.#isSuspect = false;
    }
    this.#segment = segment;
    this.#at = segment.size;
    this.#size = size;
    if (this.#isSuspect) return true;
    if (++this.#polls % POLLS !== 0) return false;
    this.#isSuspect =
      (await isClosed()) || recoverTornWrite(await readRange(file, segment.size, size), segment, digest) === undefined;
    return false;
  }
}
