import type { Row } from '../../codecs/definitions/index-definition.js';
import { blankArray } from '../indexes/chunked-array.js';
import { VersionChain } from './version-chain.js';

/** Old versions per chunk; a chunk is released when all of them are dropped. */
const CHUNK_BITS = 10;
const CHUNK_SIZE = 1 << CHUNK_BITS;

/** Each old version links to this many earlier ones of its slot, and stores when all but the last were written. */
const LINKS = 4;

/** Float64 fields of an old version: when it was replaced, and when it and the linked ones were written … */
const TIME_BITS = 3;
const REPLACED = 0;
const WRITTEN = 1;
/** … then Int32 fields: distances to the linked ones, its slot, and the slot's number of old versions then. */
const LINK_BITS = 4;
const PREVIOUS = 10;
const SLOT = PREVIOUS + LINKS;
const COUNT = SLOT + 1;

/** Up to this many old versions of a slot are searched linearly; more are kept in a `VersionChain`. */
const LINEAR_MAX = 16;
/** Stored as the count when the slot has a `VersionChain`. */
const CHAINED = LINEAR_MAX + 1;

/** The capacity at which the first chunk of a table begins. */
const CAPACITY_MIN = 8;

/** A chunk of old versions. The numbers of each one share a cache line. */
class Chunk {
  readonly rows: (Row | undefined)[];
  readonly times: Float64Array;
  readonly links: Int32Array;

  constructor(capacity: number) {
    this.rows = blankArray(capacity);
    this.times = new Float64Array(capacity << TIME_BITS);
    this.links = new Int32Array(this.times.buffer);
  }

  /** A copy with twice the capacity. */
  doubled(): Chunk {
    const larger = new Chunk(2 * this.rows.length);
    for (let i = 0; i < this.rows.length; i++) larger.rows[i] = this.rows[i];
    larger.links.set(this.links);
    return larger;
  }
}

/**
 * The replaced and deleted rows of a table, in the order in which they were replaced. It is a queue: undo removes from
 * the end, and trimming removes from the front what no reader sees any more. Undefined means that there was no row.
 *
 * The old versions of a slot are linked, newest first. Each also stores when a few earlier ones were written, since
 * visiting another one is a cache miss. Slots with many old versions have a `VersionChain` as well.
 *
 * Positions in the queue start at 1; 0 means none.
 */
export class RowVersions {
  readonly #chunks: Chunk[] = [];
  /** The version chains of the slots that have many old versions. */
  readonly #chains = new Map<number, VersionChain<Row>>();
  /** The position at which the first chunk begins. */
  #base = 1;
  #start = 1;
  #end = 1;

  get length(): number {
    return this.#end - this.#start;
  }

