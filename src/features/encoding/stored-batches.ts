import { isWritten } from '../../codecs/bytes/avro-container.js';
import { toMemoirError } from '../../codecs/bytes/value-error.js';
import { freezePlain, sizeOf } from '../../codecs/values/plain-data.js';
import { json } from '../../codecs/json/json-codec.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { migratingReaders } from '../../codecs/evolution/schema-readers.js';
import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { readSchema, schemaText, type StoreSchema } from '../../codecs/schema/store-schema.js';
import { MemoirError } from '../../platform/errors.js';
import type { AnyBatch } from '../../log/batch.js';
import { BatchDecoder, type UnknownDataSink } from '../../log/format/batch-coder.js';
import type { ByteLog, Entry, ReadableLog, WrittenSchema } from '../../log/byte-log.js';
import { EncodedBatch } from './encoded-batch.js';
import type { Engine } from '../../projections/tables/engine.js';
import { LoadedState } from '../snapshots/snapshot-loader.js';
import type { Scheduler } from '../../platform/time-slices.js';

/** Length of a time slice of recovery, in ms. */
const SLICE_MS = 8;

export interface LogReadOptions {
  readonly durableLog: ReadableLog;
  readonly codec: ByteCodec;
  readonly today: CurrentSchema;
  readonly development: boolean;
  readonly stateHash: boolean;
  readonly onError: (error: unknown) => void;
  readonly scheduler: Scheduler;
  readonly unknown: UnknownDataSink;
  /** Called for each entry before it is decoded. */
  readonly onEntry?: (entry: Entry) => void;
  /** Called for the schema of a snapshot, with offset 0, and whenever that of the batches changes. */
  readonly onSchema?: (written: StoreSchema, from: number) => void;
}

/**
 * Deletes snapshots of batches that the log has lost. New batches get the same offsets, and the snapshots would not
 * match them.
 */
export async function dropSnapshotsAfterHead({ shelf, head }: ByteLog): Promise<void> {
  if ((await shelf.list()).some((offset) => offset > head)) await shelf.dropAfter(head);
}

/**
 * Loads the newest intact snapshot of a log. Damaged ones are reported and skipped. If an intact one is found, or the
 * log still has its first batch, the damaged ones are set aside (if the log is open for writing), so that they do not
 * count as fallbacks.
 *
 * @param createEngine returns an empty engine to load into
 * @returns undefined if there is none and the log has all batches
 * @throws `Damaged` if there is none and the log lacks its first batches
 */
export async function loadNewestSnapshot(
  parts: LogReadOptions,
  createEngine: () => Engine,
): Promise<LoadedState | undefined> {
  const { durableLog, codec, onError } = parts;
  const damaged: number[] = [];
  let last: MemoirError | undefined;
  for (const offset of await durableLog.shelf.list()) {
    // Skips a snapshot if batches between it and the start of the log are missing.
    if (offset > durableLog.head || offset < durableLog.floor - 1) continue;
    let bytes: Uint8Array | undefined;
    try {
      bytes = await durableLog.shelf.open(offset);
      const plan = { ...parts, sliceMs: SLICE_MS, isOwn: true };
      const { image, loaded } = await LoadedState.verified(bytes, { codec, sliceMs: SLICE_MS }, createEngine(), plan);
      await setDamagedAside(durableLog, damaged);
      parts.onSchema?.(image.schema, 0);
      loaded.snapshotBytes = bytes.length;
      return loaded;
    } catch (error) {
      last = snapshotError(error, offset, durableLog.shelf, bytes);
      onError(last);
      if (last.code === 'Damaged') damaged.push(offset);
    }
  }
  if (durableLog.floor === 1) {
    await setDamagedAside(durableLog, damaged);
    return undefined;
  }
  throw new MemoirError(
    'Damaged',
    `the log starts at offset ${durableLog.floor}, and no intact snapshot has the state before it: ` +
      'restore one from a backup',
    { floor: durableLog.floor, head: durableLog.head, ...(last !== undefined && { cause: last }) },
  );
}

/**
 * The error for a snapshot that cannot be loaded, with its path. A file with an intact header is not damaged: a newer
 * version of memoir or another codec wrote it. @throws the given error if it is not about the snapshot
 */
function snapshotError(
  error: unknown,
  offset: number,
  { pathOf }: ReadableLog['shelf'],
  bytes: Uint8Array | undefined,
): MemoirError {
  if (!(error instanceof MemoirError) || (error.code !== 'Damaged' && error.code !== 'FormatUnknown')) throw error;
  const isDamaged = error.code === 'Damaged' || bytes === undefined || !isWritten(bytes);
  const file = error.file ?? pathOf?.(offset);
  const name = file ?? `the snapshot at offset ${offset}`;
  return new MemoirError(isDamaged ? 'Damaged' : 'FormatUnknown', `${name} cannot be loaded: ${error.message}`, {
    ...(file !== undefined && { file }),
    ...(isDamaged && { byte: error.byte ?? 0 }),
    offset,
    cause: error,
  });
}

async function setDamagedAside({ shelf }: ReadableLog, damaged: readonly number[]): Promise<void> {
  for (const offset of damaged) await shelf.setAside?.(offset);
}

