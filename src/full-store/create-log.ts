import { EncodedLog } from '../features/encoding/encoded-log.js';
import { StreamIndex } from '../features/events/stream-index.js';
import type { LogOrigin } from '../log/memory/memory-log.js';

/** The log in memory of a full store: it encodes its old batches, and finds the events of each stream. */
export function createLog(lineage: string, after: LogOrigin): EncodedLog {
  return new EncodedLog(lineage, after, new StreamIndex());
}