  /**
   * Adds the old version of a slot.
   * @param newest the position of the slot's newest old version so far, or 0
   * @returns the position of this one, which is now the newest
   */
  push(slot: number, newest: number, row: Row | undefined, written: number, replaced: number): number {
    const position = this.#end++;
    const at = this.#indexInChunk(position);
    if (at === 0) this.#chunks.push(new Chunk(position === 1 ? CAPACITY_MIN : CHUNK_SIZE));
    else if (at === this.#chunks[0]!.rows.length) this.#chunks[0] = this.#chunks[0]!.doubled();
    const { rows, times, links } = this.#chunks.at(-1)!;
    rows[at] = row;
    times[(at << TIME_BITS) + REPLACED] = replaced;
    times[(at << TIME_BITS) + WRITTEN] = written;
    links[(at << LINK_BITS) + SLOT] = slot;
    if (newest === 0) for (let i = 0; i < LINKS; i++) links[(at << LINK_BITS) + PREVIOUS + i] = 0;
    else this.#link(position, newest);
    const count = newest === 0 ? 1 : this.#linkOf(newest, COUNT) + 1;
    links[(at << LINK_BITS) + COUNT] = count < CHAINED ? count : this.#chain(slot, position);
    return position;
  }

  /** Removes the newest, when a write is undone; returns the position of the slot's previous one. */
  pop(): number {
    const position = this.#end - 1;
    const previous = this.#previous(position, this.#linkOf(position, PREVIOUS));
    if (this.#isChained(position)) {
      if (this.#isChained(previous)) this.#chains.get(this.slotAt(position))!.pop();
      else this.#chains.delete(this.slotAt(position));
    }
    this.#end = position;
    const at = this.#indexInChunk(position);
    if (at === 0) this.#chunks.pop();
    else this.#chunks.at(-1)!.rows[at] = undefined;
    return previous;
  }

  /** When the oldest was replaced; Infinity if there is none. */
  get firstReplaced(): number {
    return this.length === 0
      ? Infinity
      : this.#chunks[0]!.times[(this.#indexInChunk(this.#start) << TIME_BITS) + REPLACED]!;
  }

  get oldest(): number {
    return this.#start;
  }

  /** Drops the oldest; `newest` is the position of the newest of the same slot, which may be the same one. */
  shift(newest: number): void {
    if (this.#isChained(newest)) {
      if (newest === this.#start) this.#chains.delete(this.slotAt(newest));
      else this.#chains.get(this.slotAt(newest))!.shift();
    }
    const at = this.#indexInChunk(this.#start++);
    this.#chunks[0]!.rows[at] = undefined;
    if (at < CHUNK_SIZE - 1) return;
    this.#chunks.shift();
    this.#base += CHUNK_SIZE;
  }

  slotAt(position: number): number {
    return this.#linkOf(position, SLOT);
  }

  rowAt(position: number): Row | undefined {
    return this.#chunkOf(position).rows[this.#indexInChunk(position)];
  }

  /** The row that a version sees, if older than the current one; `newest` is the slot's newest old version. */
  visibleAt(newest: number, version: number): Row | undefined {
    if (this.#isChained(newest)) return this.#chains.get(this.slotAt(newest))!.at(version);
    let position = newest;
    while (position !== 0) {
      const { rows, times, links } = this.#chunkOf(position);
      const at = this.#indexInChunk(position);
      if (times[(at << TIME_BITS) + WRITTEN]! <= version) return rows[at];
      let i = 0;
      while (i < LINKS - 1 && times[(at << TIME_BITS) + WRITTEN + 1 + i]! > version) i++;
      position = this.#previous(position, links[(at << LINK_BITS) + PREVIOUS + i]!);
      // The linked version is known to be visible, so skip reading its write time, which would be a cache miss.
      if (i < LINKS - 1) return position === 0 ? undefined : this.rowAt(position);
    }
    return undefined;
  }

  /** The old versions of a slot, oldest first, each with the version at which it was written. */
  versionsOf(newest: number): readonly (readonly [version: number, row: Row | undefined])[] {
    const versions: (readonly [number, Row | undefined])[] = [];
    for (let position = newest; position !== 0; position = this.#previous(position, this.#linkOf(position, PREVIOUS)))
      versions.push([this.#writtenAt(position), this.rowAt(position)]);
    return versions.reverse();
  }

  /** Links the version at `position` to its predecessor `newest`, and copies all but the last of that one's links. */
  #link(position: number, newest: number): void {
    const to = this.#chunkOf(position);
    const from = this.#chunkOf(newest);
    const toTime = (this.#indexInChunk(position) << TIME_BITS) + WRITTEN + 1;
    const fromTime = (this.#indexInChunk(newest) << TIME_BITS) + WRITTEN;
    for (let i = 0; i < LINKS - 1; i++) to.times[toTime + i] = from.times[fromTime + i]!;
    const toLink = (this.#indexInChunk(position) << LINK_BITS) + PREVIOUS;
    const fromLink = (this.#indexInChunk(newest) << LINK_BITS) + PREVIOUS;
    const distance = position - newest;
    to.links[toLink] = distance;
    for (let i = 1; i < LINKS; i++) {
      const further = from.links[fromLink + i - 1]!;
      to.links[toLink + i] = further === 0 ? 0 : further + distance;
    }
  }

  /** Adds an old version to the slot's chain, which is created once there are many; returns the count to store. */
  #chain(slot: number, newest: number): number {
    const known = this.#chains.get(slot);
    if (known !== undefined) {
      known.push(this.#writtenAt(newest), this.rowAt(newest));
      return CHAINED;
    }
    const versions = this.versionsOf(newest);
    // No chain is needed if trimming has left only a few versions.
    if (versions.length <= LINEAR_MAX / 2) return versions.length;
    const chain = new VersionChain<Row>();
    for (const [version, row] of versions) chain.push(version, row);
    this.#chains.set(slot, chain);
    return CHAINED;
  }

  #isChained(newest: number): boolean {
    return newest !== 0 && this.#linkOf(newest, COUNT) === CHAINED;
  }

  #chunkOf(position: number): Chunk {
    return this.#chunks[(position - this.#base) >> CHUNK_BITS]!;
  }

  #indexInChunk(position: number): number {
    return (position - this.#base) & (CHUNK_SIZE - 1);
  }

  #writtenAt(position: number): number {
    return this.#chunkOf(position).times[(this.#indexInChunk(position) << TIME_BITS) + WRITTEN]!;
  }

  #linkOf(position: number, link: number): number {
    return this.#chunkOf(position).links[(this.#indexInChunk(position) << LINK_BITS) + link]!;
  }

  /** The position `distance` before another; 0 if there is none or it was dropped. */
  #previous(position: number, distance: number): number {
    return distance === 0 || position - distance < this.#start ? 0 : position - distance;
  }
}
