import type { ByteCodec } from '../codecs/schema/byte-codec.js';
import type { CurrentSchema } from '../codecs/evolution/current-schema.js';
import { toMemoirError } from '../codecs/bytes/value-error.js';
import { json } from '../codecs/json/json-codec.js';
import { migratingReaders } from '../codecs/evolution/schema-readers.js';
import type { StoreSchema } from '../codecs/schema/store-schema.js';
import { checkOptions, MemoirError, show } from '../platform/errors.js';
import { decodeSnapshot, readSnapshotHeader } from '../log/format/snapshot-decoder.js';
import type { SnapshotFile, SnapshotSink } from '../log/format/snapshot-decoder.js';
import { decodeWithoutRows, verifySnapshotBytes, type VerifyingSink } from '../log/format/snapshot-verifier.js';
import { inSlices, type Scheduler } from '../platform/scheduling/time-slices.js';
import { sliceMsOf, type SnapshotOptions } from './snapshot.js';

/** Options of `readSnapshot`. */
export interface ReadSnapshotOptions extends SnapshotOptions {
  /** The codec that the snapshot was written with, if not JSON: `avro` from `memoir/avro`. */
  readonly codec?: ByteCodec;
}

export interface VerifyOptions {
  /** True if no one else can change the bytes. Otherwise they are copied first. */
  readonly ownsBytes?: boolean;
  /** True to leave out the state hash if a sink receives the content. */
  readonly trustsChecksum?: boolean;
  /** Returns a sink that receives the content as written, while it is verified. */
  readonly sinkFor?: (schema: StoreSchema) => VerifyingSink | undefined;
}

/** A snapshot that `readSnapshot` has checked. Pass it to `createStore`, `openStore` or `restore`. */
export interface VerifiedSnapshot {
  /** The offset of the last batch in this state. */
  readonly offset: number;
  /** The id of the log that the snapshot was made from. */
  readonly lineage: string;
  /** The number of rows in all tables. */
  readonly rows: number;
  /** A hash of the state, in hexadecimal. Stores with the same state have the same hash. */
  readonly stateHash: string;
}

/** A verified snapshot, with the bytes that it is decoded from. */
export class VerifiedSnapshotFile implements VerifiedSnapshot {
  readonly #file: SnapshotFile;
  readonly #stateHash: Uint8Array;
  readonly offset: number;
  readonly lineage: string;
  readonly rows: number;
  readonly stateHash: string;

  /** @param file must have been verified */
  constructor(file: SnapshotFile, rows: number, stateHash: Uint8Array) {
    this.#file = file;
    ({ offset: this.offset, lineage: this.lineage } = file);
    this.rows = rows;
    this.#stateHash = stateHash;
    this.stateHash = stateHash.toHex();
  }

  /** The schema that the snapshot was written with. */
  get schema(): StoreSchema {
    return this.#file.schema;
  }

  /** The sequences in the header. */
  get dependencies(): ReadonlyMap<string, number> {
    return this.#file.dependencies;
  }

  /** Runs steps that read the file as it was written. */
  readWith(read: (file: SnapshotFile) => Generator<undefined>): Generator<undefined> {
    return read(this.#file);
  }

  /** See `EncodedState`. @throws `SchemaIncompatible` with all reasons, before `sink` receives anything */
  decode(current: CurrentSchema, sink: SnapshotSink): Generator<undefined> {
    const { codec, schema } = this.#file;
    return decodeSnapshot(this.#file, migratingReaders(codec, schema, current, 'the snapshot'), sink);
  }

  /** Passes everything but the rows to a sink, unconverted. @param wantsHash true to pass the hash of the rows, too */
  decodeWithoutRows(sink: VerifyingSink, wantsHash: boolean): Generator<undefined> {
    return decodeWithoutRows(this.#file, sink, wantsHash ? this.#stateHash : undefined);
  }
}

export const BYTES_ADVICE = '`await snapshot.toBytes()` returns the bytes of a snapshot';

/** Bytes copied per step. */
const COPY_BYTES = 1 << 18;

export async function verifySnapshot(
  bytes: Uint8Array,
  options: ReadSnapshotOptions,
  scheduler: Scheduler,
  { ownsBytes = false, trustsChecksum = false, sinkFor }: VerifyOptions = {},
): Promise<VerifiedSnapshotFile> {
  checkOptions('readSnapshot', options, ['codec', 'sliceMs']);
  const sliceMs = sliceMsOf(options);
  if (!(bytes instanceof Uint8Array))
    throw new MemoirError('OptionInvalid', `readSnapshot needs a Uint8Array, got ${show(bytes)}. ${BYTES_ADVICE}`);
  try {
    const own = ownsBytes ? bytes : new Uint8Array(bytes.length);
    if (!ownsBytes) for await (const _ of inSlices(copy(bytes, own), sliceMs, scheduler));
    const file = readSnapshotHeader(own, options.codec === undefined ? [json] : [json, options.codec]);
    let verified: VerifiedSnapshotFile | undefined;
    for await (const result of inSlices(verify(file, sinkFor?.(file.schema), trustsChecksum), sliceMs, scheduler))
      verified = result;
    return verified!;
  } catch (error) {
    throw toMemoirError(error, 'the snapshot');
  }
}

function* copy(bytes: Uint8Array, to: Uint8Array): Generator<undefined> {
  for (let at = 0; at < bytes.length; at += COPY_BYTES) {
    to.set(bytes.subarray(at, at + COPY_BYTES), at);
    yield;
  }
}

/** Yields the result in the last step. */
function* verify(
  file: SnapshotFile,
  sink: VerifyingSink | undefined,
  trustsChecksum: boolean,
): Generator<VerifiedSnapshotFile | undefined> {
  const { rows, stateHash } = yield* verifySnapshotBytes(file, sink, trustsChecksum);
  yield new VerifiedSnapshotFile(file, rows, stateHash);
}
