// Decides which messages a subscription emits in one term: a period in which the subscriber owns the position.
//
// - Applying the messages to a copy in order yields the store's rows. This also holds after a restart from any
//   message's position, even if the copy has already applied later messages.
// - The position marks a table as loading from before its `reset` is emitted until its `loaded` is acknowledged.
// - A table is loaded from the newest state, so its changes are removed from the batches up to that state.
// - Rows and batches are read in the same turn in which they are emitted, so an erasure cannot come in between.
//   The exception is the changes that an erasure rewrites: see `ErasureCapture`.

import type { AnyBatch } from '../../../log/batch.js';
import { changesForCaller } from '../../../log/batches/defensive-copies.js';
import type { HistoryStamp } from '../../../log/history/history-stamp.js';
import { isCompacted } from '../../../log/position.js';
import { Cursor, streamFloor } from '../../../log/streams/cursor.js';
import { settled, type Steps } from '../../../platform/async/steps.js';
import { MemoirError } from '../../../platform/errors.js';
import { platform } from '../../../platform/platform.js';
import type { ConsumerTerm } from '../../consumers/consumer-registry.js';
import type { Mark } from './ack-window.js';
import type { Checkpoint } from '../positions/checkpoint.js';
import { CopyState } from './copy-state.js';
import type { History } from '../positions/copy-validity.js';
import { batchAt, type Emitter } from './emitter.js';
import { ErasureCapture } from '../erasures/erasure-capture.js';
import { updateDigests, type KeyDigests } from './key-digests.js';
import { findContinuation, keepsOffsets } from '../positions/failover.js';
import { childrenFirst } from './related-tables.js';
import type { SubscriptionParts } from '../subscription-parts.js';
import { lostHistoryError, type Loss, type Reports } from '../subscription-reports.js';
import type { SubscriptionSettings } from '../subscription-settings.js';
import { TableLoad } from './table-load.js';
import { reachesSource } from '../../../log/streams/source-progress.js';

/** The maximum number of unacknowledged chunks of rows. */
const CHUNKS_MAX = 64;

/** A subscriber that reloads more than this many times without catching up causes a warning. */
const LOADS_MAX = 3;

/** The interval of `progress` markers for an idle subscriber with `after` whose batches are filtered out, in ms. */
const PROGRESS_MS = 1000;

export interface DeliveryParts {
  readonly parts: SubscriptionParts;
  readonly settings: SubscriptionSettings;
  readonly store: History;
  readonly term: ConsumerTerm;
  readonly emitter: Emitter;
  readonly reports: Reports;
  /** Moves the position without emitting a message. Call it only while all messages are acknowledged. */
  readonly moveTo: (mark: Mark) => void;
}

export interface Start {
  readonly checkpoint: Checkpoint;
  /** Identifies the history that the checkpoint was compared with. */
  readonly stamp: HistoryStamp;
  /** Why batches cannot bring the copy up to date, if they cannot. */
  readonly loss: Loss | undefined;
  /** True if the checkpoint is already stored, by the log or by the subscriber. */
  readonly isSaved: boolean;
  /** True if the log knows that a restore has replaced the history of the position. */
  readonly isInvalid?: boolean;
}

export class Delivery {
  readonly #parts: DeliveryParts;
  readonly #copy: CopyState;
  #stamp: HistoryStamp;
  /** The history that the offset of the copy belongs to. */
  #origin: { readonly lineage: string; readonly generation: string | undefined } | undefined;
  #loss: Loss | undefined;
  #cursor: Cursor | undefined;
  #isSaved: boolean;
  /** The number of batches filtered out since the last message. */
  #skipped = 0;
  /** The number of loads since the subscriber last caught up. */
  #loads = 0;
  #progressAt = -Infinity;
  #isCaughtUp = false;
  #areKeysChecked = false;

  constructor(parts: DeliveryParts, { checkpoint, stamp, loss, isSaved, isInvalid = false }: Start) {
    this.#parts = parts;
    this.#copy = new CopyState(parts.parts, parts.settings, checkpoint, parts.term.lateAcks);
    this.#stamp = stamp;
    if (!isInvalid) this.#setOrigin(checkpoint.lineage);
    parts.reports.position = checkpoint.offset;
    this.#loss = loss;
    this.#isSaved = isSaved;
  }

