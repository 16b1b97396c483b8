import { toMemoirError } from '../../codecs/bytes/value-error.js';
import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { isCurrentSchema, migratingReaders, type SchemaReaders } from '../../codecs/evolution/schema-readers.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { isFlatRecord } from '../../codecs/shapes/shape.js';
import { sizeOf } from '../../codecs/values/plain-data.js';
import { lockDates } from '../../codecs/values/read-only-dates.js';
import type { RowGuards } from '../../codecs/values/row-guards.js';
import type { AnyBatch } from '../../log/batch.js';
import { recordBytes } from '../../log/batches/command-record.js';
import { guardChanges } from '../../log/batches/defensive-copies.js';
import type { LogEntry, ReadableLog, WrittenSchema } from '../../log/byte-log.js';
import { BatchDecoder, type CurrentRow, type UnknownDataSink } from '../../log/format/batch-coder.js';
import { codecOf, schemaInNotes } from '../../log/format/schema-notes.js';
import { SelectiveDecoder } from '../../log/format/selective-decoder.js';
import { isUnselected, type BatchSelection } from '../../log/history/batch-selection.js';
import { entryIn, needsNoRows, type EntryRun, type NeededRows } from '../../log/stored/entry-run.js';
import { platform } from '../../platform/platform.js';
import type { Scheduler } from '../../platform/scheduling/time-slices.js';
import { EncodedBatch } from './encoded-batch.js';
import type { EncodingParts } from './encoding-feature.js';
import { KeyDecoder, type ChangeSink } from './key-decoder.js';
import type { SkippedEvents } from './skipped-events.js';

export interface LogReadOptions {
  readonly rules: RowGuards;
  readonly durableLog: ReadableLog;
  readonly codec: ByteCodec;
  readonly current: CurrentSchema;
  readonly stateHash: boolean;
  readonly onError: (error: unknown) => void;
  readonly scheduler: Scheduler;
  /** Receives the rows of tables that are not defined. Default: they are ignored. */
  readonly unknown?: Pick<UnknownDataSink, 'changeUnknown'> | undefined;
  readonly currentRow?: CurrentRow;
  readonly skippedEvents?: SkippedEvents;
  readonly codecCheck?: EncodingParts['settings']['codecCheck'];
  /** Called for the schema of a snapshot, with offset 0, and whenever that of the batches changes. */
  readonly onSchema?: (written: StoreSchema, from: number) => void;
}

interface GuardSettings {
  readonly rules: RowGuards;
  readonly current: CurrentSchema;
}

export function logReadOptions(
  settings: EncodingParts['settings'],
  durableLog: ReadableLog,
  current: CurrentSchema,
  unknown?: LogReadOptions['unknown'],
): LogReadOptions {
  const { codec, rules, onError, stateHash, skippedEvents, codecCheck } = settings;
  const own = { codec, rules, stateHash, onError, skippedEvents, codecCheck };
  return { ...own, durableLog, current, scheduler: platform, unknown };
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
  entries: AsyncIterable<LogEntry>,
): AsyncGenerator<AnyBatch, void, undefined> {
  const decode = entryDecoder(parts);
  for await (const entry of entries) yield decode(entry);
}

type EntryDecoderParts = Omit<LogReadOptions, 'durableLog'>;

export interface EntryDecoder {
  (entry: LogEntry, selection?: BatchSelection): AnyBatch;
  /** Returns a function that decodes the entries of a run. It looks up their schema and the selection only once. */
  readonly forRun: (run: EntryRun, selection: BatchSelection) => RunDecoder;
  /** What a run must have to be decoded with a selection. */
  readonly neededRows: (schema: WrittenSchema, selection: BatchSelection) => NeededRows | undefined;
}

/** Returns the first batch from `offset` on that has selected parts, or else the one at `last`. */
export type RunDecoder = (offset: number, last: number) => AnyBatch;

/** Returns a function that decodes log entries, in their order, into batches of the current schema. */
export function entryDecoder(parts: EntryDecoderParts): EntryDecoder {
  const readerOf = batchReaders(parts);
  const decode = (entry: LogEntry, selection?: BatchSelection): AnyBatch =>
    readerOf(entry).decode(entry.body, entry.offset, selection);
  const forRun: EntryDecoder['forRun'] = (run, selection) => readerOf(entryIn(run, run.first)).forRun(run, selection);
  const neededRows: EntryDecoder['neededRows'] = (schema, selection) =>
    readerOf({ schema, offset: NaN }).selective.readerFor(selection)?.neededRows;
  return Object.assign(decode, { forRun, neededRows });
}

/** A batch read from a log. It can stay encoded if it has the current schema, and that schema has no event types. */
export class StoredBatch extends EncodedBatch {
  readonly #reader: BatchReader;

  constructor({ offset, body, schema }: LogEntry, reader: BatchReader) {
    super(offset, body, schema.fingerprint, reader.decode);
    this.#reader = reader;
  }

  /** True if it was written with the current codec and schema. */
  get isCurrent(): boolean {
    return this.#reader.isCurrent;
  }

  /** See `KeyDecoder`. Only for a batch that is current. */
  decodeKeys(sink: ChangeSink): AnyBatch | undefined {
    return this.#reader.keys().decode(this.body, sink);
  }

  get canStayEncoded(): boolean {
    return this.#reader.isCurrent && this.#reader.written.events === undefined;
  }
}

