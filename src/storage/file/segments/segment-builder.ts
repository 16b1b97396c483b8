import { frameAt, frameLength, type Digest } from '../../../log/format/frame.js';
import { UpdatePacker } from '../updates/update-packer.js';
import { HashChain } from './hash-chain.js';
import type { Salt, SegmentHeader } from './segment-header.js';
import { encodeGroup } from './segment-writer.js';
import { Segment } from './segment.js';

/** Makes the blocks of a segment that is written at once. The caller stores each block that it gets. */
export class SegmentBuilder {
  readonly segment: Segment;
  readonly #packer: UpdatePacker;
  readonly #digest: Digest;

  /** @param start the header of a new segment, or a segment to continue */
  constructor(start: SegmentHeader | Segment, digest: Digest) {
    this.segment = start instanceof Segment ? start : new Segment(start);
    this.#packer = new UpdatePacker(this.segment);
    this.#digest = digest;
  }

  /** Adds new entries. */
  addBodies(bodies: readonly Uint8Array[], salt: Salt | undefined): Uint8Array {
    const { segment } = this;
    const { block, last } = encodeGroup(
      bodies,
      segment.last,
      segment.header.syncMarker,
      this.#digest,
      salt,
      this.#packer,
    );
    segment.extend(segment.size + block.length, last);
    return block;
  }

  /** Adds whole frames that continue the hash chain. They keep their digests. */
  addFrames(frames: Uint8Array): Uint8Array {
    const { segment } = this;
    const chain = new HashChain(segment.last, this.#digest);
    const digests: Uint8Array[] = [];
    for (let at = 0; at < frames.length;) {
      const frame = frameAt(frames, at, frameLength(frames, at, frames.length));
      chain.advance(frames, frame);
      digests.push(chain.digest);
      at = frame.end;
    }
    const block = this.#packer.block(frames, digests);
    segment.extend(segment.size + block.length, chain);
    return block;
  }
}
