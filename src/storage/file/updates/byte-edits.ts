// The difference between two encoded rows, as an Avro array of edits. Each edit keeps some bytes of the source, drops
// some, and inserts others. The rest of the source is kept. Only bytes are compared, so it works for any codec.

import type { ByteReader } from '../../../codecs/bytes/byte-reader.js';
import type { ByteWriter } from '../../../codecs/bytes/byte-writer.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { skipCounted } from '../../../log/format/packed-head.js';

/** A part of a buffer. The view begins where the bytes do. */
export interface ByteRange {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly start: number;
  readonly end: number;
}

/** How far after a difference the rows are compared byte by byte, before a search begins. */
const NEAR_BYTES = 32;

/** The equal bytes after which two rows are in step again: at the same distance, at another one, and in a search. */
const MATCH_BYTES = { inPlace: 4, shifted: 12, searched: 16 };

/** A search looks this many times as far into the source as it has gone into the target. */
const SEARCH_FACTOR = 64;

/** Up to this length, a loop copies faster than `set`. */
const LOOPED_BYTES_MAX = 40;

export function appendRange(bytes: Uint8Array, start: number, end: number, to: ByteWriter): void {
  if (end - start > LOOPED_BYTES_MAX) return to.fixed(bytes.subarray(start, end));
  to.reserve(end - start);
  const { bytes: into } = to;
  let { at } = to;
  for (let i = start; i < end; i++) into[at++] = bytes[i]!;
  to.at = at;
}

/** Writes the edits that turn the source into the target. */
export function writeEdits(source: ByteRange, target: ByteRange, to: ByteWriter): void {
  const edits = new Comparison(source, target).edits();
  if (edits.length > 0) to.long(edits.length / 4);
  for (let i = 0; i < edits.length; i += 4) {
    to.long(edits[i]!);
    to.long(edits[i + 1]!);
    to.long(edits[i + 3]! - edits[i + 2]!);
    appendRange(target.bytes, edits[i + 2]!, edits[i + 3]!, to);
  }
  to.long(0);
}

/** Three numbers for each range that is yet to be overwritten: its place in the result, its source and its size. */
const overwrites: number[] = [];

/**
 * Reads edits, and writes what they make of a source. Most edits keep the length, and a copy costs more than its bytes.
 * So those do not interrupt the copy of the source, and overwrite their bytes afterwards.
 *
 * @throws a `ValueError` `Damaged`
 */
export function applyEdits(source: Uint8Array, start: number, end: number, from: ByteReader, to: ByteWriter): void {
  let copied = start;
  let at = start;
  let used = 0;
  for (let count = from.count(); count > 0; count = from.count()) {
    for (let i = 0; i < count; i++) {
      const kept = at + from.long();
      const next = kept + from.long();
      const length = from.count();
      if (kept < at || next < kept || next > end) throw new ValueError('Damaged', 'has an edit outside its row');
      if (next - kept === length && length <= LOOPED_BYTES_MAX) {
        overwrites[used++] = to.at + kept - copied;
        overwrites[used++] = from.at;
        overwrites[used++] = length;
      } else {
        appendRange(source, copied, kept, to);
        appendRange(from.bytes, from.at, from.at + length, to);
        copied = next;
      }
      from.at += length;
      at = next;
    }
  }
  appendRange(source, copied, end, to);
  for (let i = 0; i < used; i += 3)
    for (let j = 0; j < overwrites[i + 2]!; j++) to.bytes[overwrites[i]! + j] = from.bytes[overwrites[i + 1]! + j]!;
}

export function skipEdits(from: ByteReader): void {
  for (let count = from.count(); count > 0; count = from.count()) {
    for (let i = 0; i < count; i++) {
      from.long();
      from.long();
      skipCounted(from);
    }
  }
}

/** Moves through two rows. Its time is linear in their length, so it does not always find the fewest edits. */
class Comparison {
  readonly #source: ByteRange;
  readonly #target: ByteRange;
  #inSource: number;
  #inTarget: number;

  constructor(source: ByteRange, target: ByteRange) {
    this.#source = source;
    this.#target = target;
    this.#inSource = source.start;
    this.#inTarget = target.start;
  }

  /** Four numbers for each edit: the bytes to keep and to drop, and the range of the target to insert. */
  edits(): number[] {
    const edits: number[] = [];
    for (;;) {
      const keep = this.#equalBytes(this.#inSource, this.#inTarget, Infinity);
      const inSource = (this.#inSource += keep);
      const inTarget = (this.#inTarget += keep);
      if (inSource === this.#source.end && inTarget === this.#target.end) return edits;
      if (!this.#passNearby()) this.#passBySearch();
      edits.push(keep, this.#inSource - inSource, inTarget, this.#inTarget);
    }
  }

  /** Passes a changed value that has kept its length, or that accounts for the whole difference in length. */
  #passNearby(): boolean {
    const longer = this.#source.end - this.#inSource - (this.#target.end - this.#inTarget);
    const shiftedSource = this.#inSource + Math.max(0, longer);
    const shiftedTarget = this.#inTarget + Math.max(0, -longer);
    for (let i = 0; i < NEAR_BYTES; i++) {
      if (longer !== 0 && this.#moveIfEqual(shiftedSource + i, shiftedTarget + i, MATCH_BYTES.shifted)) return true;
      if (this.#moveIfEqual(this.#inSource + i + 1, this.#inTarget + i + 1, MATCH_BYTES.inPlace)) return true;
    }
    return false;
  }

  /** Fewer bytes are enough if both rows end after them. */
  #moveIfEqual(inSource: number, inTarget: number, length: number): boolean {
    const equal = this.#equalBytes(inSource, inTarget, length);
    const isAtEnd = inSource + equal === this.#source.end && inTarget + equal === this.#target.end;
    if (equal < length && !isAtEnd) return false;
    this.#inSource = inSource;
    this.#inTarget = inTarget;
    return true;
  }

  /** Looks for pieces of the target in the source, at doubling distances, and goes back to the first equal byte. */
  #passBySearch(): void {
    const { bytes: source, end: sourceEnd } = this.#source;
    const { bytes: target, end: targetEnd } = this.#target;
    const rest = Buffer.from(source.buffer, source.byteOffset + this.#inSource, sourceEnd - this.#inSource);
    let inSource = sourceEnd;
    let inTarget = targetEnd;
    for (let distance = 4; this.#inTarget + distance + MATCH_BYTES.searched <= targetEnd; distance *= 2) {
      const at = this.#inTarget + distance;
      const found = rest.subarray(0, SEARCH_FACTOR * distance).indexOf(target.subarray(at, at + MATCH_BYTES.searched));
      if (found < 0) continue;
      inSource = this.#inSource + found;
      inTarget = at;
      break;
    }
    while (inSource > this.#inSource && inTarget > this.#inTarget && source[inSource - 1] === target[inTarget - 1]) {
      inSource--;
      inTarget--;
    }
    this.#inSource = inSource;
    this.#inTarget = inTarget;
  }

  #equalBytes(inSource: number, inTarget: number, most: number): number {
    const { view: source, end: sourceEnd } = this.#source;
    const { view: target, end: targetEnd } = this.#target;
    const length = Math.min(sourceEnd - inSource, targetEnd - inTarget, most) | 0;
    let i = 0;
    // Optimised code compares these as machine words, and allocates no BigInt.
    while (i + 8 <= length && source.getBigInt64(inSource + i, true) === target.getBigInt64(inTarget + i, true)) i += 8;
    while (i < length && source.getUint8(inSource + i) === target.getUint8(inTarget + i)) i++;
    return i;
  }
}