/**
 * Reads the entries from an offset up to the newest snapshot, newest first. If they will stay in memory, call this
 * before the snapshot fills the heap: V8's garbage collector marks all objects after every 64 MiB of new buffers.
 */
export async function readBeforeSnapshot(log: ReadableLog, from: number): Promise<LogEntry[]> {
  const newest = (await log.shelf.list()).find((offset) => offset <= log.head) ?? 0;
  const entries: LogEntry[] = [];
  if (from <= newest) for await (const entry of log.read(from, newest)) entries.push(entry);
  return entries.reverse();
}

/** As `entryDecoder`, but leaves it to the caller to decode the batches, in the order of the log. */
export function entryReader(parts: EntryDecoderParts): (entry: LogEntry) => StoredBatch {
  const readerOf = batchReaders(parts);
  return (entry) => new StoredBatch(entry, readerOf(entry));
}

/** Returns a function that finds the reader for the schema of an entry. */
function batchReaders(parts: EntryDecoderParts): (entry: Omit<LogEntry, 'body'>) => BatchReader {
  const readers = new Map<string, BatchReader>();
  let last: BatchReader | undefined;
  return ({ offset, schema }) => {
    let reader = readers.get(schema.fingerprint);
    if (reader === undefined || reader.historyVersion !== parts.current.releases?.version) {
      reader = createBatchReader(schema, parts);
      readers.set(schema.fingerprint, reader);
    }
    if (reader !== last) parts.onSchema?.(reader.written, offset);
    last = reader;
    return reader;
  };
}

/** The approximate size of a batch's rows, events and record, as counted by the transaction that wrote it. */
export function approximateBytes({ meta, changes, events }: AnyBatch): number {
  const rows = changes.reduce((sum, { before, after }) => sum + sizeOf(after ?? before), recordBytes(meta));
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
  readonly decode: (body: Uint8Array, offset: number, selection?: BatchSelection) => AnyBatch;
  readonly forRun: EntryDecoder['forRun'];
  readonly selective: SelectiveDecoder;
  readonly written: StoreSchema;
  readonly keys: () => KeyDecoder;
  /** True if the batches were written with the current codec and schema. */
  readonly isCurrent: boolean;
  /** The version of the schema history by which the batches are converted. */
  readonly historyVersion: number | undefined;
}

function createBatchReader(schema: WrittenSchema, parts: EntryDecoderParts): BatchReader {
  const { codec, current, unknown, skippedEvents, codecCheck, currentRow } = parts;
  const found = codecOf(schema.notes, codec);
  try {
    const written = schemaInNotes(schema.notes);
    const sink: UnknownDataSink = {
      changeUnknown: (...change) => unknown?.changeUnknown(...change),
      skipEvent: ({ stream, position, id }) => id !== undefined && skippedEvents?.add(stream, position, id),
    };
    const decoder = new BatchDecoder(migratingReaders(found, written, current, 'the log'), sink, currentRow);
    const selective = new SelectiveDecoder(decoder, schema);
    let keyDecoder: KeyDecoder | undefined;
    const keys = (): KeyDecoder => (keyDecoder ??= new KeyDecoder(decoder, schema, written));
    const isCurrent = found === codec && isCurrentSchema(written, current);
    const guard = decodedGuard(decoder.readers, parts);
    const guarded = (batch: AnyBatch): AnyBatch => {
      guard(batch);
      if (batch.changes.length + batch.events.length > 0) codecCheck?.checkBatch(batch);
      return batch;
    };
    const decode = (body: Uint8Array, offset: number, selection?: BatchSelection): AnyBatch =>
      guarded((selection && selective.decode(body, selection)) ?? decodeBatch(decoder, body, offset));
    const forRun: BatchReader['forRun'] = (run, selection) => {
      const { first, bytes, bounds } = run;
      const reader = selective.readerFor(selection);
      // The store may have defined a table since the run was read. Its packed entries are then read again, and whole.
      const skipPacked = needsNoRows(reader?.neededRows) ? run.skipPacked : undefined;
      return (from, last) => {
        for (let offset = from; ; offset++) {
          const pair = 2 * (offset - first);
          const selected = reader?.read(bytes, bounds[pair]!, bounds[pair + 1]!, skipPacked);
          if (offset < last && isUnselected(selected)) continue;
          return guarded(selected ?? decodeBatch(decoder, (run.whole?.(offset) ?? entryIn(run, offset)).body, offset));
        }
      };
    };
    return { decode, forRun, selective, written, keys, isCurrent, historyVersion: current.releases?.version };
  } catch (error) {
    throw toMemoirError(error, 'the header of a log file');
  }
}

/** Returns a function like `guardBatch`, for what these readers decode. It skips the events that can have no Date. */
function decodedGuard(readers: SchemaReaders, { rules, current }: GuardSettings): (batch: AnyBatch) => void {
  const flat = flatEventTypes(readers, current);
  return ({ meta, changes, events }) => {
    if (changes.length > 0) guardChanges(changes, rules);
    if (!rules.readOnlyDates) return;
    lockDates(meta);
    for (let i = 0; i < events.length; i++) if (!flat.has(events[i]!.type)) lockDates(events[i]!.data);
  };
}

/** The event types whose data have only primitive fields, and are returned as they were decoded. */
function flatEventTypes({ events: readings = [] }: SchemaReaders, { events = [] }: CurrentSchema): Set<string> {
  const types = new Set(events.filter(({ row }) => isFlatRecord(row)).map(({ name }) => name));
  for (const { type, isConverted } of readings) if (isConverted === true) types.delete(type!);
  return types;
}
