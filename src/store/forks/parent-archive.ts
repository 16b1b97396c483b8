import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { Key } from '../../codecs/keys/key.js';
import {
  followedBy,
  type Archive,
  type ArchivedStream,
  type BatchReader,
  type BatchToUndo,
  type Discontinuity,
  type FoundBatches,
  type OffsetRange,
  type ScannedStream,
  type SearchRange,
  type StoredForm,
} from '../../log/history/archive.js';
import type { AnyBatch } from '../../log/batch.js';
import type { LogEntry } from '../../log/byte-log.js';
import type { HistoryStamp } from '../../log/history/history-stamp.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { TimeSlice } from '../../platform/scheduling/time-slices.js';
import { platform } from '../../platform/platform.js';
import { runSteps, type Steps } from '../../platform/async/steps.js';
import type { CheckTable } from '../../projections/past/refusals.js';
import { EntryDecoders } from '../archive/entry-decoders.js';
import { readUpTo, storedSource, type StoredBatches, type StoredCursor } from '../archive/stored-reader.js';
import type { StoredSource } from '../../log/streams/cursor.js';
import type { FullParts } from '../full-parts.js';
import { parentStream } from './parent-stream.js';
import { batchToUndo } from './past-metadata.js';
import type { BatchSequence } from '../../log/history/batch-sequence.js';
import type { BatchSelection } from '../../log/history/batch-selection.js';

/** The history of a fork up to its origin, read from its parent. It pins none of the parent's batches. */
export class ParentArchive implements Archive, StoredBatches {
  readonly sizes = {};
  readonly forStreams: StoredSource;
  readonly #parent: FullParts;
  readonly #parts: FullParts;
  readonly #origin: number;
  readonly #start: HistoryStamp;
  /** Undefined if the fork has the definitions of its parent. */
  readonly #decoders: EntryDecoders | undefined;
  /** Caches the last conversion, since the events of a stream are read one by one, often from the same batch. */
  #last: { readonly original: AnyBatch; readonly converted: AnyBatch } | undefined;

