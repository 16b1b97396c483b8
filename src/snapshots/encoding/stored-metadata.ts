import type { Row } from '../../codecs/definitions/index-definition.js';
import type { UnknownTable } from '../../codecs/evolution/unknown-table.js';
import { forgottenStreams } from '../../log/events/forgotten-streams.js';
import { NO_EVENTS } from '../../log/format/batch-coder.js';
import { omittedFrom } from '../../log/format/event-coder.js';
import { StateHash, tableLabel } from '../../codecs/values/state-hash.js';
import type { AnyBatch, Meta, RememberedId } from '../../log/batch.js';
import { erasedId } from '../../log/erasure/erased-ids.js';
import { hashedSequences } from '../../log/format/dependency-sequences.js';
import { erasureOffset } from '../../log/system-catalog/erasures.js';
import { currentProjections } from '../../log/system-catalog/projection-versions.js';
import { isHashedSequence, isSetting } from '../../log/system-catalog/sequences.js';
import { streamPrefixesIn } from '../../log/system-catalog/streams.js';
import { inputDigestOf } from '../../txn/metadata/input-digest.js';
import { RecentTransactionIds } from '../../txn/metadata/recent-transaction-ids.js';
import { StoreMetadata } from '../../txn/metadata/store-metadata.js';
import { StateHashHistory } from '../state-hashes/state-hash-history.js';
import { UnknownTables } from '../../log/format/unknown-tables.js';
import { SequenceJumps } from './sequence-jumps.js';
import type { Log } from '../../log/log.js';
import { CommittedHeads, PendingHeads } from './stream-heads.js';

/** The memory that V8 needs for a sequence or an input digest, and for a number in a set, in bytes. */
const ENTRY_BYTES = 120;
const OFFSET_BYTES = 30;

/** `partial` is trimmed after this many batches. */
const TRIM_EVERY = 1024;

/** The metadata at one offset. */
export interface MetadataContent {
  /** The last value of each sequence. */
  readonly sequences: ReadonlyMap<string, number>;
  /** The last position of each event stream. */
  readonly streams: ReadonlyMap<string, number>;
  /** The caller-supplied transaction ids that are remembered for deduplication, oldest first. */
  readonly ids: Iterable<RememberedId>;
  /** The newest batch, if it is known. */
  readonly newest: AnyBatch | undefined;
  /** The rows of tables that the definitions lack. */
  readonly unknown: UnknownTables;
}

/** The metadata to begin with, for example that of a snapshot. */
export interface MetadataStart extends MetadataContent {
  readonly head: number;
  /** The time of the batch at `head`. Without it and `newest`, no id is forgotten for its age before the next batch. */
  readonly at?: number;
  /** The hash of the rows, if state hashes are kept. */
  readonly rows?: StateHash | undefined;
}

/**
 * The metadata of a store with snapshots and stored logs. It also has the last position of each event stream and the
 * rows of tables that the definitions lack, and can be captured, replaced and hashed.
 */
export class StoredMetadata extends StoreMetadata {
  /** Undefined if state hashes are not kept. */
  readonly hash: StateHashHistory | undefined;
  readonly jumps = new SequenceJumps();
  /** Generated ids of recovered and evicted batches: the caller that wrote them may not know the outcome. */
  #generated = new RecentTransactionIds();
  /** The input digests of evicted batches, by offset. */
  #digests = new Map<number, Meta>();
  readonly #forgotten: ((id: RememberedId) => void) | undefined;
  readonly #committedHeads: CommittedHeads;
  /** The last position of each event stream. */
  readonly heads: CommittedHeads | PendingHeads;
  #log: Pick<Log, 'floor'> | undefined;
  /** True if the map was given out by `capture`, and must be copied before it changes. */
  #sequencesCaptured = false;
  #unknown = new UnknownTables();
  #unknownCaptured = false;
  /** The offset of the most recently decoded batch that changed a table which this release does not define. */
  lastPartial = 0;
  /** The offsets of readable batches that changed undefined tables. Their `changes` are incomplete. */
  readonly partial = new Set<number>();
  /** The projections that were up to date in the state that `reset` loaded. */
  storedProjections: readonly string[] = [];
  /** The sequences that are settings. The map is replaced when one of them changes. */
  settings: ReadonlyMap<string, number> = new Map();
  /** The prefixes of the streams that are part of the state. */
  streamPrefixes: readonly string[] = [];
  readonly #durable: StoredMetadata | undefined;
  /** The features that have not started yet: see `whenStored`. */
  readonly #unused = new Set<{ readonly isOwn: (sequence: string) => boolean; readonly start: () => void }>();

