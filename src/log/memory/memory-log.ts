import { assert } from '../../platform/assert.js';
import { MemoirError } from '../../platform/errors.js';
import type { AnyBatch } from '../batch.js';
import type { Log } from '../log.js';
import { compactedError, inFutureError } from '../position.js';
import { EncodedBatch } from './encoded-batch.js';
import { EncodedSegment, SegmentBytes, SegmentEncoder, type SegmentCodec } from './encoded-segment.js';
import { StreamIndex } from './stream-index.js';

const SEGMENT_BATCHES = 1024;

/** The offset and time of the batch before the first. */
export interface LogOrigin {
  readonly head: number;
  readonly lastAt: number;
}

const EMPTY: LogOrigin = { head: 0, lastAt: -Infinity };

/** The number of newest segments that are never encoded, so that readers of recent batches get the appended objects. */
const UNENCODED_SEGMENTS = 4;

/** Segments with a larger batch are not encoded: encoding it would block the event loop. */
const CHANGES_MAX = 1024;

/** Batches as they were appended. Those below the floor have been removed. */
type BatchObjects = (AnyBatch | EncodedBatch | undefined)[];

/**
 * The log in memory, in segments, so that truncation frees memory. The newest segments hold the appended objects; older
 * ones are encoded to bytes in idle time.
 */
export class MemoryLog implements Log {
  /** Segment `i` holds the offsets from `i × SEGMENT_BATCHES + 1`. Segments that are no longer needed are missing. */
  readonly #segments = new Map<number, BatchObjects | EncodedSegment>();
  /** What `keepBytes` has received of segments that are not encoded yet. */
  readonly #bytes = new Map<number, SegmentBytes>();
  readonly streams = new StreamIndex();
  erasures = 0;
  #nextToEncode = 0;
  #encoding: { readonly segment: number; readonly work: SegmentEncoder } | undefined;
  #floor = 1;
  #head = 0;
  #lastAt = -Infinity;
  /** The time of the newest batch below the floor. */
  #belowAt = -Infinity;
  #open = true;
  #lineage = '';
  #epoch = -1;
  #discontinuities = -1;

  /** @param after the batch before the first, if the log continues from a snapshot */
  constructor(lineage: string, after: LogOrigin = EMPTY) {
    this.reset(lineage, after);
  }

  get lineage(): string {
    return this.#lineage;
  }

  get epoch(): number {
    return this.#epoch;
  }

  get discontinuities(): number {
    return this.#discontinuities;
  }

  get floor(): number {
    return this.#floor;
  }

  get head(): number {
    return this.#head;
  }

  get lastAt(): number {
    return this.#lastAt;
  }

