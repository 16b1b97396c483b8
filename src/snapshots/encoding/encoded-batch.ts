import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import type { AnyBatch } from '../../log/batch.js';
import type { BatchSelection } from '../../log/history/batch-selection.js';

/** A batch as another log has stored it. Each access decodes it again. */
export class EncodedBatch {
  readonly offset: number;
  readonly body: Uint8Array;
  /** The fingerprint of the schema that it was written with. */
  readonly fingerprint: string;
  readonly #decode: (body: Uint8Array, offset: number, selection?: BatchSelection) => AnyBatch;

  constructor(
    offset: number,
    body: Uint8Array,
    fingerprint: string,
    decode: (body: Uint8Array, offset: number, selection?: BatchSelection) => AnyBatch,
  ) {
    this.offset = offset;
    this.body = body;
    this.fingerprint = fingerprint;
    this.#decode = decode;
  }

  /** The time of the batch, which is encoded right after its offset. */
  get at(): number {
    const from = new ByteReader(this.body);
    from.long();
    return from.long();
  }

  decode(selection?: BatchSelection): AnyBatch {
    return this.#decode(this.body, this.offset, selection);
  }
}
