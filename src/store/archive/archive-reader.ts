import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import type { AnyBatch } from '../../log/batch.js';
import type { LogEntry } from '../../log/byte-log.js';
import type { BatchReader } from '../../log/history/archive.js';
import type { Steps } from '../../platform/async/steps.js';
import type { EntryCursor } from './entry-cursor.js';

interface Decoder {
  decode(entry: LogEntry): AnyBatch;
}

/** Reads the batches of a stored log by their offsets. */
export class ArchiveReader implements BatchReader {
  readonly #decoder: Decoder;
  readonly #cursor: EntryCursor;

  constructor(decoder: Decoder, cursor: EntryCursor) {
    this.#decoder = decoder;
    this.#cursor = cursor;
  }

  *at(offset: number): Steps<AnyBatch> {
    const entry = this.#cursor.find(offset) ?? (yield* this.#cursor.at(offset));
    return this.#decoder.decode(entry);
  }

  /** Reads a batch's time from its header, which is the same in every schema, so the batch need not be convertible. */
  *timeOf(offset: number): Steps<number> {
    const from = new ByteReader((yield* this.#cursor.at(offset)).body);
    from.long();
    return from.long();
  }
}