/**
 * Reads the batches of a log from an offset on, converted to the current schema.
 *
 * @throws `SchemaIncompatible` with every reason, `FormatUnknown`, `Damaged`
 */
export async function* readBatches(parts: LogReadOptions, from: number): AsyncGenerator<AnyBatch, void, undefined> {
  if (from <= parts.durableLog.head) yield* decodeBatches(parts, parts.durableLog.read(from));
}

/** Decodes log entries into batches of the current schema. @throws as `readBatches` */
export async function* decodeBatches(
  parts: EntryDecoderParts,
  entries: AsyncIterable<Entry>,
): AsyncGenerator<AnyBatch, void, undefined> {
  const decode = entryDecoder(parts);
  for await (const entry of entries) yield decode(entry);
}

type EntryDecoderParts = Omit<LogReadOptions, 'durableLog'>;

/** Returns a function that decodes log entries, in their order, into batches of the current schema. */
export function entryDecoder(parts: EntryDecoderParts): (entry: Entry) => AnyBatch {
  const read = entryReader(parts);
  return (entry) => read(entry).decode();
}

/** A batch of a log. It can stay encoded if the log was written with the present schema, which has no events. */
export class StoredBatch extends EncodedBatch {
  readonly #reader: BatchReader;

  constructor({ offset, body, schema }: Entry, reader: BatchReader) {
    super(offset, body, schema.fingerprint, reader.decode);
    this.#reader = reader;
  }

  get canStayEncoded(): boolean {
    return this.#reader.isCurrent && this.#reader.written.events === undefined;
  }
}

/**
 * Reads the entries from an offset up to the newest snapshot, newest first. Call it before the snapshot is loaded, if
 * they will stay in memory: V8 marks all objects again after every 64 MiB of new buffers.
 */
export async function readBeforeSnapshot(log: ReadableLog, from: number): Promise<Entry[]> {
  const newest = (await log.shelf.list()).find((offset) => offset <= log.head) ?? 0;
  const entries: Entry[] = [];
  if (from <= newest) for await (const entry of log.read(from, newest)) entries.push(entry);
  return entries.reverse();
}

/**
 * As `readBatches`, but leaves it to the caller to decode them, in the order of the log.
 *
 * @param known entries that were read before, newest first; they are removed one by one
 */
export async function* readStoredBatches(
  parts: LogReadOptions,
  from: number,
  known: Entry[] = [],
): AsyncGenerator<StoredBatch, void, undefined> {
  const { durableLog } = parts;
  const read = entryReader(parts);
  let next = from;
  // A snapshot that is older than expected can need earlier entries.
  while (known.at(-1)?.offset === next) {
    yield read(known.pop()!);
    next++;
  }
  if (next <= durableLog.head) for await (const entry of durableLog.read(next)) yield read(entry);
}

function entryReader(parts: EntryDecoderParts): (entry: Entry) => StoredBatch {
  const readers = new Map<string, BatchReader>();
  let last: BatchReader | undefined;
  return (entry) => {
    const { offset, schema } = entry;
    parts.onEntry?.(entry);
    let reader = readers.get(schema.fingerprint);
    if (reader === undefined) readers.set(schema.fingerprint, (reader = createBatchReader(schema, parts)));
    if (reader !== last) parts.onSchema?.(reader.written, offset);
    last = reader;
    return new StoredBatch(entry, reader);
  };
}

/** The approximate size of a batch's rows and events, as counted by the transaction that wrote it. */
export function approximateBytes({ changes, events }: AnyBatch): number {
  const rows = changes.reduce((sum, { before, after }) => sum + sizeOf(after ?? before), 0);
  return events.reduce((sum, { data }) => sum + sizeOf(data), rows);
}

function decodeBatch(reader: BatchDecoder, body: Uint8Array, offset: number): AnyBatch {
  try {
    return reader.decode(body);
  } catch (error) {
    throw toMemoirError(error, `batch ${offset}`);
  }
}

interface BatchReader {
  readonly decode: (body: Uint8Array, offset: number) => AnyBatch;
  readonly written: StoreSchema;
  /** True if the batches were written with the current codec and schema. */
  readonly isCurrent: boolean;
}

function createBatchReader(
  { notes }: WrittenSchema,
  { codec, today, unknown, development }: Pick<LogReadOptions, 'codec' | 'today' | 'unknown' | 'development'>,
): BatchReader {
  const name = notes['memoir.codec'];
  const found = [codec, json].find((one) => one.name === name);
  if (found === undefined)
    throw new MemoirError('FormatUnknown', `batches were written with the codec ${name}: pass it as { codec }`);
  try {
    const written = readSchema(notes['memoir.schema'] ?? '');
    const decoder = new BatchDecoder(migratingReaders(found, written, today, 'the log'), unknown);
    const decode = (body: Uint8Array, offset: number): AnyBatch => {
      const batch = decodeBatch(decoder, body, offset);
      if (development) for (const part of [...batch.changes, ...batch.events]) freezePlain(part);
      return batch;
    };
    return { decode, written, isCurrent: found === codec && schemaText(written) === schemaText(today) };
  } catch (error) {
    throw toMemoirError(error, 'the header of a log file');
  }
}
