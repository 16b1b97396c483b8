import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../codecs/bytes/byte-writer.js';
import type { RowGuards } from '../../codecs/values/row-guards.js';
import { MemoirError } from '../../platform/errors.js';
import type { AnyBatch } from '../../log/batch.js';
import { guardBatch } from '../../log/batches/defensive-copies.js';
import type { BatchDecoder } from '../../log/format/batch-coder.js';
import { omittedFrom } from '../../log/format/event-coder.js';
import { EncodedBatch } from './encoded-batch.js';
import { isUnselected, type BatchSelection } from '../../log/history/batch-selection.js';
import type { SelectiveDecoder } from '../../log/format/selective-decoder.js';

/** How batches are encoded and decoded. */
export interface SegmentCodec {
  readonly encode: (batch: AnyBatch) => Uint8Array;
  readonly decoder: BatchDecoder;
  /** Default: batches are always decoded whole. */
  readonly selective?: SelectiveDecoder;
  /** The fingerprint of their schema. */
  readonly fingerprint: string;
  /** How the rows and Dates of decoded batches are protected. */
  readonly guards?: RowGuards;
}

/**
 * Consecutive batches as bytes: invisible to the garbage collector, and a fraction of the size of the objects. Each
 * access decodes the batch again. Removed batches are empty.
 */
export class EncodedSegment {
  readonly #bytes: Uint8Array;
  /** The start of each batch, and the end of the last one. */
  readonly #starts: Uint32Array;
  readonly #codec: SegmentCodec;

  /** @param starts the start of each batch, and the end of the last one */
  constructor(bytes: Uint8Array, starts: Uint32Array, codec: SegmentCodec) {
    this.#bytes = bytes;
    this.#starts = starts;
    this.#codec = codec;
  }

  /** @param bodies the encoded batches in order; empty for removed ones */
  static of(bodies: readonly Uint8Array[], codec: SegmentCodec): EncodedSegment {
    const starts = new Uint32Array(bodies.length + 1);
    for (const [i, { length }] of bodies.entries()) starts[i + 1] = starts[i]! + length;
    const bytes = new Uint8Array(starts[bodies.length]!);
    for (const [i, body] of bodies.entries()) bytes.set(body, starts[i]);
    return new EncodedSegment(bytes, starts, codec);
  }

  /** The size in memory, in bytes. */
  get size(): number {
    return this.#bytes.byteLength + this.#starts.byteLength;
  }

