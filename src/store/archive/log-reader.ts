import type { AnyBatch } from '../../log/batch.js';
import type { LogEntry, ReadableLog } from '../../log/byte-log.js';
import type { BatchReader } from '../../log/history/archive.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { EntryCursor } from './entry-cursor.js';

/** Reads a log that no archive serves, with read-ahead and in time slices. It does not notice an erasure. */
export function logReader(log: ReadableLog, pacer: Pacer, decode: (entry: LogEntry) => AnyBatch): BatchReader {
  const cursor = new EntryCursor({ log, indexed: undefined, version: 0 }, pacer);
  // Latch the result, since the pacer reads the clock only in some of its calls.
  let isDue = false;
  return {
    find(offset) {
      isDue ||= pacer.isDue();
      const entry = isDue ? undefined : cursor.find(offset);
      return entry && decode(entry);
    },
    *at(offset) {
      if (isDue) yield pacer.pause();
      isDue = false;
      return decode(yield* cursor.at(offset));
    },
  };
}
