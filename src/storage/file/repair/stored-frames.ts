// Restores the packed entries of a segment that may be damaged, from all its bytes.

import { equalBytes } from '../../../codecs/bytes/byte-arrays.js';
import { ByteWriter } from '../../../codecs/bytes/byte-writer.js';
import { crc32c } from '../../../codecs/bytes/crc32c.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { findFrame, frameAt, isPacked, type Frame } from '../../../log/format/frame.js';
import { runStepsNow, settled } from '../../../platform/async/steps.js';
import { platform } from '../../../platform/platform.js';
import { TimeSlice } from '../../../platform/scheduling/time-slices.js';
import type { Host } from '../host/host.js';
import type { SegmentHeader } from '../segments/segment-header.js';
import { findUpdates } from '../updates/find-updates.js';
import { rowSkippersOf } from '../updates/packed-schema.js';
import { UpdateRestorer } from '../updates/update-restorer.js';

/** A whole frame, in bytes of its own. */
export interface WholeFrame {
  readonly bytes: Uint8Array;
  readonly body: Uint8Array;
}

export class StoredFrames {
  readonly #header: SegmentHeader;
  readonly #bytes: Uint8Array;
  readonly #restorer: UpdateRestorer;
  /** By checksum: the rows of lost entries, which later ones may have as their base. */
  readonly #replacements = new Map<number, Uint8Array>();

  constructor(header: SegmentHeader, bytes: Uint8Array) {
    this.#header = header;
    this.#bytes = bytes;
    this.#restorer = new UpdateRestorer(header, {
      find: (_, size, crc) => (this.#replacements.get(crc)?.length === size ? this.#replacements.get(crc) : undefined),
      load: (position, size) => settled(bytes.subarray(position, position + size)),
    });
  }

  /** Undefined if the frame needs a base that is damaged. */
  whole(frame: Frame): WholeFrame | undefined {
    const bytes = this.#bytes;
    if (!isPacked(bytes, frame.at)) return { bytes: bytes.subarray(frame.at, frame.end), body: frame.body };
    const to = new ByteWriter(4 * (frame.end - frame.at));
    try {
      runStepsNow(this.#restorer.frame({ bytes, windowStart: 0 }, frame, to));
    } catch (error) {
      if (error instanceof ValueError) return undefined;
      throw error;
    }
    return { bytes: to.bytes.subarray(0, to.at), body: frameAt(to.bytes, 0, to.at).body };
  }

  /** Takes the body of a lost entry from elsewhere, since intact entries may have one of its rows as their base. */
  replace(body: Uint8Array): void {
    if (this.#header.isPacked !== true) return;
    for (const { after, end } of findUpdates(body, 0, body.length, rowSkippersOf(this.#header.schema)))
      this.#replacements.set(crc32c(body, after, end) | 0, new Uint8Array(body.subarray(after, end)));
  }
}

/** The packed frames with a right checksum that do not give the entry whose digest they have, oldest first. */
export async function unrestorableFrames(
  { digest }: Host,
  header: SegmentHeader,
  bytes: Uint8Array,
): Promise<readonly Frame[]> {
  const stored = new StoredFrames(header, bytes);
  const slice = new TimeSlice(platform);
  const found: Frame[] = [];
  for (const frame of framesFound(header, bytes)) {
    if (isPacked(bytes, frame.at)) {
      const whole = stored.whole(frame)?.bytes;
      const own = whole && (frameAt(whole, 0, whole.length).digest ?? digest(whole));
      if (own === undefined || !equalBytes(own, frame.digest!)) found.push(frame);
    }
    if (slice.isDue()) await slice.pause();
  }
  return found;
}

/** All frames with a right checksum, also those after damage. */
export function* framesFound({ size, base }: SegmentHeader, bytes: Uint8Array): Generator<Frame> {
  for (let frame = findFrame(bytes, size, base - 1); frame; frame = findFrame(bytes, frame.end, frame.offset))
    yield frame;
}