  /** Runs until the store is closed and all its batches are emitted. */
  *run(): Steps<void> {
    const { parts, settings, term, emitter, moveTo } = this.#parts;
    const copy = this.#copy;
    const unregister = parts.subscribers.add('changes', settings.label, () => copy.offset);
    const capture = new ErasureCapture(this.#parts, copy);
    const stopCapture = parts.feed.add(capture);
    const isAtSource = reachesSource(parts.logKind.progress?.());
    try {
      if (this.#loss === undefined && !this.#stamp.wasRestored) moveTo(copy.mark);
      for (;;) {
        copy.noteLateAcks(term.lateAcks);
        const obstacle = emitter.obstacle();
        if (obstacle !== undefined) yield obstacle;
        else if (this.#loss !== undefined || this.#stamp.wasRestored) yield* this.#recover();
        else if (!this.#areKeysChecked) yield* this.#checkKeys();
        else if (copy.outdated.length > 0) yield* this.#load();
        else if (!this.#isSaved) yield* this.#saveStart();
        else if (copy.offset < parts.log.head) {
          const wait = this.#deliverNext(capture);
          if (wait !== undefined) yield* wait;
        } else if (!this.#isCaughtUp && isAtSource(copy.offset)) yield* this.#announceCaughtUp();
        else if (parts.feed.closed) return;
        else yield* this.#idle();
      }
    } finally {
      unregister();
      stopCapture();
      this.#closeCursor();
    }
  }

  /** Emits or skips the next batch. If that is not possible yet, returns the steps to wait for. */
  #deliverNext(capture: ErasureCapture): Steps<void> | undefined {
    const { emitter, settings } = this.#parts;
    const copy = this.#copy;
    const batch = this.#read();
    if (batch === undefined) return this.#loss === undefined ? settled(emitter.nextChange()) : undefined;
    const captured = capture.changesOf(batch);
    copy.inspect(batch, captured);
    if (copy.outdated.length > 0) return undefined;
    const event = settings.selection.newerEventIn(batch, copy.ignored);
    if (event !== undefined) return this.#waitForRelease(event, batch.offset);
    let selected: AnyBatch | undefined;
    try {
      selected = copy.pass(batch, captured);
    } catch (error) {
      // The rows of a projection that is being verified can be delivered soon.
      if (error instanceof MemoirError && error.reason === 'FoldChanged') return this.#waitForTable(error);
      throw error;
    }
    capture.forgetPassed();
    if (selected !== undefined) {
      this.#skipped = 0;
      emitter.emit(selected, copy.mark);
    } else if (++this.#skipped >= settings.progressEvery) this.#emitProgress(batch.at);
    // With `after`, only messages move the position: the log must retain all batches after the subscriber's saved one.
    else if (!settings.hasAfter) emitter.skip(copy.mark);
    return undefined;
  }

  /** Saves the starting position, so that a restart after a crash does not start later and miss batches. */
  *#saveStart(): Steps<void> {
    const { parts, settings, term } = this.#parts;
    this.#isSaved = true;
    if (settings.hasAfter) this.#emitProgress(parts.log.lastAt);
    yield term.save();
  }

  #emitProgress(at: number): void {
    this.#skipped = 0;
    this.#progressAt = platform.elapsed();
    this.#parts.emitter.emit(batchAt(this.#copy.offset, at), this.#copy.mark, { marker: 'progress' });
  }

  /** Returns the next batch, or undefined if it is still loading or was deleted. */
  #read(from = this.#copy.offset + 1): AnyBatch | undefined {
    try {
      if (this.#cursor?.next !== from) {
        this.#closeCursor();
        const { hasAllTables, tables, eventTypes } = this.#parts.settings.selection;
        const selection = { tables: hasAllTables ? undefined : tables, events: eventTypes };
        const plan = { from, selection, narrow: (batch: AnyBatch) => batch, progressEvery: undefined };
        this.#cursor = new Cursor(this.#parts.parts.streams.source, plan);
        this.#cursor.onLoaded = this.#parts.emitter.wake;
      }
      return this.#cursor.take() as AnyBatch | undefined;
    } catch (error) {
      if (!isCompacted(error)) throw error;
      this.#loss = 'deleted';
      return undefined;
    }
  }

  /** Schedules a reload after a restore or lost history. @throws if the subscriber needs the lost batches */
  *#recover(): Steps<void> {
    const { parts, settings, emitter, moveTo } = this.#parts;
    yield* emitter.whenReady(1);
    const isDeleted = this.#copy.offset + 1 < streamFloor(parts.streams.source);
    const loss = this.#stamp.hasDiverged ? 'replaced' : isDeleted && this.#loss !== 'replaced' ? 'deleted' : this.#loss;
    if (settings.needsBatches && loss === 'deleted') throw lostHistoryError(parts, settings, loss, this.#copy.offset);
    if (settings.needsBatches && loss === 'replaced' && !(yield* this.#crossFailover())) return;
    this.#setOrigin(parts.log.lineage);
    this.#closeCursor();
    this.#stamp = parts.log.stamp();
    this.#loss = undefined;
    this.#copy.discardRows();
    this.#copy.beginLoad();
    moveTo(this.#copy.mark);
  }

  /** Moves the copy into the current lineage. Returns false if the caller must try again. @throws if it cannot */
  *#crossFailover(): Steps<boolean> {
    const { parts, settings, term, emitter, reports } = this.#parts;
    const { reached } = this.#copy;
    const origin = this.#origin;
    const stamp = parts.log.stamp();
    const mayContinue = origin?.generation !== undefined && origin.generation === parts.logKind.ancestry?.generation;
    const found = mayContinue ? yield* settled(findContinuation(this.#parts, { ...origin, ...reached })) : undefined;
    const isLost = found === undefined && origin !== undefined;
    const isKept = isLost && (yield* settled(keepsOffsets(this.#parts, { ...origin, ...reached })));
    if (stamp.wasRestored) return false;
    if (found === undefined) throw lostHistoryError(parts, settings, 'replaced', reached.offset, isKept);
    if (found.isCopy) {
      parts.streams.checkOpen();
      reports.waitsInCopy(found.offset);
      // The next term reads the position again, which an operator may have moved.
      term.stepDown();
      yield emitter.nextChange();
      return false;
    }
    if (found.offset + 1 < streamFloor(parts.streams.source))
      throw lostHistoryError(parts, settings, 'deleted', found.offset);
    reports.onFailover(found.offset);
    this.#copy.rewindTo(found.offset);
    this.#isSaved = false;
    return true;
  }

  #setOrigin(lineage: string): void {
    this.#origin = { lineage, generation: this.#parts.parts.logKind.ancestry?.generation };
  }

  /** Schedules a reload of the tables in which `where` selects other rows than it did for the copy. */
  *#checkKeys(): Steps<void> {
    const { settings, emitter } = this.#parts;
    const copy = this.#copy;
    this.#areKeysChecked = true;
    const tables = [...(copy.keys?.keys() ?? [])].filter((table) => !copy.outdated.includes(table));
    if (tables.length === 0) return;
    const load = this.#openLoad(tables);
    if (load instanceof MemoirError) return copy.markOutdated(tables);
    const selected: KeyDigests = new Map();
    try {
      for (const rows of load.chunks(settings.selection)) {
        updateDigests(selected, rows);
        yield* emitter.whenReady(1);
        if (load.isInterrupted) return copy.markOutdated(tables);
      }
    } finally {
      load.close();
    }
    // The rows are from the newest state, so find the keys that the copy would have there.
    const copied = new Map(copy.keys);
    for (let offset = copy.offset + 1; offset <= load.offset;) {
      const batch = this.#read(offset);
      if (this.#loss !== undefined) return;
      if (batch === undefined) yield emitter.nextChange();
      else {
        updateDigests(copied, copy.changesOf(batch));
        offset++;
      }
      yield* emitter.whenReady(1);
      if (this.#stamp.wasRestored) return;
    }
    copy.markOutdated(tables.filter((table) => (copied.get(table) ?? 0) !== (selected.get(table) ?? 0)));
  }

  /** Returns the error if a table is that of a stale projection, or cannot be read until a deploy is complete. */
  #openLoad(tables: readonly string[]): TableLoad | MemoirError {
    const { parts, settings } = this.#parts;
    try {
      return new TableLoad(parts, tables, settings.label);
    } catch (error) {
      const awaitsRelease = parts.logKind.node?.awaitsRelease(error) === true;
      if (error instanceof MemoirError && (error.code === 'ProjectionStale' || awaitsRelease)) return error;
      throw error;
    }
  }

  /** Emits `reset`, the rows and `loaded`. After an early return the tables stay outdated, so `run` retries. */
  *#load(): Steps<void> {
    const { parts, term, emitter, reports, moveTo } = this.#parts;
    const copy = this.#copy;
    if (!(yield* this.#whenAcknowledged())) return;
    const hasRows = copy.beginLoad();
    moveTo(copy.mark);
    yield term.save();
    if (!(yield* this.#whenAcknowledged())) return;
    this.#isSaved = true;
    copy.noteLateAcks(term.lateAcks);
    // Start over if parents were added: the saved position must list them before their `reset` is emitted.
    if (copy.addLaggingParents()) return;
    const definitions = copy.definitions();
    const tables = [...copy.outdated];
    const present = tables.filter((table) => definitions.has(table));
    const load = this.#openLoad(present);
    if (load instanceof MemoirError) return yield* this.#waitForTable(load);
    const marker = batchAt(load.offset, load.at);
    try {
      const reset = {
        marker: 'reset',
        tables: childrenFirst(parts.settings.references, tables),
        load: load.id,
      } as const;
      if (++this.#loads > LOADS_MAX) reports.onLoadsRepeated();
      reports.status.onReset();
      emitter.emit(marker, copy.mark, reset, hasRows ? reports.watched(reset) : reset);
      yield* emitter.whenReady(1);
      if (!(yield* this.#emitRows(load))) return;
    } finally {
      load.close();
    }
    if (!(yield* this.#whenAcknowledged())) return;
    copy.endLoad(load.offset, load.at, definitions);
    emitter.emit(marker, copy.mark, { marker: 'loaded', tables, load: load.id });
    yield* emitter.whenReady(1);
    yield term.save();
  }

  /** Returns false if the load was interrupted. */
  *#emitRows(load: TableLoad): Steps<boolean> {
    const { parts, settings, emitter } = this.#parts;
    const chunks = load.chunks(settings.selection);
    while (!load.isInterrupted) {
      const { done, value: rows } = chunks.next() as IteratorResult<AnyBatch['changes'], undefined>;
      if (done === true) return true;
      this.#copy.countKeys(rows);
      const changes = changesForCaller(rows, parts.settings);
      if (rows.length > 0) emitter.emit(batchAt(load.offset, load.at, changes), this.#copy.mark, { load: load.id });
      yield* emitter.whenReady(Math.min(CHUNKS_MAX, settings.maxUnacked));
    }
    return false;
  }

  *#announceCaughtUp(): Steps<void> {
    const { parts, settings, emitter } = this.#parts;
    const marker = batchAt(parts.log.head, parts.log.lastAt);
    if (settings.stream.markers === true) {
      // Earlier messages must be acknowledged first, so that the subscriber can safely unsubscribe at this marker.
      if (!(yield* this.#whenAcknowledged())) return;
      emitter.emit(marker, this.#copy.mark, { marker: 'caughtUp' });
    }
    this.#isCaughtUp = true;
  }

  *#idle(): Steps<void> {
    const { parts, settings, emitter, reports } = this.#parts;
    reports.onCaughtUp();
    this.#loads = 0;
    // Emit `progress` regularly, so that retention does not overtake a subscriber whose batches are filtered out.
    const dueInMs =
      settings.hasAfter && this.#skipped > 0 ? this.#progressAt + PROGRESS_MS - platform.elapsed() : Infinity;
    if (dueInMs <= 0) return this.#emitProgress(parts.log.lastAt);
    const cancel = dueInMs < Infinity ? platform.after(dueInMs, emitter, ({ wake }) => wake()) : undefined;
    yield emitter.nextChange();
    cancel?.();
  }

  /** Pauses at an event type that only a newer release defines, and lets another process take over. */
  *#waitForRelease(event: string, offset: number): Steps<void> {
    const { parts, term, emitter, reports } = this.#parts;
    reports.waitsForRelease(event, offset);
    yield* emitter.whenReady(1);
    term.stepDown();
    while (!this.#stamp.wasRestored) {
      parts.streams.checkOpen();
      yield emitter.nextChange();
    }
  }

  /** Pauses while a table cannot be read. That is no cause for a warning during a healthy online build or deploy. */
  *#waitForTable({ projection, message }: MemoirError): Steps<void> {
    const { parts, term, emitter, reports } = this.#parts;
    parts.streams.checkOpen();
    if (projection !== undefined && !parts.rebuilds.isUnderWay(projection, parts.logKind.node !== undefined))
      reports.stuck(`waits until it can load a table: ${message}`);
    term.stepDown();
    const verified = projection === undefined ? undefined : parts.rebuilds.afterVerifying(projection);
    yield verified === undefined ? emitter.nextChange() : Promise.race([emitter.nextChange(), verified]);
  }

  /** Waits until all messages are acknowledged. Returns false if the store was restored meanwhile. */
  *#whenAcknowledged(): Steps<boolean> {
    yield* this.#parts.emitter.whenReady(1);
    return !this.#stamp.wasRestored;
  }

  #closeCursor(): void {
    this.#cursor?.close();
    this.#cursor = undefined;
  }
}
