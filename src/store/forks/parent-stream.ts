import { streamIndexOf } from '../../commands/events/stream-index.js';
import type { ArchivedStream, EventLocation, FoundEvent } from '../../log/history/archive.js';
import type { AnyBatch } from '../../log/batch.js';
import type { MemoryLog } from '../../log/memory/memory-log.js';
import { MemoirError, show } from '../../platform/errors.js';

export interface ParentStreamParts {
  readonly name: string;
  /** The offset at which the fork began. */
  readonly origin: number;
  /** The parent's batches in memory. */
  readonly memory: MemoryLog;
  /** The stream's events from before the batches in memory, if any. */
  readonly older: ArchivedStream | undefined;
  /** Converts a batch to the definitions of the fork. */
  readonly convert: (batch: AnyBatch) => AnyBatch;
}

/** The events of a stream in the parent of a fork. Callers ask only for positions up to the fork's origin. */
export function parentStream({ name, origin, memory, older, convert }: ParentStreamParts): ArchivedStream {
  const index = streamIndexOf(memory);
  const firstInMemory = (): number => index.atOrAfter(name, 1)?.position ?? Infinity;
  const next = (position: number, last: number): EventLocation | undefined => {
    const lastOlder = Math.min(last, firstInMemory() - 1);
    const old = position <= lastOlder ? older?.atOrAfter(position, lastOlder) : undefined;
    const found = old ?? index.atOrAfter(name, position);
    return found !== undefined && found.position <= last ? found : undefined;
  };
  const previous = (position: number): EventLocation | undefined =>
    position < firstInMemory() ? older?.atOrBefore(position) : index.atOrBefore(name, position);

  /** Undefined if the fork does not define the type of the event. */
  const read = (location: EventLocation & { readonly batch?: AnyBatch }): FoundEvent | undefined => {
    const { position, offset } = location;
    if (offset > origin) throw reusedError(name, position);
    const original = location.batch ?? memory.at(offset);
    const batch = convert(original);
    const indexInBatch =
      batch.events.length === original.events.length
        ? location.indexInBatch
        : batch.events.findIndex((event) => event.stream === name && event.position === position);
    return indexInBatch < 0 ? undefined : { position, offset, indexInBatch, batch };
  };
  const nearest = (from: number, step: number, locate: typeof previous): FoundEvent | undefined => {
    for (let location = locate(from); location !== undefined; location = locate(location.position + step)) {
      const found = read(location);
      if (found !== undefined) return found;
    }
    return undefined;
  };

  return {
    atOrAfter: (from, last) => nearest(from, 1, (position) => next(position, last)),
    atOrBefore: (from) => nearest(from, -1, previous),
    firstPosition: (last) => next(1, last)?.position,
  };
}

function reusedError(stream: string, requested: number): MemoirError {
  const problem = `event ${requested} of the stream ${show(stream)} is not part of the fork's state`;
  const message = `${problem}, and its parent has forgotten that stream and reused the name`;
  return new MemoirError('OffsetCompacted', message, { stream, requested });
}
