import type { RunDecoder } from '../../snapshots/encoding/stored-batches.js';
import type { AnyBatch } from '../../log/batch.js';
import type { BatchSelection } from '../../log/history/batch-selection.js';
import type { EntryRun } from '../../log/stored/entry-run.js';
import { ENTRIES_MAX, GROWTH, type EntrySource } from './entry-cursor.js';
import type { EntryDecoders } from './entry-decoders.js';
import type { EntryHead } from './opening-batches.js';

/** The approximate size of a run, which is read and verified without a pause. */
const RUN_BYTES = 2 ** 18;

export interface RunSource extends EntrySource {
  readonly decoders: EntryDecoders;
  lastRead: EntryHead | undefined;
}

/**
 * Reads a folder forwards, in runs, and decodes the selected parts of batches in place. It reads synchronously with any
 * pacer, which avoids a promise for each entry. It does not notice an erasure: its owner must drop it then.
 */
export class RunCursor {
  readonly #source: RunSource;
  readonly #selection: BatchSelection;
  #run: EntryRun | undefined;
  /** The offset after the run. */
  end = NaN;
  /** Decodes the run. It is replaced when the store's decoders change. */
  #decoding: { readonly decoders: EntryDecoders; readonly decode: RunDecoder } | undefined;

  constructor(source: RunSource, selection: BatchSelection) {
    this.#source = source;
    this.#selection = selection;
  }

  /** The offset of the run's first entry; NaN if there is none. */
  get first(): number {
    return this.#run?.first ?? NaN;
  }

  /** As `BatchReader.find`, if the offset is in the run. @throws as `EntryDecoders.decode` */
  find(offset: number, last = offset): AnyBatch | undefined {
    const run = this.#run;
    if (run === undefined || offset < run.first || offset >= this.end) return undefined;
    const { decoders } = this.#source;
    if (this.#decoding?.decoders !== decoders)
      this.#decoding = { decoders, decode: decoders.decode.forRun(run, this.#selection) };
    const batch = this.#decoding.decode(offset, Math.min(last, this.end - 1));
    this.#source.lastRead = { offset: batch.offset, schema: run.schema, sequences: batch.sequences };
    return batch;
  }

  /** Reads the run that begins at an offset. There is none after any fault, or if the log is not a folder. */
  read(from: number): void {
    const { indexed, log, decoders } = this.#source;
    const count = from === this.end ? nextCount(this.#run!) : 1;
    this.clear();
    try {
      this.#run = indexed?.run(from, Math.min(log.head, from + count - 1), (schema) =>
        decoders.decode.neededRows(schema, this.#selection),
      );
    } catch {
      // The caller repeats the read with an `EntryCursor`, which reports a fault that remains.
    }
    if (this.#run !== undefined) this.end = from + this.#run.bounds.length / 2;
  }

  clear(): void {
    this.#run = this.#decoding = undefined;
    this.end = NaN;
  }
}

/** The number of entries for the run that follows this one. */
function nextCount({ bounds }: EntryRun): number {
  const count = bounds.length / 2;
  const fitting = Math.ceil((count * RUN_BYTES) / (bounds.at(-1)! - bounds[0]!));
  return Math.min(ENTRIES_MAX, count * GROWTH, fitting);
}
