import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import type { AnyBatch } from '../../log/batch.js';
import type { LogEntry } from '../../log/byte-log.js';
import type { BatchReader } from '../../log/history/archive.js';
import type { BatchSelection } from '../../log/history/batch-selection.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { EntryCursor } from './entry-cursor.js';
import { RunCursor, type RunSource } from './run-cursor.js';

/** What a reader has read ahead. Only a reader with a selection has runs. */
export interface ReadAhead {
  readonly entries: EntryCursor;
  readonly runs: RunCursor | undefined;
}

interface BatchSource extends RunSource {
  /** For the readers with a selection. The source owns these, so that an erasure drops those of idle readers. */
  readonly replays: WeakMap<ArchiveReader, ReadAhead>;
  decode(entry: LogEntry, selection?: BatchSelection): AnyBatch;
}

/** Reads the batches of a stored log by their offsets: whole, or their selected parts. */
export class ArchiveReader implements BatchReader {
  readonly #source: BatchSource;
  readonly #pacer: Pacer;
  readonly #selection: BatchSelection | undefined;
  readonly #own: ReadAhead | undefined;

  constructor(source: BatchSource, pacer: Pacer, selection?: BatchSelection) {
    this.#source = source;
    this.#pacer = pacer;
    this.#selection = selection;
    this.#own = selection === undefined ? { entries: new EntryCursor(source, pacer), runs: undefined } : undefined;
  }

  find(offset: number, last?: number): AnyBatch | undefined {
    const { entries, runs } = this.#readAhead;
    const batch = runs?.find(offset, last);
    if (batch !== undefined) return batch;
    const entry = entries.find(offset);
    return entry && this.#source.decode(entry, this.#selection);
  }

  *at(offset: number): Steps<AnyBatch> {
    const found = this.find(offset);
    if (found !== undefined) return found;
    const { entries, runs } = this.#readAhead;
    // Only `entries` can read ahead backwards.
    if (offset === entries.first - 1 || offset === (runs?.first ?? NaN) - 1) runs?.clear();
    else runs?.read(offset);
    return runs?.find(offset) ?? this.#source.decode(yield* entries.at(offset), this.#selection);
  }

  /** Reads a batch's time from its header, which is the same in every schema, so the batch need not be convertible. */
  *timeOf(offset: number): Steps<number> {
    const from = new ByteReader((yield* this.#readAhead.entries.at(offset)).body);
    from.long();
    return from.long();
  }

  get #readAhead(): ReadAhead {
    return this.#own ?? this.#source.replays.get(this) ?? this.#beginReplay();
  }

  #beginReplay(): ReadAhead {
    const source = this.#source;
    const readAhead = { entries: new EntryCursor(source, this.#pacer), runs: new RunCursor(source, this.#selection!) };
    source.replays.set(this, readAhead);
    return readAhead;
  }
}
