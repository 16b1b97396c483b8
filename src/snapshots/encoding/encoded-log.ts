import { sizeOf } from '../../codecs/values/plain-data.js';
import type { AnyBatch } from '../../log/batch.js';
import { indexInSegment, MemoryLog, SEGMENT_BATCHES, segmentOf, type LogOrigin } from '../../log/memory/memory-log.js';
import { assert } from '../../platform/assert.js';
import { EncodedBatch } from './encoded-batch.js';
import { SegmentBytes, SegmentEncoder, type EncodedSegment, type SegmentCodec } from './encoded-segment.js';
import type { BatchSelection } from '../../log/history/batch-selection.js';

/** The number of newest segments that are never encoded, so that readers of recent batches get the appended objects. */
const UNENCODED_SEGMENTS = 4;

/** Segments with a larger batch are not encoded: encoding it would block the event loop. */
const CHANGES_MAX = 1024;

/** Upper bounds on the heap memory that encoding frees per batch and per change, in bytes. */
const SAVED_PER_BATCH = 512;
const SAVED_PER_CHANGE = 256;

/** One in this many batches is measured. It is prime, so that it matches no cycle of a program's writes. */
const MEASURED_EVERY = 17;

/** Batches as they were appended. Those below the floor have been removed. */
type BatchObjects = (AnyBatch | EncodedBatch | undefined)[];

/** A log in memory whose older segments are encoded to bytes in idle time. The newest hold the appended objects. */
export class EncodedLog extends MemoryLog {
  declare protected readonly segments: Map<number, BatchObjects>;
  /** A segment is either here or in `segments`. */
  readonly #encoded = new Map<number, EncodedSegment>();
  /** The bytes that `keepBytes` has received for segments that are not encoded yet. */
  readonly #bytes = new Map<number, SegmentBytes>();
  #nextToEncode = segmentOf(this.floor);
  #encoding: { readonly segment: number; readonly work: SegmentEncoder } | undefined;
  /** True if the rows of all batches also stay in the tables, as old versions. */
  hasRowVersions = false;

  /** Appends a batch without events that another log has stored, and which need not be decoded yet. */
  appendEncoded(batch: EncodedBatch): void {
    const { at } = batch;
    assert(batch.offset === this.head + 1, 'offsets have no gaps');
    assert(at >= this.lastAt, 'time does not go back');
    this.store(batch, at);
  }

  /**
   * Keeps the bytes of the newest batch, as a durable log has stored it. A segment that has the bytes of all its
   * batches need not be encoded.
   */
  keepBytes(body: Uint8Array, fingerprint: string): void {
    const segment = segmentOf(this.head);
    const index = indexInSegment(this.head);
    if (index === 0) this.#bytes.set(segment, new SegmentBytes(fingerprint, SEGMENT_BATCHES));
    if (this.#bytes.get(segment)?.add(index, body, fingerprint) === false) this.#bytes.delete(segment);
  }

  override find(offset: number, selection?: BatchSelection, last = offset): AnyBatch | undefined {
    if (!(offset >= this.floor && offset <= this.head)) return undefined;
    const stored = this.segments.get(segmentOf(offset));
    const index = indexInSegment(offset);
    if (stored === undefined) return this.#encoded.get(segmentOf(offset))!.batch(index, selection, last - offset);
    const batch = stored[index];
    return batch instanceof EncodedBatch ? batch.decode(selection) : batch;
  }

  override timeOf(offset: number): number {
    const encoded = offset < this.floor ? undefined : this.#encoded.get(segmentOf(offset));
    return encoded === undefined ? super.timeOf(offset) : encoded.timeOf(indexInSegment(offset));
  }

  /** The size of the encoded segments, in bytes. */
  get encodedBytes(): number {
    let bytes = 0;
    for (const { size } of this.#encoded.values()) bytes += size;
    return bytes;
  }

  /** True if there are segments to encode. */
  get hasUnencoded(): boolean {
    return this.#nextToEncode + UNENCODED_SEGMENTS < Math.floor(this.head / SEGMENT_BATCHES);
  }

  /** Encodes at most one batch, or a segment whose bytes are known; returns false if nothing is left to encode. */
  encodeStep(codec: SegmentCodec): boolean {
    if (this.hasUnencoded) this.#encodeNext(codec);
    return this.hasUnencoded;
  }

  #encodeNext(codec: SegmentCodec): void {
    const segment = this.#nextToEncode;
    const stored = this.segments.get(segment);
    // The segment has been removed.
    if (stored === undefined) return this.#finishSegment(segment);
    const known = this.#bytes.get(segment)?.toSegment(codec);
    if (known !== undefined) return this.#finishSegment(segment, known);
    if (this.#encoding?.segment !== segment) {
      if (!isSmall(stored) || (this.hasRowVersions && hasLargeRows(stored))) return this.#finishSegment(segment);
      this.#encoding = { segment, work: new SegmentEncoder(stored, SEGMENT_BATCHES, codec) };
    }
    const done = this.#encoding.work.step();
    if (done !== undefined) this.#finishSegment(segment, done ?? undefined);
  }

  /** @param encoded undefined if the segment stays as it is */
  #finishSegment(segment: number, encoded?: EncodedSegment): void {
    if (encoded !== undefined) {
      this.#encoded.set(segment, encoded);
      this.segments.delete(segment);
    }
    this.#encoding = undefined;
    this.#bytes.delete(segment);
    this.#nextToEncode = segment + 1;
  }