  /** @param durable set if this instance includes pending batches: the durable metadata, which has the older ids */
  constructor(idWindow: number, hasHash = false, durable?: StoredMetadata) {
    super(idWindow);
    const hash = hasHash ? new StateHashHistory() : undefined;
    this.hash = hash;
    this.#durable = durable;
    const committed = durable === undefined ? new CommittedHeads() : durable.#committedHeads;
    this.#committedHeads = committed;
    this.heads = durable === undefined ? committed : new PendingHeads(committed, () => durable.head);
    if (hash !== undefined) this.#forgotten = (id) => hash.replace('id', hashedId(id), undefined);
  }

  /** Keeps the state hashes and sequence values of past offsets for as long as `log` retains their batches. */
  follow(log: Pick<Log, 'floor'>): void {
    this.#log = log;
    if (this.hash !== undefined) this.hash.log = log;
    this.jumps.startAfter(this.head, log);
  }

  /** Calls `start` once, as soon as a loaded state or a batch of any process has a sequence of the feature. */
  whenStored(isOwn: (sequence: string) => boolean, start: () => void): void {
    this.#unused.add({ isOwn, start });
    for (const name of this.lastValues.keys()) this.#startFeatures(name);
  }

  #startFeatures(sequence: string): void {
    for (const one of this.#unused) if (one.isOwn(sequence) && this.#unused.delete(one)) one.start();
  }

  /** Replaces all metadata. `ids` may have more transaction ids than the deduplication window keeps. */
  reset({ head, at = -Infinity, sequences, streams, ids, newest, rows, unknown }: MetadataStart): void {
    this.partial.clear();
    this.#digests.clear();
    this.jumps.startAfter(head);
    this.#unknown = unknown;
    this.#unknownCaptured = true;
    this.storedProjections = currentProjections(sequences);
    this.#useSettings([...sequences].filter(([name]) => isSetting(name)));
    this.ids = new RecentTransactionIds(this.#durable === undefined ? ids : []);
    this.ids.forgetOutside(this.idWindow, newest ?? { offset: head, at });
    this.#generated = new RecentTransactionIds();
    this.newest = newest;
    this.head = head;
    this.lastValues = new Map(sequences);
    for (const name of sequences.keys()) this.#startFeatures(name);
    this.#sequencesCaptured = false;
    this.heads.reset(streams);
    if (this.hash === undefined || rows === undefined) return;
    const whole = this.#hashWithoutRows();
    whole.addAll(rows);
    this.hash.reset(whole, head);
  }

  /** The part of the state hash that covers the rows; undefined if state hashes are not kept. */
  rowsHash(): StateHash | undefined {
    return this.hash && this.#hashWithoutRows().complementIn(this.hash.digest());
  }

  /** The state hash after further batches. It applies them to a copy, so it is linear in the streams and ids. */
  hashAfter(batches: readonly AnyBatch[]): string {
    const copy = new StoredMetadata(this.idWindow, true);
    copy.reset({ ...this.capture(), head: this.head });
    copy.hash!.reset(new StateHash().complementIn(this.hash!.digest()), this.head);
    for (const batch of batches) copy.apply(batch);
    return copy.hash!.at(copy.head)!;
  }

  #hashWithoutRows(): StateHash {
    const hash = new StateHash();
    for (const sequence of hashedSequences(this.lastValues)) hash.add('sequence', sequence);
    for (const stream of this.streams) hash.add('stream', stream);
    for (const id of this.ids.capture()) hash.add('id', hashedId(id));
    return hash;
  }