  append(batches: readonly AnyBatch[], { expect }: { readonly expect: number }): number {
    if (!this.#open) throw new MemoirError('StoreClosed', 'the log is closed; nothing can be appended');
    if (expect !== this.#head) throw conflictError(this.#head, expect);
    let { lastAt } = this;
    for (let i = 0; i < batches.length; i++) {
      const { offset, at } = batches[i]!;
      assert(offset === expect + 1 + i, 'offsets have no gaps');
      assert(at >= lastAt, 'time does not go back');
      lastAt = at;
    }
    for (const batch of batches) {
      this.#store(batch, batch.at);
      if (batch.events.length > 0) this.streams.add(batch);
    }
    return this.#head;
  }

  /** Appends a batch without events that another log has stored, and which need not be decoded yet. */
  appendEncoded(batch: EncodedBatch): void {
    const { at } = batch;
    assert(batch.offset === this.#head + 1, 'offsets have no gaps');
    assert(at >= this.#lastAt, 'time does not go back');
    this.#store(batch, at);
  }

  #store(batch: AnyBatch | EncodedBatch, at: number): void {
    const { offset } = batch;
    const segment = segmentOf(offset);
    let stored = this.#segments.get(segment);
    if (stored === undefined) this.#segments.set(segment, (stored = []));
    (stored as BatchObjects)[(offset - 1) % SEGMENT_BATCHES] = batch;
    this.#head = offset;
    this.#lastAt = at;
  }

  /**
   * Keeps the bytes of the newest batch, as a durable log has stored it. A segment with those of all its batches need
   * not be encoded.
   */
  keepBytes(body: Uint8Array, fingerprint: string): void {
    const segment = segmentOf(this.#head);
    const index = (this.#head - 1) % SEGMENT_BATCHES;
    if (index === 0) this.#bytes.set(segment, new SegmentBytes(fingerprint, SEGMENT_BATCHES));
    if (this.#bytes.get(segment)?.add(index, body, fingerprint) === false) this.#bytes.delete(segment);
  }

  at(offset: number): AnyBatch {
    if (offset < this.#floor) throw compactedError(this, offset);
    if (offset > this.#head) throw inFutureError(this, offset);
    return this.find(offset)!;
  }

  find(offset: number): AnyBatch | undefined {
    if (!(offset >= this.#floor && offset <= this.#head)) return undefined;
    const stored = this.#segments.get(segmentOf(offset))!;
    const index = (offset - 1) % SEGMENT_BATCHES;
    if (stored instanceof EncodedSegment) return stored.batch(index);
    const batch = stored[index];
    return batch instanceof EncodedBatch ? batch.decode() : batch;
  }

  /** The size of the encoded segments, in bytes. */
  get encodedBytes(): number {
    let bytes = 0;
    for (const stored of this.#segments.values()) if (stored instanceof EncodedSegment) bytes += stored.size;
    return bytes;
  }

  /** True if there are segments to encode. */
  get hasUnencoded(): boolean {
    return this.#nextToEncode + UNENCODED_SEGMENTS < Math.floor(this.#head / SEGMENT_BATCHES);
  }

  /** Encodes at most one batch, or a segment whose bytes are known; returns false if nothing is left to encode. */
  encodeStep(codec: SegmentCodec): boolean {
    if (this.hasUnencoded) this.#encodeNext(codec);
    return this.hasUnencoded;
  }

  #encodeNext(codec: SegmentCodec): void {
    const segment = this.#nextToEncode;
    const stored = this.#segments.get(segment);
    // It has been removed.
    if (stored === undefined) return this.#finishSegment(segment);
    const known = this.#bytes.get(segment)?.toSegment(codec);
    if (known !== undefined) {
      this.#segments.set(segment, known);
      return this.#finishSegment(segment);
    }
    if (this.#encoding?.segment !== segment) {
      // It is encoded already, or has a batch that is too large.
      if (stored instanceof EncodedSegment || !isSmall(stored)) return this.#finishSegment(segment);
      this.#encoding = { segment, work: new SegmentEncoder(stored, SEGMENT_BATCHES, codec) };
    }
    const done = this.#encoding.work.step();
    if (done === undefined) return;
    if (done !== null) this.#segments.set(segment, done);
    this.#finishSegment(segment);
  }

  #finishSegment(segment: number): void {
    this.#encoding = undefined;
    this.#bytes.delete(segment);
    this.#nextToEncode = segment + 1;
  }

  /**
   * The time of a batch, or of the newest removed one if `offset` is below the floor; −Infinity if there has been none.
   */
  timeOf(offset: number): number {
    if (offset < this.#floor) return this.#belowAt;
    const stored = this.#segments.get(segmentOf(offset))!;
    const index = (offset - 1) % SEGMENT_BATCHES;
    return stored instanceof EncodedSegment ? stored.timeOf(index) : stored[index]!.at;
  }

  *read(from: number, to = this.#head): Generator<AnyBatch> {
    for (let offset = from; offset <= to; offset++) yield this.at(offset);
  }

  /** All batches that are not encoded, and those whose bytes may have what is searched for. */
  *search(isWanted: (bytes: Uint8Array) => boolean): Generator<AnyBatch> {
    for (const stored of [...this.#segments.values()]) {
      const found = stored instanceof EncodedSegment ? stored.search(isWanted) : searchObjects(stored, isWanted);
      for (const batch of found) if (batch !== undefined && batch.offset >= this.#floor) yield batch;
    }
  }

  offsetAt(time: number): number {
    let low = this.#floor;
    let high = this.#head + 1;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.timeOf(middle) <= time) low = middle + 1;
      else high = middle;
    }
    if (low === this.#floor && this.#belowAt > time) throw compactedError(this, this.#floor - 1);
    return low - 1;
  }

  truncateBefore(offset: number): void {
    const floor = Math.min(offset, this.#head + 1);
    while (this.#floor < floor) {
      const segment = segmentOf(this.#floor);
      const stored = this.#segments.get(segment)!;
      const index = (this.#floor - 1) % SEGMENT_BATCHES;
      this.#belowAt = this.timeOf(this.#floor);
      if (!(stored instanceof EncodedSegment)) stored[index] = undefined;
      if (index === SEGMENT_BATCHES - 1) {
        this.#segments.delete(segment);
        this.#bytes.delete(segment);
      }
      this.#floor++;
    }
    this.streams.trim(this.#floor);
  }

  /**
   * Replaces batches by others with the same offset and time, step by step. `change` returns those that stay.
   * Batches can be appended and truncated meanwhile.
   *
   * @param mayChange false for encoded batches that certainly stay
   */
  *erase(change: (batch: AnyBatch) => AnyBatch, mayChange: (bytes: Uint8Array) => boolean): Generator<undefined> {
    for (const segment of [...this.#segments.keys()]) {
      const stored = this.#segments.get(segment);
      // A segment that is being encoded is encoded again.
      this.#encoding = undefined;
      this.#bytes.delete(segment);
      if (stored instanceof EncodedSegment) this.#segments.set(segment, stored.rewrite(change, mayChange));
      else stored?.forEach((batch, i) => (stored[i] = batch && changed(batch, change, mayChange)));
      yield undefined;
    }
  }

  /** Sets the lineage of a replica that was created before the log it reads from existed. */
  setLineage(lineage: string): void {
    assert(this.#lineage === '', 'the lineage is set once');
    this.#lineage = lineage;
  }

  /** Replaces the content: the log continues after another batch, perhaps under another lineage. */
  reset(lineage: string, after: LogOrigin, isReplaced = false): void {
    if (isReplaced || lineage !== this.#lineage || after.head < this.#head) this.#discontinuities++;
    this.#lineage = lineage;
    this.#epoch++;
    this.clear(after);
  }

  /** Removes all batches, so that the same ones can be appended without the values that were erased from them. */
  clear({ head, lastAt }: LogOrigin): void {
    this.#segments.clear();
    this.#bytes.clear();
    this.streams.clear();
    this.#encoding = undefined;
    this.#nextToEncode = Math.floor(head / SEGMENT_BATCHES);
    this.#floor = head + 1;
    this.#head = head;
    this.#lastAt = lastAt;
    this.#belowAt = lastAt;
  }

  close(): void {
    this.#open = false;
  }
}

function conflictError(head: number, requested: number): MemoirError {
  const message = `the head is ${head}, not ${requested} as expected; read the new batches and try again`;
  return new MemoirError('Conflict', message, { requested, head });
}

function segmentOf(offset: number): number {
  return Math.floor((offset - 1) / SEGMENT_BATCHES);
}

/** True if every batch is small enough to encode without blocking the event loop. */
function isSmall(stored: BatchObjects): boolean {
  return stored.every((batch) => {
    if (batch === undefined || batch instanceof EncodedBatch) return true;
    return batch.changes.length + batch.events.length <= CHANGES_MAX;
  });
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
