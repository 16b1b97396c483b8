import { equalBytes } from '../../codecs/bytes/byte-arrays.js';
import { ValueError } from '../../codecs/bytes/value-error.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { unconvertedReaders, type TableReader } from '../../codecs/evolution/schema-readers.js';
import { tableLabel, StateHash } from '../../codecs/values/state-hash.js';
import type { AnyBatch, RememberedId } from '../batch.js';
import {
  verifyChecksum,
  decodeSnapshot,
  type SnapshotFooter,
  type SnapshotFile,
  type SnapshotSink,
  type SnapshotMetadata,
} from './snapshot-decoder.js';

/** Receives the content of a snapshot while it is verified, and the hash of its rows afterwards. */
export interface VerifyingSink extends SnapshotSink {
  verified(rows: StateHash): void;
}

/**
 * Verifies the checksum and the state hash of a snapshot, step by step; returns its footer. Passes the content to
 * `also`, before it is fully verified. @throws a `ValueError` `Damaged`
 *
 * @param trustsChecksum true to skip the state hash if `also` is given. Hashing takes a fifth of the load time
 */
export function* verifySnapshotBytes(
  file: SnapshotFile,
  also?: VerifyingSink,
  trustsChecksum = false,
): Generator<undefined, SnapshotFooter> {
  const footer = yield* verifyChecksum(file);
  if (also !== undefined && trustsChecksum)
    yield* decodeSnapshot(file, unconvertedReaders(file.codec, file.schema), also);
  else yield* verifySnapshotState(file, footer, also);
  return footer;
}

/**
 * Verifies only the state hash, once the checksum has been verified.
 *
 * A snapshot is verified by decoding it, because a checksum would not reveal a bug in the encoder.
 *
 * @throws a `ValueError` `Damaged`
 */
export function* verifySnapshotState(
  file: SnapshotFile,
  footer: SnapshotFooter,
  also?: VerifyingSink,
): Generator<undefined> {
  const hashing = new HashingSink(file, also);
  yield* decodeSnapshot(file, unconvertedReaders(file.codec, file.schema), hashing);
  if (hashing.count !== footer.rows || !equalBytes(hashing.digest(), footer.stateHash))
    throw new ValueError('Damaged', 'is damaged: its state hash does not match');
  also?.verified(hashing.rows);
}

/**
 * Passes on everything but the rows of a snapshot whose checksum is verified.
 *
 * @param stateHash that of the footer, if the sink needs the hash of the rows, which is derived from it
 */
export function* decodeWithoutRows(
  file: SnapshotFile,
  sink: VerifyingSink,
  stateHash: Uint8Array | undefined,
): Generator<undefined> {
  const hashing = stateHash && new HashingSink(file, sink);
  const next = hashing ?? sink;
  yield* decodeSnapshot(file, unconvertedReaders(file.codec, file.schema), {
    wants: () => false,
    state: (state) => next.state(state),
    row: () => undefined,
    newestBatch: (batch) => next.newestBatch?.(batch),
    currentRow: sink.currentRow,
    rememberedId: (id) => next.rememberedId(id),
  });
  if (hashing !== undefined) sink.verified(hashing.rest.complementIn(stateHash!));
}

/** Hashes the content, and passes it on. */
class HashingSink implements SnapshotSink {
  /** The hashes of the rows and of everything else. */
  readonly rows = new StateHash();
  readonly rest = new StateHash();
  /** The number of rows. */
  count = 0;
  readonly #file: SnapshotFile;
  readonly #next: SnapshotSink | undefined;

  constructor(file: SnapshotFile, next: SnapshotSink | undefined) {
    this.#file = file;
    this.#next = next;
  }

  get currentRow(): SnapshotSink['currentRow'] {
    return this.#next?.currentRow;
  }

  digest(): Uint8Array {
    const all = new StateHash();
    all.addAll(this.rows);
    all.addAll(this.rest);
    return all.digest();
  }

  state(state: SnapshotMetadata): void {
    for (const sequence of state.sequences)
      if (!this.#file.dependencies.has(sequence[0])) this.rest.add('sequence', sequence);
    for (const stream of state.streams) this.rest.add('stream', stream);
    this.#next?.state(state);
  }

  row(row: Row, reading: TableReader): void {
    this.rows.add(tableLabel(reading.table!), row);
    this.count++;
    this.#next?.row(row, reading);
  }

  endRows(): Iterable<undefined> {
    return this.#next?.endRows?.() ?? [];
  }

  newestBatch(batch: AnyBatch): void {
    this.#next?.newestBatch?.(batch);
  }

  rememberedId(id: RememberedId): void {
    this.rest.add('id', [id.id, id.offset]);
    this.#next?.rememberedId(id);
  }
}