  /** Makes a new fork read older batches from its parent. */
  constructor(parent: FullParts, parts: FullParts, isConverted: boolean) {
    const { log, feed, retained, projectionPast } = parts;
    this.#parent = parent;
    this.#parts = parts;
    this.#origin = log.head;
    this.#start = log.stamp();
    this.#decoders = isConverted ? new EntryDecoders(parts) : undefined;
    retained.archive = this;
    this.forStreams = storedSource({ log, feed, stored: this });
    projectionPast.restrict((check) => this.#withParentCheck(check));
  }

  /** True if the state of the fork was replaced. */
  get isReplaced(): boolean {
    return this.#start.wasRestored;
  }

  /** The oldest readable batch. Once the fork drops a batch of its own, the parent's are excluded, to avoid a gap. */
  get floor(): number {
    const { log, retention } = this.#parts;
    if (this.isReplaced || log.floor > this.#origin + 1) return log.floor;
    return Math.min(log.floor, Math.max(this.#parent.retained.retainedFrom, retention.compactedBefore));
  }

  get isSync(): boolean {
    return this.#parent.retained.floor <= this.floor || this.floor > this.#origin;
  }

  get version(): number {
    return this.#parent.retained.version;
  }

  get windowFloor(): number {
    return this.#parent.retained.windowFloor;
  }

  retainsAll(): boolean {
    const { retained, settings } = this.#parent;
    return this.#parts.settings.keep === 'all' && (retained.archive?.retainsAll() ?? settings.keep === 'all');
  }

  async findFloor(): Promise<void> {
    await this.#parent.retained.archive?.findFloor();
  }

  async whenStable(): Promise<void> {
    await this.#parent.logKind.stored?.().whenStable();
  }

  /** The reader also reads the parent's batches after the origin. */
  reader(pacer: Pacer, selection?: BatchSelection): BatchReader {
    // A fork with its own definitions may have other names than its parent.
    const batches = this.#parent.retained.reader(
      pacer,
      undefined,
      this.#decoders === undefined ? selection : undefined,
    );
    const { convert } = this;
    return {
      *at(offset) {
        return convert(yield* batches.at(offset));
      },
    };
  }

  cursor(selection?: BatchSelection): StoredCursor {
    const batches = this.reader(new TimeSlice(platform), selection);
    // Read batches after the origin from the fork's own log, since the parent's have diverged.
    const find = (offset: number) => (offset > this.#origin ? this.#parts.log.find(offset) : undefined);
    return { find, load: async (offset) => find(offset) ?? runSteps(batches.at(offset)) };
  }

  /** The batches from the first one to `last`; undefined if not all are retained. */
  readOlder(last: number): BatchSequence | undefined {
    return this.floor > 1 ? undefined : readUpTo(this, last);
  }

  *offsetAt(time: number, pacer: Pacer): Steps<number> {
    const { log } = this.#parts;
    if (this.floor === log.floor || time >= log.timeOf(this.#origin)) return log.offsetAt(time);
    return yield* this.#parent.retained.offsetAt(time, pacer);
  }

  *batchToUndo(offset: number, pacer: Pacer): Steps<BatchToUndo> {
    const read = yield* batchToUndo(this.#parent, offset, pacer);
    if (this.#decoders === undefined) {
      this.#parts.settings.unknownFields.addAll(this.#parent.settings.unknownFields);
      return read;
    }
    const { batch, isPartial } = this.#decoders.undoDecoder()(this.#entryOf(read.batch));
    return { batch, isPartial: isPartial || read.isPartial };
  }

  batchesOfRow(table: string, key: Key, range: SearchRange, pacer: Pacer): Steps<FoundBatches | undefined> {
    return this.#find(range, (archive, inherited) => archive.batchesOfRow(table, key, inherited, pacer));
  }

  batchesOfTables(tables: readonly string[], range: OffsetRange, pacer: Pacer): Steps<FoundBatches | undefined> {
    return this.#find(range, (archive, inherited) => archive.batchesOfTables(tables, inherited, pacer));
  }

  *#find(
    range: SearchRange,
    search: (archive: Archive, inherited: SearchRange) => Steps<FoundBatches | undefined>,
  ): Steps<FoundBatches | undefined> {
    const { archive } = this.#parent.retained;
    // A converted fork cannot use the parent's index, which has the parent's table names and keys.
    if (archive === undefined || this.#decoders !== undefined || range.from > this.#origin) return undefined;
    const found = yield* search(archive, { ...range, to: Math.min(range.to, this.#origin) });
    return found && followedBy(found, { ...range, from: this.#origin + 1 });
  }

  stream(name: string): ArchivedStream {
    const { memory, archive } = this.#parent.retained;
    return parentStream({ name, origin: this.#origin, memory, older: archive?.stream(name), convert: this.convert });
  }

  *scanStream(name: string, pacer: Pacer, onGrowth?: (bytes: number) => void): Steps<ScannedStream> {
    const { memory, archive } = this.#parent.retained;
    const stamp = this.#parts.retained.stamp();
    const older = yield* archive!.scanStream(name, pacer, onGrowth);
    const stream = parentStream({ name, origin: this.#origin, memory, older, convert: this.convert });
    return { ...stream, to: this.#origin, stamp, bytes: older.bytes };
  }

  *snapshots(pacer: Pacer): Steps<readonly number[]> {
    const { archive } = this.#parent.retained;
    if (archive === undefined) return [];
    return (yield* archive.snapshots(pacer)).filter((offset) => offset <= this.#origin);
  }

  snapshot(offset: number, pacer: Pacer): Steps<Uint8Array> {
    return this.#parent.retained.archive!.snapshot(offset, pacer);
  }

  *inspectState(offset: number, pacer: Pacer): Steps<void> {
    const { archive } = this.#parent.retained;
    if (archive !== undefined && offset <= this.#origin) yield* archive.inspectState(offset, pacer);
  }

  *discontinuities(
    { from, to }: OffsetRange,
    pacer: Pacer,
    tables?: readonly string[],
  ): Steps<readonly Discontinuity[]> {
    if (from > this.#origin || this.isReplaced) return [];
    // A backward replay meets all discontinuities.
    return yield* this.#parent.projectionPast.replays.obstacles([Math.min(to, this.#origin), from - 1], pacer, tables);
  }

  *schemaAt(offset: number, pacer: Pacer): Steps<SchemaMapping | undefined> {
    if (offset > this.#origin || this.isReplaced || this.#decoders !== undefined) return undefined;
    return yield* this.#parent.projectionPast.replays.schemaAt(offset, pacer);
  }

  *storedForm(table: string, offset: number, pacer: Pacer): Steps<StoredForm | undefined> {
    if (offset > this.#origin) return 'current';
    const archive = this.#decoders === undefined ? this.#parent.retained.archive : undefined;
    return archive && (yield* archive.storedForm(table, offset, pacer));
  }

  forget(): void {
    this.#last = undefined;
  }

  /** Before the origin, a projection is also out of date wherever it is in the parent. */
  #withParentCheck(own: CheckTable): CheckTable {
    if (this.isReplaced) return own;
    const inherited = this.#parent.projectionPast.tableCheck();
    return (table, offset) => {
      own(table, offset);
      if (offset < this.#origin) inherited(table, offset);
    };
  }

  /** A batch of the parent under the definitions of the fork. */
  readonly convert = (original: AnyBatch): AnyBatch => {
    if (this.#decoders === undefined) return original;
    if (this.#last?.original !== original)
      this.#last = { original, converted: this.#decoders.decode(this.#entryOf(original)) };
    return this.#last.converted;
  };

  #entryOf(batch: AnyBatch): LogEntry {
    const { encoder, schema } = this.#parent.written(batch);
    return { offset: batch.offset, body: encoder.encode(batch), schema };
  }
}
