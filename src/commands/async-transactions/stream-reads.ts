import { show } from '../../platform/errors.js';
import type { MemoryLog } from '../../log/memory/memory-log.js';
import type { StreamHeads } from '../events/emitted-events.js';
import type { PendingEvents } from '../events/pending-events.js';
import { streamIndexOf } from '../events/stream-index.js';
import type { ReadConflict } from './read-conflict.js';

/** The last positions of the event streams that a transaction has read or appended to. */
export class StreamReads implements StreamHeads {
  readonly #log: MemoryLog;
  readonly #pending: PendingEvents;
  readonly #present: StreamHeads;
  readonly #offset: number;
  readonly #onConflict: (conflict: ReadConflict) => never;
  readonly #read = new Map<string, number>();

  /**
   * @param present the last positions now
   * @param offset the offset of the state that the transaction reads
   * @param onConflict called for a stream with newer events: it cannot be read as it was, so that the commit would fail
   */
  constructor(
    log: MemoryLog,
    pending: PendingEvents,
    present: StreamHeads,
    offset: number,
    onConflict: (conflict: ReadConflict) => never,
  ) {
    this.#log = log;
    this.#pending = pending;
    this.#present = present;
    this.#offset = offset;
    this.#onConflict = onConflict;
  }

  get(stream: string): number | undefined {
    let head = this.#read.get(stream);
    if (head !== undefined) return head;
    head = this.#present.get(stream) ?? 0;
    if (this.#lastOffset(stream, head) > this.#offset) this.#onConflict(conflictWith(stream, undefined, head));
    this.#read.set(stream, head);
    return head;
  }

  conflict(): ReadConflict | undefined {
    for (const [stream, head] of this.#read) {
      const actual = this.#present.get(stream) ?? 0;
      // Compare offsets too: a stream that was forgotten and restarted can reach the same position again.
      if (actual !== head || this.#lastOffset(stream, actual) > this.#offset) return conflictWith(stream, head, actual);
    }
    return undefined;
  }

  /** The offset of the last batch with an event of a stream; 0 if the log has none. */
  #lastOffset(stream: string, head: number): number {
    return (this.#pending.of(stream).at(-1) ?? streamIndexOf(this.#log).atOrBefore(stream, head))?.offset ?? 0;
  }
}

function conflictWith(stream: string, requested: number | undefined, actual: number): ReadConflict {
  return {
    what: `the stream ${show(stream)} got new events, up to position ${actual}`,
    fields: { stream, actual, ...(requested !== undefined && { requested }) },
  };
}
