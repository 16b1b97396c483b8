import { crc32c } from '../../../codecs/bytes/crc32c.js';
import type { Pacer } from '../../../platform/scheduling/pacer.js';
import type { Steps } from '../../../platform/async/steps.js';
import type { SearchRange } from '../../../log/history/archive.js';
import type { LogEntry } from '../../../log/byte-log.js';
import type { KeySource } from '../../../log/stored/indexed-log.js';
import { entryRange, Postings, sortByKey } from '../../postings.js';
import { firstOffset, type Block } from '../block.js';
import { PageWriter, type EntryLocation } from './pages.js';
import { RUN_SIZES } from './run-sizes.js';
import { finishRun, type Run, type RunExtent } from './run.js';

/**
 * Blocks with the same number go into the same run. The number follows from the block alone, so that processes agree on
 * the runs without talking to each other.
 */
export function runNumberOf({ index, head, counted }: Block): number {
  const { blocks, entries, entryBytes } = RUN_SIZES;
  return Math.floor(index / blocks) + Math.floor(head / entries) + Math.floor((counted?.bytes ?? 0) / entryBytes);
}

/** The memory of an `EntryLocation`, in bytes. */
const LOCATION_BYTES = 90;

/** Indexes the blocks after the last run in memory, until they make a run. */
export class RunBuilder {
  readonly number: number;
  /** The blocks that are completely added. */
  extent: RunExtent;
  readonly #source: KeySource;
  readonly #postings = new Postings();
  readonly #tablePostings = new Postings();
  readonly #locations: EntryLocation[] = [];

  /** @param block the first one that will be added */
  constructor(source: KeySource, block: Block) {
    const from = firstOffset(block);
    this.#source = source;
    this.number = runNumberOf(block);
    this.extent = { first: block.index, last: block.index - 1, lastId: '', from, to: from - 1, schemas: [] };
  }

  get bytes(): number {
    return this.#postings.bytes + this.#tablePostings.bytes + LOCATION_BYTES * this.#locations.length;
  }

  get postings(): number {
    return this.#postings.length;
  }

  /** @param bytes the encoded block, which the bodies are views of */
  *add(block: Block, bytes: Uint8Array, entries: readonly LogEntry[], pacer: Pacer): Steps<void> {
    const locations = this.#locations;
    const addKey = (key: number): void => this.#postings.add(key, locations.length);
    const addTable = (key: number): void => this.#tablePostings.add(key, locations.length);
    for (const entry of entries) {
      const { offset, body } = entry;
      this.#source.collect(entry, addKey, addTable);
      const at = body.byteOffset - bytes.byteOffset;
      locations.push({
        offset,
        block: block.index,
        at,
        length: body.length,
        checksum: crc32c(body),
        schema: block.schema!,
      });
      if (pacer.isDue()) yield pacer.pause();
    }
    const schemas = new Set(this.extent.schemas);
    if (entries.length > 0) schemas.add(block.schema!);
    this.extent = { ...this.extent, last: block.index, lastId: block.id, to: block.head, schemas: [...schemas] };
  }

  find(key: number, range: SearchRange): EntryLocation[] {
    return this.#postings.find(key, entryRange(range, this.extent.from)).map((entry) => this.#locations[entry]!);
  }

  finish(pacer: Pacer): Steps<Run> {
    return this.#runOf(this.#postings, pacer);
  }

  /** Builds the run that covers the same blocks in the index by table. */
  finishTables(pacer: Pacer): Steps<Run> {
    return this.#runOf(this.#tablePostings, pacer);
  }

  *#runOf(postings: Postings, pacer: Pacer): Steps<Run> {
    const pairs = yield* sortByKey(postings.after(new Uint32Array(0)), pacer);
    const writer = new PageWriter(this.extent.schemas);
    for (let i = 0; i < pairs.length; i += 2) {
      writer.add(pairs[i]!, this.#locations[pairs[i + 1]!]!);
      if (pacer.isDue()) yield pacer.pause();
    }
    return finishRun(this.extent, 0, writer);
  }
}
