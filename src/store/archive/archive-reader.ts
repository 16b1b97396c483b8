import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import type { AnyBatch } from '../../log/batch.js';
import type { LogEntry } from '../../log/byte-log.js';
import type { BatchReader } from '../../log/history/archive.js';
import type { BatchSelection } from '../../log/history/batch-selection.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { EntryCursor, type EntrySource } from './entry-cursor.js';

interface BatchSource extends EntrySource {
  /** The cursors of readers with a selection. The source owns them, so that an erasure drops those of idle readers. */
  readonly replays: WeakMap<ArchiveReader, EntryCursor>;
  decode(entry: LogEntry, selection?: BatchSelection): AnyBatch;
}

/** Reads the batches of a stored log by their offsets: whole, or their selected parts. */
export class ArchiveReader implements BatchReader {
  readonly #source: BatchSource;
  readonly #pacer: Pacer;
  readonly #selection: BatchSelection | undefined;
  readonly #ownCursor: EntryCursor | undefined;

  constructor(source: BatchSource, pacer: Pacer, selection?: BatchSelection) {
    this.#source = source;
    this.#pacer = pacer;
    this.#selection = selection;
    this.#ownCursor = selection === undefined ? new EntryCursor(source, pacer) : undefined;
  }

  find(offset: number): AnyBatch | undefined {
    const entry = this.#cursor.find(offset);
    return entry && this.#source.decode(entry, this.#selection);
  }

  *at(offset: number): Steps<AnyBatch> {
    return this.find(offset) ?? this.#source.decode(yield* this.#cursor.at(offset), this.#selection);
  }

  /** Reads a batch's time from its header, which is the same in every schema, so the batch need not be convertible. */
  *timeOf(offset: number): Steps<number> {
    const from = new ByteReader((yield* this.#cursor.at(offset)).body);
    from.long();
    return from.long();
  }

  get #cursor(): EntryCursor {
    return this.#ownCursor ?? this.#source.replays.get(this) ?? this.#beginReplay();
  }

  #beginReplay(): EntryCursor {
    const cursor = new EntryCursor(this.#source, this.#pacer, { readsRuns: true });
    this.#source.replays.set(this, cursor);
    return cursor;
  }
}