  /** Starts the metadata of pending batches. It avoids `capture`, after which the next event copies all heads. */
  resetToDurable(): void {
    const durable = this.#durable!;
    const { head, lastValues: sequences, streams, newest } = durable;
    durable.#unknownCaptured = true;
    this.reset({ head, sequences, streams, ids: [], newest, unknown: durable.#unknown });
  }

  /** The last position of each event stream, without pending batches. Transactions read `heads`. */
  get streams(): ReadonlyMap<string, number> {
    return this.#committedHeads.all;
  }

  get headBytes(): number {
    return this.#committedHeads.bytes;
  }

  /** The memory used to deduplicate transactions, in bytes. */
  get idBytes(): number {
    return this.ids.bytes + this.#generated.bytes + ENTRY_BYTES * this.#digests.size;
  }

  /** The memory used by the sequences and by the metadata of past offsets, in bytes. */
  get otherBytes(): number {
    const past = (this.hash?.bytes ?? 0) + this.jumps.bytes + OFFSET_BYTES * this.partial.size;
    return ENTRY_BYTES * this.lastValues.size + past;
  }

  override find(id: string): RememberedId | undefined {
    return this.ids.get(id) ?? this.#generated.get(id) ?? this.#durable?.find(id) ?? this.#findErased(id);
  }

  /** Only ids from before an erasure can be hashes, so hashing ends when those are forgotten. */
  #findErased(id: string): RememberedId | undefined {
    if (this.#durable !== undefined) return undefined;
    const offset = erasureOffset(this.lastValues);
    return offset !== undefined && offset >= this.ids.oldestOffset ? this.ids.get(erasedId(id)) : undefined;
  }

  /**
   * Applies the next batch of a log that is being recovered.
   *
   * @param head the newest batch of that log
   * @param hashed the batch for the state hash, with the rows that it replaces as they are in the state
   */
  recover(batch: AnyBatch, head: number, hashed?: AnyBatch): void {
    this.#rememberGeneratedId(batch, head);
    this.apply(batch, hashed);
  }

  /** Keeps the generated id and input digest of a batch that is evicted from memory, to recognize retries. */
  rememberEvicted(batch: AnyBatch): void {
    this.#rememberGeneratedId(batch, this.head);
    const digest = inputDigestOf(batch.meta);
    if (digest === undefined) return;
    this.#digests.set(batch.offset, digest);
    if (this.#digests.size <= 2 * (this.ids.size + this.#generated.size)) return;
    const ids = [...this.ids.capture(), ...this.#generated.capture()];
    const remembered = new Set(ids.map(({ offset }) => offset));
    this.#digests = new Map([...this.#digests].filter(([offset]) => remembered.has(offset)));
  }

  override metaOf(offset: number): Meta {
    return this.#durable?.metaOf(offset) ?? { ...this.#digests.get(offset) };
  }

  #rememberGeneratedId({ id, offset, at, hasGeneratedId }: AnyBatch, head: number): void {
    if (id !== undefined && hasGeneratedId === true && offset > head - this.idWindow)
      this.#generated.add({ id, offset, at });
  }

  /** Applies the next batch. @param hashed as in `recover` */
  override apply(batch: AnyBatch, hashed = batch): void {
    const { id, offset, at, hasGeneratedId, sequences, events } = batch;
    if (sequences !== undefined) this.#applySequences(sequences, offset);
    if (events !== NO_EVENTS) this.#applyEvents(events, offset);
    if (sequences !== undefined)
      for (const name of forgottenStreams(batch, this.streamPrefixes)) this.#forget(name, offset);
    if (id !== undefined && hasGeneratedId !== true) {
      const added = { id, offset, at };
      this.ids.add(added);
      this.hash?.replace('id', undefined, hashedId(added));
    }
    this.newest = batch;
    this.head = offset;
    this.#generated.forgetUpTo(offset - this.idWindow);
    if (this.#durable !== undefined) this.ids.forgetUpTo(this.#durable.head);
    this.ids.forgetOutside(this.idWindow, batch, this.#forgotten);
    this.hash?.apply(hashed);
    if (offset % TRIM_EVERY === 0) this.#trimPartial();
  }

  #trimPartial(): void {
    const floor = this.#log?.floor ?? 0;
    for (const offset of this.partial) if (offset < floor) this.partial.delete(offset);
  }

  /** Undoes the reverted `batches`, leaving the metadata of the durable batches and of those still `pending`. */
  revert(batches: readonly AnyBatch[], pending: Iterable<AnyBatch>): void {
    const durable = this.#durable!;
    this.#useSettings(durable.settings);
    if (this.#sequencesCaptured) this.lastValues = new Map(this.lastValues);
    this.#sequencesCaptured = false;
    for (const { sequences = {} } of batches)
      for (const name of Object.keys(sequences)) copyEntry(durable.lastValues, this.lastValues, name);
    this.heads.reset(durable.streams);
    this.ids = new RecentTransactionIds();
    this.newest = durable.newest;
    this.head = durable.head;
    for (const batch of pending) this.apply(batch);
  }

  /** Sets a sequence's value. Outside a batch, call it only for sequences that the state hash does not cover. */
  setSequence(name: string, last: number): void {
    if (this.#sequencesCaptured) this.lastValues = new Map(this.lastValues);
    this.#sequencesCaptured = false;
    const before = this.lastValues.get(name);
    if (this.hash !== undefined && isHashedSequence(name))
      this.hash.replace('sequence', before === undefined ? undefined : [name, before], [name, last]);
    this.lastValues.set(name, last);
    if (before === undefined) this.#startFeatures(name);
    if (isSetting(name)) this.#useSettings([...this.settings, [name, last]]);
  }

  #useSettings(settings: Iterable<readonly [string, number]>): void {
    this.settings = new Map(settings);
    this.streamPrefixes = streamPrefixesIn(this.settings);
  }

  #applySequences(sequences: Readonly<Record<string, number>>, offset: number): void {
    for (const [name, last] of Object.entries(sequences)) {
      this.jumps.record(offset, name, this.lastValues.get(name), last);
      this.setSequence(name, last);
    }
  }

  #applyEvents(events: AnyBatch['events'], offset: number): void {
    for (const { stream, position } of events) if (stream !== undefined) this.#advance(stream, position!, offset);
    for (const { stream, position } of omittedFrom(events)?.skipped ?? []) this.#advance(stream, position, offset);
  }

  /** Records that a stream has an event at a position. */
  #advance(stream: string, position: number, offset: number): void {
    const before = this.heads.get(stream);
    if (position <= (before ?? 0)) return;
    this.hash?.replace('stream', before === undefined ? undefined : [stream, before], [stream, position]);
    this.heads.set(stream, position, offset);
  }

  #forget(stream: string, offset: number): void {
    const last = this.heads.get(stream);
    if (last === undefined) return;
    this.heads.set(stream, undefined, offset);
    this.hash?.replace('stream', [stream, last], undefined);
  }

  /**
   * Erases values from the metadata.
   *
   * @param batch returns a batch without the erased values
   * @param isGone whether a stream loses its name
   * @param idOf returns a transaction id, or the hash that replaces it
   */
  erase(batch: (batch: AnyBatch) => AnyBatch, isGone: (name: string) => boolean, idOf: (id: string) => string): void {
    this.newest = this.newest && batch(this.newest);
    if (this.heads instanceof PendingHeads) this.heads.trim();
    else for (const stream of this.streams.keys()) if (isGone(stream)) this.#forget(stream, this.head);
    const ids = [...this.ids.capture()];
    const left = ids.map((one) => ({ ...one, id: idOf(one.id) }));
    const changed = [...ids.keys()].filter((i) => left[i]!.id !== ids[i]!.id);
    if (changed.length > 0) this.ids = new RecentTransactionIds(left);
    for (const i of changed) this.hash?.replace('id', hashedId(ids[i]!), hashedId(left[i]!));
    this.hash?.forgetPast();
  }

  /** Keeps the rows and events of the newest batch out of snapshots. Returns false if it has none. */
  emptyNewest(): boolean {
    const { newest } = this;
    if (newest === undefined || newest.changes.length + newest.events.length === 0) return false;
    this.newest = { ...newest, changes: [], events: NO_EVENTS };
    return true;
  }

  /** Returns a copy-on-write snapshot of the metadata, in constant time. */
  capture(): MetadataContent {
    this.#unknownCaptured = true;
    this.#sequencesCaptured = true;
    return {
      sequences: this.lastValues,
      streams: this.#committedHeads.capture(),
      ids: this.ids.capture(),
      newest: this.newest,
      unknown: this.#unknown,
    };
  }

  /** Applies a row change of a table that the definitions lack, unless its batch was applied before. */
  changeUnknown(table: UnknownTable, key: unknown, after: Row | undefined, offset: number): void {
    this.lastPartial = offset;
    if (offset <= this.head) return;
    if (this.#unknownCaptured) this.#unknown = this.#unknown.copy();
    this.#unknownCaptured = false;
    const before = this.#unknown.put(table, key, after);
    this.hash?.replace(tableLabel(table.general.schema.name), before, after);
  }

  /** Drops the preserved rows of an undefined table, once the table is defined. */
  forgetUnknown(table: string): void {
    this.#unknown = this.#unknown.copy();
    const rows = this.#unknown.delete(table);
    this.#unknownCaptured = false;
    for (const row of rows) this.hash?.replace(tableLabel(table), row, undefined);
  }
}

function copyEntry<A>(from: ReadonlyMap<string, A>, to: Map<string, A>, name: string): void {
  const value = from.get(name);
  if (value === undefined) to.delete(name);
  else to.set(name, value);
}

/** The part of a remembered id that the state hash covers. */
function hashedId({ id, offset }: RememberedId): unknown {
  return [id, offset];
}