  /** Yields all unencoded batches, and the encoded batches whose bytes pass `isWanted`. */
  *search(isWanted: (bytes: Uint8Array) => boolean): Generator<AnyBatch> {
    const searches = this.#segmentNumbers().map(
      (segment) => this.#encoded.get(segment)?.search(isWanted) ?? searchObjects(this.segments.get(segment)!, isWanted),
    );
    for (const found of searches)
      for (const batch of found) if (batch !== undefined && batch.offset >= this.floor) yield batch;
  }

  /**
   * Replaces batches by others with the same offset and time, step by step. `change` returns a batch itself to keep it.
   * Batches can be appended and truncated meanwhile.
   *
   * @param mayChange false for encoded batches that certainly need no change
   */
  *erase(change: (batch: AnyBatch) => AnyBatch, mayChange: (bytes: Uint8Array) => boolean): Generator<undefined> {
    for (const segment of this.#segmentNumbers()) {
      const encoded = this.#encoded.get(segment);
      const stored = this.segments.get(segment);
      // Discard any partial encoding, which may contain erased values.
      this.#encoding = undefined;
      this.#bytes.delete(segment);
      if (encoded !== undefined) this.#encoded.set(segment, encoded.rewrite(change, mayChange));
      else stored?.forEach((batch, i) => (stored[i] = batch && changed(batch, change, mayChange)));
      yield undefined;
    }
  }

  #segmentNumbers(): number[] {
    return [...this.#encoded.keys(), ...this.segments.keys()].sort((a, b) => a - b);
  }

  protected override dropSegment(segment: number): void {
    super.dropSegment(segment);
    this.#encoded.delete(segment);
    this.#bytes.delete(segment);
  }

  /** Sets the lineage of a replica that was created before the log it reads from existed. */
  setLineage(lineage: string): void {
    assert(this.lineage === '', 'the lineage is set once');
    this.lineage = lineage;
  }

  /** Empties the log, which then continues after `after.head`, possibly under another lineage. */
  reset(lineage: string, after: LogOrigin, isReplaced = false): void {
    if (isReplaced || lineage !== this.lineage || after.head < this.head) this.historyChanges.discontinuities++;
    this.lineage = lineage;
    this.origin = after.head;
    this.historyChanges.restores++;
    this.clear(after);
  }

  override clear(after: LogOrigin): void {
    super.clear(after);
    this.#encoded.clear();
    this.#bytes.clear();
    this.#encoding = undefined;
    this.#nextToEncode = segmentOf(this.floor);
  }
}

/** True if every batch is small enough to encode without blocking the event loop. */
function isSmall(stored: BatchObjects): boolean {
  return stored.every((batch) => {
    if (batch === undefined || batch instanceof EncodedBatch) return true;
    return batch.changes.length + batch.events.length <= CHANGES_MAX;
  });
}

/** True if a second, encoded copy of the rows would take more memory than encoding frees. */
function hasLargeRows(stored: BatchObjects): boolean {
  let growth = 0;
  for (let i = 0; i < stored.length; i += MEASURED_EVERY) {
    const batch = stored[i];
    if (batch === undefined || batch instanceof EncodedBatch) continue;
    growth -= SAVED_PER_BATCH + sizeOf(batch.events) + sizeOf(batch.meta);
    // An encoded update has both versions of its row.
    for (const { before, after } of batch.changes) growth += sizeOf(before) + sizeOf(after) - SAVED_PER_CHANGE;
  }
  return growth > 0;
}

function* searchObjects(
  stored: BatchObjects,
  isWanted: (bytes: Uint8Array) => boolean,
): Generator<AnyBatch | undefined> {
  for (const batch of stored) {
    if (!(batch instanceof EncodedBatch)) yield batch;
    else if (isWanted(batch.body)) yield batch.decode();
  }
}

/** The result of `change`; the given batch if nothing changes. */
function changed(
  batch: AnyBatch | EncodedBatch,
  change: (batch: AnyBatch) => AnyBatch,
  mayChange: (bytes: Uint8Array) => boolean,
): AnyBatch | EncodedBatch {
  if (!(batch instanceof EncodedBatch)) return change(batch);
  if (!mayChange(batch.body)) return batch;
  const before = batch.decode();
  const after = change(before);
  return after === before ? batch : after;
}
