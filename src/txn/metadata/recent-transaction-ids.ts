import type { RememberedId } from '../../log/batch.js';
import { hashKey } from '../../engine/indexes/key-hash.js';
import { isOutsideWindow, type IdWindowEnd } from './id-window.js';
import { PackedIds } from './packed-ids.js';

/** The newest ids are packed when there are this many. */
const PACK_SIZE = 1024;

/** The memory of an id that is not packed yet, in bytes. */
const UNPACKED_BYTES = 120;

/** The hash table is rebuilt when it is fuller than this; it is then at most half full. */
const FILL_MAX = 0.75;

/** With a smaller table, a state machine that remembers one id would rebuild it often. */
const CAPACITY_MIN = 256;

/** The capacity until the table is first rebuilt. */
const CAPACITY_FIRST = 16;

/**
 * The ids of recent transactions, used to detect retries. Each id takes its length plus 12 to 20 bytes. `capture` takes
 * a snapshot of all ids in constant time.
 */
export class RecentTransactionIds {
  // Ids have positions 0, 1, 2 … in the order of their batches.
  /** The position of the first id in `#packs`. */
  #first = 0;
  /** The position of the oldest id that is remembered. */
  #start = 0;
  /** Caches the id at `#start`, which every batch examines. */
  #oldest: RememberedId | undefined;
  /** Packs are never changed, because captures read them. */
  #packs: readonly PackedIds[] = [];
  /** The ids that are not packed yet. Append-only, because captures read this array too. */
  #newest: RememberedId[] = [];
  /** A hash table of the positions of ids, counted from 1 at `#tableStart`; 0 marks an empty entry. */
  #table = new Uint32Array(CAPACITY_FIRST);
  #tableStart = 0;
  /** The number of ids in the table, with forgotten ones. */
  #used = 0;

  constructor(ids: Iterable<RememberedId> = []) {
    for (const id of ids) this.add(id);
  }

  get bytes(): number {
    const packed = this.#packs.reduce((sum, { bytes }) => sum + bytes, 0);
    return packed + UNPACKED_BYTES * this.#newest.length + this.#table.byteLength;
  }

  get size(): number {
    return this.#end - this.#start;
  }

  /** The offset of the oldest id; Infinity without ids. */
  get oldestOffset(): number {
    return this.size === 0 ? Infinity : this.#offsetAt(this.#start);
  }

  get(id: string): RememberedId | undefined {
    const mask = this.#table.length - 1;
    let newest = -1;
    for (let at = hashOf(id) & mask; this.#table[at] !== 0; at = (at + 1) & mask) {
      const position = this.#tableStart + this.#table[at]! - 1;
      // Take the newest match: an id can occur twice if the log was written with a smaller `idWindow`.
      if (position >= this.#start && position > newest && this.#idAt(position) === id) newest = position;
    }
    return newest === -1 ? undefined : this.#at(newest);
  }

  /** Adds the id of a batch that is newer than all others. */
  add(added: RememberedId): void {
    if (this.#used >= this.#table.length * FILL_MAX) this.#rebuildTable();
    const position = this.#end;
    this.#newest.push(added);
    this.#insert(added.id, position);
    if (this.#newest.length < PACK_SIZE) return;
    this.#packs = [...this.#packs, new PackedIds(this.#newest)];
    this.#newest = [];
  }

  /** Forgets the ids of batches up to an offset. */
  forgetUpTo(offset: number): void {
    while (this.oldestOffset <= offset) this.#start++;
    this.#oldest = undefined;
    this.#dropUnusedPacks();
  }

  /** Forgets the ids that have left the window, and passes them to `forgotten`. */
  forgetOutside(idWindow: number, end: IdWindowEnd, forgotten?: (id: RememberedId) => void): void {
    for (; this.size > 0; this.#start++) {
      const oldest = (this.#oldest ??= this.#at(this.#start));
      if (!isOutsideWindow(oldest, this.size - 1, idWindow, end)) break;
      forgotten?.(oldest);
      this.#oldest = undefined;
    }
    this.#dropUnusedPacks();
  }

  #dropUnusedPacks(): void {
    const unused = Math.min(this.#packs.length, Math.floor((this.#start - this.#first) / PACK_SIZE));
    if (unused === 0) return;
    this.#packs = this.#packs.slice(unused);
    this.#first += unused * PACK_SIZE;
  }

  /** The ids that are remembered now, oldest first. Can be iterated at any later time. */
  capture(): Iterable<RememberedId> {
    const packs = this.#packs;
    const newest = this.#newest;
    const start = this.#start - this.#first;
    const end = this.#end - this.#first;
    return {
      *[Symbol.iterator]() {
        for (let i = start; i < end; i++) yield idIn(packs, newest, i);
      },
    };
  }

  /** The position after the newest id. */
  get #end(): number {
    return this.#first + this.#packs.length * PACK_SIZE + this.#newest.length;
  }

  #at(position: number): RememberedId {
    return idIn(this.#packs, this.#newest, position - this.#first);
  }

  #idAt(position: number): string {
    const index = position - this.#first;
    const pack = this.#packs[Math.floor(index / PACK_SIZE)];
    return pack === undefined ? this.#newest[index % PACK_SIZE]!.id : pack.idAt(index % PACK_SIZE);
  }

  #offsetAt(position: number): number {
    const index = position - this.#first;
    const pack = this.#packs[Math.floor(index / PACK_SIZE)];
    return pack === undefined ? this.#newest[index % PACK_SIZE]!.offset : pack.offsetAt(index % PACK_SIZE);
  }

  #insert(id: string, position: number): void {
    const mask = this.#table.length - 1;
    let at = hashOf(id) & mask;
    while (this.#table[at] !== 0) at = (at + 1) & mask;
    this.#table[at] = position - this.#tableStart + 1;
    this.#used++;
  }

  /** Rebuilds the hash table without the forgotten ids, and sizes it for the remaining ids. */
  #rebuildTable(): void {
    const end = this.#end;
    let capacity = CAPACITY_MIN;
    while (capacity < 2 * (end - this.#start)) capacity *= 2;
    if (capacity === this.#table.length) this.#table.fill(0);
    else this.#table = new Uint32Array(capacity);
    this.#tableStart = this.#start;
    this.#used = 0;
    for (let position = this.#start; position < end; position++) this.#insert(this.#idAt(position), position);
  }
}

function idIn(packs: readonly PackedIds[], newest: readonly RememberedId[], index: number): RememberedId {
  const pack = packs[Math.floor(index / PACK_SIZE)];
  return pack === undefined ? newest[index % PACK_SIZE]! : pack.get(index % PACK_SIZE);
}

function hashOf(id: string): number {
  return hashKey([id]) >>> 0;
}
