// The stream of `changes` or `events` for one request.
//
// Invariants:
// - It sends the batches in order, without gaps. Each job takes one small group of them, so the user's other requests
//   get their turns.
// - A job is added only when there is a batch to read, and the client has taken all that the last job has written. So
//   the stream never waits in its user's queue, and holds no history: a client that is too slow gets `OffsetCompacted`.
// - No chunk that was written before an erasure is sent after it.

import type { HistoryStamp } from '../../../core/facade.js';
import {
  platform,
  startTimer,
  type AnyBatch,
  type Position,
  type Steps,
  type Tables,
  type View,
} from '../../../core/facade.js';
import type { RunMeter } from '../../../query/facade.js';
import { heartbeatMs } from '../heartbeat.js';
import type { Chunk } from '../http/exchange.js';
import { closedError, erasedError, ProblemError } from '../http/problems.js';
import type { RequestContext } from '../request-context.js';
import { Output } from '../resources/output.js';
import { BatchReader } from './batch-reader.js';
import { checkLineage, untimedMeter } from './log-reads.js';
import type { LogWatch, Watcher } from './log-watch.js';
import type { ReadParts } from './read-parts.js';
import type { StreamFormat } from './stream-formats.js';

/** What one stream shows of the batches. */
export interface BatchWriter {
  /** Writes the message of a batch, if the user may see something of it. */
  write(batch: AnyBatch, output: Output, present: View<Tables>): Steps<void>;
  /** Called before a group of batches is written to the stream, and again on a retry, such as after an erasure. */
  beginGroup?(present: View<Tables>, meter: RunMeter): void;
  /** @param last the offset of the last batch that has been written */
  endGroup?(last: number): void;
  /** Called within the commit of an erasure, if the stream is live. The stream resumes when the promise resolves. */
  noteErasure?(batch: AnyBatch): Promise<void>;
}

export interface StreamOptions {
  /** The last batch that the client already has. */
  readonly start: Position;
  readonly format: StreamFormat;
  readonly watch: LogWatch;
  readonly writer: BatchWriter;
}

export class LogStream implements Watcher, AsyncIterable<Chunk> {
  readonly #parts: ReadParts;
  readonly #context: RequestContext;
  readonly #options: StreamOptions;
  readonly #batches: BatchReader;
  readonly #output: Output;
  #position: Position;
  /** The position up to which the client has taken all messages. */
  #taken: Position;
  /** True once the stream has reached the head. */
  #isLive: boolean;
  /** The history stamp from when the output was written. */
  #stamp: HistoryStamp | undefined;
  #erasuresNoted: Promise<unknown> = Promise.resolve();
  #wake: (() => void) | undefined;

  constructor(parts: ReadParts, context: RequestContext, options: StreamOptions) {
    this.#parts = parts;
    this.#context = context;
    this.#options = options;
    this.#position = options.start;
    this.#taken = options.start;
    this.#isLive = options.start.offset === parts.store.head;
    this.#batches = new BatchReader(parts, context, options.start.lineage);
    this.#output = new Output(context.charge());
    context.signal.throwIfAborted();
    options.watch.add(this);
    context.signal.addEventListener('abort', () => {
      options.watch.delete(this);
      this.#batches[Symbol.dispose]();
      this.wake();
    });
  }

  wake(): void {
    this.#wake?.();
  }

  /** Ends the stream if a restore has rewound the store. A state machine keeps its lineage, and would reuse offsets. */
  noteRestore(): void {
    if (this.#parts.store.head >= this.#position.offset) return;
    const detail = 'the store was restored to an earlier state';
    this.#context.abort(new ProblemError(410, { code: 'LineageChanged', detail, path: 'from' }));
  }

  noteErasure(batch: AnyBatch): void {
    if (!this.#isLive) return;
    // A user's jobs run in order, so it is enough to await the newest promise.
    const noted = this.#options.writer.noteErasure?.(batch);
    if (noted !== undefined) this.#erasuresNoted = noted.catch((error: unknown) => this.#context.abort(error));
  }

  /**
   * The newest position from which the client can resume. Skips a last unread batch that has nothing to show, because
   * the history of a state machine that restores a snapshot begins after that batch.
   */
  lastPosition(): Position {
    const { store, policy } = this.#parts;
    const { lineage, offset } = this.#taken;
    const next = lineage === store.lineage && offset + 1 === store.head ? store.lastBatch() : undefined;
    const isEmpty = next?.events.length === 0 && !next.changes.some(({ table }) => policy.allTables.has(table));
    return { lineage, offset: isEmpty ? offset + 1 : offset };
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Chunk> {
    const { store } = this.#parts;
    let heartbeatAt = -Infinity;
    while (!this.#context.signal.aborted) {
      const { head } = store;
      const hasOutput = this.#output.chunks.length > 0;
      if (!hasOutput) this.#taken = this.#position;
      if (hasOutput || platform.elapsed() >= heartbeatAt) {
        if (hasOutput) yield* this.#chunks();
        else yield this.#options.format.write({ type: 'heartbeat', position: this.#position });
        heartbeatAt = platform.elapsed() + heartbeatMs();
      } else if (head > this.#position.offset) {
        await this.#erasuresNoted;
        await this.#context.run(this.#writeNext(head));
      } else if (await this.#hasWaitedUntil(heartbeatAt)) heartbeatAt = -Infinity;
    }
  }

  *#chunks(): Generator<Chunk> {
    const { chunks, charge } = this.#output;
    for (let chunk = chunks.shift(); chunk !== undefined; chunk = chunks.shift()) {
      if (this.#stamp!.wasErased) throw erasedError();
      yield chunk;
      charge.add(-chunk.length);
    }
  }

  /** Waits for a change of the store, at most until `time`. Returns true on timeout. */
  #hasWaitedUntil(time: number): Promise<boolean> {
    checkLineage(this.#parts.store, this.#position, 'from');
    if (this.#options.watch.isStoreClosed) throw closedError();
    return new Promise((resolve) => {
      const cancel = startTimer(Math.max(0, time - platform.elapsed()), () => resolve(true));
      this.#wake = () => {
        cancel();
        resolve(false);
      };
    });
  }

  *#writeNext(last: number): Steps<void> {
    const { reader } = this.#parts;
    const offset = yield* reader.present(this.#context, (present) => this.#writeGroup(present, last));
    this.#position = { lineage: this.#position.lineage, offset };
    this.#stamp = reader.stamp();
    this.#isLive ||= offset === last;
    if (offset === last) this.#batches.rest();
    else this.#batches.releaseGroup();
  }

  /** Returns the offset of the last batch that it has written. */
  *#writeGroup(present: View<Tables>, last: number): Steps<number> {
    const { writer } = this.#options;
    const output = this.#output;
    // Discard any earlier output, since the job restarts after an erasure.
    output.chunks.length = 0;
    output.rest = '';
    output.charge.resize(0);
    using charge = this.#context.charge();
    writer.beginGroup?.(present, untimedMeter(this.#parts, charge));
    let { offset } = this.#position;
    for (const batch of yield* this.#batches.group(offset + 1, last)) {
      yield* writer.write(batch, output, present);
      ({ offset } = batch);
      // Stop after a full chunk. The rest of the group is read again once the client has received it.
      if (output.chunks.length > 0) break;
    }
    output.flush();
    writer.endGroup?.(offset);
    return offset;
  }
}
