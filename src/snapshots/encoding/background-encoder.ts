import { detached } from '../../platform/async/async-context.js';
import { backgroundTurn, TimeSlice } from '../../platform/scheduling/time-slices.js';
import type { Listener } from '../../log/memory/feed.js';
import type { EncodedLog } from './encoded-log.js';
import type { SegmentCodec } from './encoded-segment.js';

export interface BackgroundEncoderParts {
  readonly log: EncodedLog;
  /** The current codec; it changes with the schema. */
  readonly codec: () => SegmentCodec;
  /** A monotonic clock, in ms. */
  readonly elapsed: () => number;
  /** Yields to the event loop. */
  readonly pause: () => Promise<void>;
}

/** The length of a time slice, in ms. */
const ENCODING_SLICE_MS = 2;

/** Encodes old segments of the log in idle time, in short slices, to save memory without slowing down writes. */
export class BackgroundEncoder implements Listener {
  readonly #parts: BackgroundEncoderParts;
  #isRunning = false;
  #isClosed = false;

  constructor(parts: BackgroundEncoderParts) {
    this.#parts = parts;
  }

  deliver(): void {
    if (this.#isRunning || !this.#parts.log.hasUnencoded) return;
    this.#isRunning = true;
    void detached(() => this.#run());
  }

  end(): void {
    // Stop encoding: a closed log does not grow, and the work would delay what the program does next.
    this.#isClosed = true;
  }

  async #run(): Promise<void> {
    const { log, codec, elapsed, pause } = this.#parts;
    while (log.hasUnencoded) {
      await backgroundTurn(pause);
      if (this.#isClosed) break;
      const current = codec();
      const slice = new TimeSlice({ elapsed, pause }, { dueMs: ENCODING_SLICE_MS, strideMax: 1 });
      while (log.encodeStep(current) && !slice.isDue());
    }
    this.#isRunning = false;
  }
}
