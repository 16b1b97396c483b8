import type { BatchReader, FoundBatches } from '../../log/history/archive.js';
import type { AnyBatch } from '../../log/batch.js';
import type { LogEntry } from '../../log/byte-log.js';
import type { FoundEntries } from '../../log/stored/indexed-log.js';
import { settled } from '../../platform/async/steps.js';

export interface FoundBatchesParts {
  readonly memory: { readonly floor: number };
  readonly decode: (entry: LogEntry) => AnyBatch;
  /** Reads the batches that the bulk read has not returned, or throws the reason why they are unreadable. */
  readonly fallback: BatchReader;
}

/** Reads the batches that an index has found, many with one request. */
export function foundBatches(found: FoundEntries, { memory, decode, fallback }: FoundBatchesParts): FoundBatches {
  let readAhead: ReadonlyMap<number, LogEntry> = new Map();
  return {
    offsets: found.offsets,
    reader: {
      *at(offset) {
        if (!readAhead.has(offset)) readAhead = yield* settled(found.read(offset, memory.floor - 1));
        const entry = readAhead.get(offset);
        return entry === undefined ? yield* fallback.at(offset) : decode(entry);
      },
    },
  };
}