  /**
   * The batch at an index, or undefined if it was removed.
   *
   * @param skippedMax the number of batches without selected parts that it may leave out, to return a later one
   */
  batch(first: number, selection?: BatchSelection, skippedMax = 0): AnyBatch | undefined {
    const { decoder, selective, guards } = this.#codec;
    const starts = this.#starts;
    if (starts[first] === starts[first + 1]) return undefined;
    const reader = selection && selective?.readerFor(selection);
    const last = Math.min(first + skippedMax, starts.length - 2);
    let index = first;
    let selected = reader?.read(this.#bytes, starts[index]!, starts[index + 1]!);
    while (index < last && isUnselected(selected)) {
      index++;
      selected = reader!.read(this.#bytes, starts[index]!, starts[index + 1]!);
    }
    const batch = selected ?? decoder.read(this.#at(index));
    if (guards !== undefined) guardBatch(batch, guards);
    return batch;
  }

  /** Decodes the batches whose bytes pass `isWanted`. */
  *search(isWanted: (bytes: Uint8Array) => boolean): Generator<AnyBatch | undefined> {
    for (const index of this.#indexesOf(isWanted)) yield this.batch(index);
  }

  /** Replaces batches by others with the same time. Returns this segment if `change` returns all of them unchanged. */
  rewrite(change: (batch: AnyBatch) => AnyBatch, mayChange: (bytes: Uint8Array) => boolean): EncodedSegment {
    const changes = new Map<number, Uint8Array>();
    for (const index of this.#indexesOf(mayChange)) {
      const batch = this.batch(index);
      const changed = batch && change(batch);
      if (changed !== batch) changes.set(index, this.#codec.encode(changed!));
    }
    if (changes.size === 0) return this;
    const bodies = Array.from(
      { length: this.#starts.length - 1 },
      (_, index) => changes.get(index) ?? this.#body(index),
    );
    return EncodedSegment.of(bodies, this.#codec);
  }

  *#indexesOf(isWanted: (bytes: Uint8Array) => boolean): Generator<number> {
    if (!isWanted(this.#bytes)) return;
    for (let index = 0; index < this.#starts.length - 1; index++) if (isWanted(this.#body(index))) yield index;
  }

  #body(index: number): Uint8Array {
    return this.#bytes.subarray(this.#starts[index], this.#starts[index + 1]);
  }

  timeOf(index: number): number {
    const from = this.#at(index);
    from.long();
    return from.long();
  }

  #at(index: number): ByteReader {
    return new ByteReader(this.#bytes, this.#starts[index], this.#starts[index + 1]);
  }
}

const REMOVED = new Uint8Array();

/** Encodes a segment one batch at a time. */
export class SegmentEncoder {
  readonly #batches: readonly (AnyBatch | EncodedBatch | undefined)[];
  readonly #count: number;
  readonly #codec: SegmentCodec;
  readonly #bodies: Uint8Array[] = [];

  /** @param count the number of batches, including removed ones at the end */
  constructor(batches: readonly (AnyBatch | EncodedBatch | undefined)[], count: number, codec: SegmentCodec) {
    this.#batches = batches;
    this.#count = count;
    this.#codec = codec;
  }

  /**
   * Encodes the next batch. Returns the segment after the last one, null if a batch cannot be encoded, and otherwise
   * undefined.
   */
  step(): EncodedSegment | null | undefined {
    const batch = this.#batches[this.#bodies.length];
    // A batch that was stored under another schema would have to be decoded first, which can take long.
    if (batch instanceof EncodedBatch && batch.fingerprint !== this.#codec.fingerprint) return null;
    if (batch !== undefined && !(batch instanceof EncodedBatch) && hasUnknownEvents(batch)) return null;
    try {
      if (batch instanceof EncodedBatch) this.#bodies.push(batch.body);
      else this.#bodies.push(batch === undefined ? REMOVED : this.#codec.encode(batch));
    } catch (error) {
      // For example a bigint that is too large for the codec. Such a segment stays as objects.
      if (error instanceof MemoirError && error.code === 'Defect') throw error;
      return null;
    }
    return this.#bodies.length < this.#count ? undefined : EncodedSegment.of(this.#bodies, this.#codec);
  }
}

/** True if the batch has events that this release does not define. Encoding it again would lose that fact. */
function hasUnknownEvents({ events }: AnyBatch): boolean {
  return (omittedFrom(events)?.typeIds.size ?? 0) > 0;
}

/** The maximum size of the encoded bytes that are kept for a segment in addition to its batch objects. */
const KEPT_BYTES_MAX = 1 << 20;

/** The first batches of a segment may take this many bytes, and each batch adds twice its share of the maximum. */
const FIRST_BYTES_MAX = 1 << 15;

/** Collects a segment's batches as they were encoded for the durable log, to avoid encoding them twice. */
export class SegmentBytes {
  readonly #fingerprint: string;
  readonly #to = new ByteWriter();
  readonly #starts = [0];
  readonly #countMax: number;
  #count = 0;

  /**
   * @param fingerprint that of the schema of all batches
   * @param count the number of batches in a full segment
   */
  constructor(fingerprint: string, count: number) {
    this.#fingerprint = fingerprint;
    this.#countMax = count;
  }

  /** Adds an encoded batch. Returns false after a gap, for a different schema, or if the segment gets too large. */
  add(index: number, body: Uint8Array, fingerprint: string): boolean {
    const isNext = index === this.#count && fingerprint === this.#fingerprint;
    // Giving up early spares the copies of a segment that would exceed the maximum anyway.
    const bytesMax = Math.min(KEPT_BYTES_MAX, FIRST_BYTES_MAX + (2 * index * KEPT_BYTES_MAX) / this.#countMax);
    if (!isNext || this.#to.at + body.length > bytesMax) return false;
    this.#to.fixed(body);
    this.#starts[++this.#count] = this.#to.at;
    return true;
  }

  /** The segment, or undefined if it is not full or the schema has changed since. */
  toSegment(codec: SegmentCodec): EncodedSegment | undefined {
    if (codec.fingerprint !== this.#fingerprint || this.#count < this.#countMax) return undefined;
    return new EncodedSegment(this.#to.since(0), new Uint32Array(this.#starts), codec);
  }
}
