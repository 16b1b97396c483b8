import { sizeOf } from '../../codecs/values/plain-data.js';
import type { AnyBatch } from '../../log/batch.js';

// V8's memory overhead, in bytes. The fixed size of a batch includes its first change.
const CHANGE_BYTES = 80;
const EVENT_BYTES = 100;
/** The size of an event in the stream index. Events of long streams take less. */
const STREAM_ENTRY_BYTES = 180;

/** The memory of a batch that limits do not count: `meta`, the objects of changes and events, and the stream index. */
export function overheadOf({ meta, changes, events }: AnyBatch): number {
  let bytes = sizeOf(meta) + CHANGE_BYTES * Math.max(0, changes.length - 1);
  for (let i = 0; i < events.length; i++) {
    const { stream } = events[i]!;
    bytes += EVENT_BYTES + (stream === undefined ? 0 : STREAM_ENTRY_BYTES + stream.length);
  }
  return bytes;
}
