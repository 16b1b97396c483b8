// Turns packed entries back into the bytes that were appended. A base is never a patch, so a reader can begin anywhere.

import { ByteReader, int32At } from '../../../codecs/bytes/byte-reader.js';
import { ByteWriter, LONG_BYTES_MAX } from '../../../codecs/bytes/byte-writer.js';
import { crc32c } from '../../../codecs/bytes/crc32c.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { DIGEST_BYTES } from '../../../log/format/digest.js';
import {
  beginFrame,
  BODY_AT,
  BODY_BYTES_MAX,
  endFrameAs,
  isPacked,
  packedHeadOf,
  type Frame,
} from '../../../log/format/frame.js';
import { readPackedHead, skipCounted, skipToChanges } from '../../../log/format/packed-head.js';
import type { EntryRun, NeededRows } from '../../../log/stored/entry-run.js';
import type { Steps } from '../../../platform/async/steps.js';
import { BufferPool } from '../segments/buffer-pool.js';
import type { SegmentHeader } from '../segments/segment-header.js';
import { SegmentError } from '../segments/segment-reader.js';
import { appendRange, applyEdits, skipEdits } from './byte-edits.js';
import { BRANCHES } from './packed-schema.js';

/** A few stored bytes can stand for very many, so no further entry is restored once this many are in memory. */
export const RESTORED_BYTES_MAX = 2 ** 20;

const CRC_BYTES = 4;

/** The new row of the present patch. It is shared, since allocating it takes longer than applying the patch. */
const patched = new ByteWriter();
const buffers = new BufferPool();

/** Gives the bytes at a position of a segment's file. They need not stay valid after the next call. */
export interface BaseSource {
  /** Undefined if the bytes must be loaded. @param crc the checksum that they should have */
  find(position: number, size: number, crc: number): Uint8Array | undefined;
  load(position: number, size: number): Steps<Uint8Array>;
}

/** Bytes of a segment, and the position of the first one in its file. */
export interface FileBytes {
  readonly bytes: Uint8Array;
  readonly windowStart: number;
}

export function hasPackedEntry({ bytes, bounds }: EntryRun): boolean {
  for (let i = 0; i < bounds.length; i += 2) if (isPacked(bytes, bounds[i]! - BODY_AT)) return true;
  return false;
}

export class UpdateRestorer {
  readonly #headerSize: number;
  readonly #bases: BaseSource;

  constructor({ size }: Pick<SegmentHeader, 'size'>, bases: BaseSource) {
    this.#headerSize = size;
    this.#bases = bases;
  }

  /**
   * Returns the first entries of a run with whole bodies, at least one.
   *
   * @param needed other updates may come as changes without rows
   * @throws SegmentError
   */
  *run(run: EntryRun, windowStart: number, needed?: NeededRows): Steps<EntryRun> {
    const { first, schema, bytes, bounds: stored } = run;
    const to = new ByteWriter(buffers.allocate(roomFor(run)));
    const window = { bytes, windowStart };
    const bounds: number[] = [];
    for (let i = 0; i < stored.length && to.at < RESTORED_BYTES_MAX; i += 2) {
      const { at } = to;
      try {
        if (isPacked(bytes, stored[i]! - BODY_AT)) yield* this.#body(window, stored[i]!, stored[i + 1]!, to, needed);
        else appendRange(bytes, stored[i]!, stored[i + 1]!, to);
      } catch (error) {
        // The entries before the fault can be read, and the read of the next one reports it.
        if (i === 0) throw error;
        break;
      }
      bounds.push(at, to.at);
    }
    return { first, schema, bytes: to.bytes, bounds };
  }

  /** Writes the whole form of a verified frame. @throws SegmentError */
  *frame(window: FileBytes, frame: Frame, to: ByteWriter): Steps<void> {
    if (!isPacked(window.bytes, frame.at)) return appendRange(window.bytes, frame.at, frame.end, to);
    const at = beginFrame(to);
    yield* this.#body(window, frame.at + BODY_AT, frame.at + BODY_AT + frame.body.length, to);
    endFrameAs(to, at, window.bytes, frame);
  }

  *#body({ bytes, windowStart }: FileBytes, start: number, end: number, to: ByteWriter, needed?: NeededRows) {
    const framePosition = windowStart + start - BODY_AT;
    const from = new ByteReader(bytes, start, end);
    try {
      skipToChanges(from);
      appendRange(bytes, start, from.at, to);
      const { tables } = readPackedHead(from);
      while (copyUnchanged(from, to)) {
        const branch = from.long() - tables;
        const isPatch = branch === BRANCHES.patch;
        const table = isPatch ? from.long() : branch - BRANCHES.update;
        const hint = isPatch ? from.long() : 0;
        const rows = needed?.[table] ?? 'all';
        to.long(table);
        if (rows === 'none' || (rows !== 'all' && hint !== 0 && hint !== rows)) {
          skipRows(from, isPatch);
          to.long(0);
          to.long(0);
        } else if (isPatch) {
          const distance = from.long();
          const position = distance + (distance < 0 ? framePosition : this.#headerSize);
          const size = from.long();
          const crc = int32At(bytes, from.at);
          from.at += CRC_BYTES;
          const base = this.#bases.find(position, size, crc) ?? (yield* this.#bases.load(position, size));
          if ((crc32c(base) | 0) !== crc)
            throw new SegmentError(
              `has a damaged row, which entry ${new ByteReader(bytes, start).long()} needs`,
              position,
            );
          patched.at = 0;
          applyEdits(base, 0, size, from, patched);
          writeRows(patched.bytes, 0, patched.at, from, to);
        } else {
          const size = from.count();
          from.at += size;
          writeRows(bytes, from.at - size, from.at, from, to);
        }
      }
    } catch (error) {
      const isUnplaced = error instanceof ValueError && !(error instanceof SegmentError);
      throw isUnplaced ? new SegmentError(error.message, framePosition) : error;
    }
  }
}

/** The size of the whole bodies that one call restores, so that their buffer need not grow. */
function roomFor({ bytes, bounds }: EntryRun): number {
  let size = 0;
  for (let i = 0; i < bounds.length && size < RESTORED_BYTES_MAX; i += 2) {
    const start = bounds[i]!;
    const end = bounds[i + 1]!;
    size += isPacked(bytes, start - BODY_AT) ? packedHeadOf(bytes.subarray(start, end)).size : end - start;
  }
  return Math.min(size, BODY_BYTES_MAX) + LONG_BYTES_MAX;
}

/** Copies the bytes up to the next packed update. Returns false if there is none. */
function copyUnchanged(from: ByteReader, to: ByteWriter): boolean {
  const size = from.count();
  appendRange(from.bytes, from.at, from.at + size, to);
  from.at += size;
  return !from.done;
}

/** Writes `before` and `after`. @param from is at the edits that turn the new row into the old one */
function writeRows(after: Uint8Array, start: number, end: number, from: ByteReader, to: ByteWriter): void {
  to.long(1);
  applyEdits(after, start, end, from, to);
  to.long(1);
  appendRange(after, start, end, to);
}

/** See `SkipPacked`. The fields of each item are listed in `packed-schema.ts`. */
export function skipPacked(from: ByteReader, branch: number): void {
  if (branch === BRANCHES.head) {
    from.at += DIGEST_BYTES;
    from.long();
  } else {
    const isPatch = branch === BRANCHES.patch;
    if (isPatch) {
      from.long();
      from.long();
    }
    skipRows(from, isPatch);
  }
  from.long();
}

function skipRows(from: ByteReader, isPatch: boolean): void {
  if (isPatch) {
    from.long();
    from.long();
    from.at += CRC_BYTES;
    skipEdits(from);
  } else skipCounted(from);
  skipEdits(from);
}
