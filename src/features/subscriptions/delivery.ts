// Decides which messages a subscription emits in one term.
//
// - The messages in their order, applied to a copy, give the store's rows. So do they after a restart from the position
//   of any of them, also if the copy has had later ones.
// - The position says that a table is being loaded before its reset is emitted, and until its end mark is acknowledged.
// - A table is loaded from the newest state. Batches up to that state then bring only events, and other tables.
// - Rows and batches are read in the same turn in which they are emitted, so an erasure cannot come in between.

import type { AnyBatch } from '../../log/batch.js';
import { handOutChanges } from '../../log/hand-out.js';
import type { HistoryStamp } from '../../log/history-stamp.js';
import { isCompacted } from '../../log/position.js';
import { Cursor, streamFloor } from '../../log/streams/cursor.js';
import { settled, type Steps } from '../../platform/async/steps.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { ConsumerTerm } from '../consumers/consumer-registry.js';
import type { Mark } from './ack-window.js';
import type { Checkpoint } from './checkpoint.js';
import { CopyState } from './copy-state.js';
import type { History } from './copy-validity.js';
import { batchAt, type Emitter, type SubscriptionParts } from './emitter.js';
import { findContinuation } from './failover.js';
import { childrenFirst } from './related-tables.js';
import { lostHistoryError, type Loss, type Reports } from './subscription-reports.js';
import type { SubscriptionSettings } from './subscription-settings.js';
import { TableLoad } from './table-load.js';

/** The most chunks of rows that wait for their `ack`. */
const CHUNKS_MAX = 64;

/** More loads without catching up are reported. */
const LOADS_MAX = 3;

/** A subscriber that keeps the position, and has caught up, gets it this often while batches are skipped, in ms. */
const PROGRESS_MS = 1000;

export interface DeliveryParts {
  readonly parts: SubscriptionParts;
  readonly settings: SubscriptionSettings;
  readonly store: History;
  readonly term: ConsumerTerm;
  readonly emitter: Emitter;
  readonly reports: Reports;
  /** Takes a position that is not that of a message. Call it only while all messages are acknowledged. */
  readonly moveTo: (mark: Mark) => void;
}

export interface Start {
  readonly checkpoint: Checkpoint;
  /** Of the history that the checkpoint was compared with. */
  readonly stamp: HistoryStamp;
  /** Why batches cannot bring the copy up to date, if they cannot. */
  readonly loss: Loss | undefined;
  /** True if it is stored already, with the name or by the subscriber. */
  readonly isSaved: boolean;
  /** True if the log knows that a restore has replaced the history of the position. */
  readonly isInvalid?: boolean;
  /** True if the subscriber has been told so by another store. */
  readonly isCaughtUp?: boolean;
}

interface Handover extends Required<Pick<Start, 'isSaved' | 'isCaughtUp'>> {
  readonly position: string;
  /** The position of the last message. */
  readonly previous: string | undefined;
  /** True if the position belongs to a history that is gone. */
  readonly isReplaced: boolean;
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
  /** The batches without a message since the last message. */
  #skipped = 0;
  /** Since it was last caught up. */
  #loads = 0;
  #progressAt = -Infinity;
  #isCaughtUp: boolean;

  constructor(
    parts: DeliveryParts,
    { checkpoint, stamp, loss, isSaved, isInvalid = false, isCaughtUp = false }: Start,
  ) {
    this.#parts = parts;
    this.#copy = new CopyState(parts.parts, parts.settings, checkpoint, parts.term.lateAcks);
    this.#stamp = stamp;
    if (!isInvalid) this.#setOrigin(checkpoint.lineage);
    parts.reports.position = checkpoint.offset;
    this.#loss = loss;
    this.#isSaved = isSaved;
    this.#isCaughtUp = isCaughtUp;
  }

  /** Waits until all messages are acknowledged, and returns where another store continues. Call it after the end. */
  *handOver(): Steps<Handover> {
    const { emitter } = this.#parts;
    while (emitter.unacked > 0) yield emitter.nextChange();
    const isReplaced = this.#loss === 'replaced' || this.#stamp.hasDiverged;
    const { previous } = emitter;
    return {
      position: this.#copy.mark.position,
      previous,
      isReplaced,
      isSaved: this.#isSaved,
      isCaughtUp: this.#isCaughtUp,
    };
  }

  /** Ends when the store is closed, and all of it is emitted. */
  *run(): Steps<void> {
    const { parts, settings, term, emitter, moveTo } = this.#parts;
    const copy = this.#copy;
    const unregister = parts.subscribers.add('changes', settings.label, () => copy.offset);
    try {
      if (this.#loss === undefined && !this.#stamp.wasRestored) moveTo(copy.mark);
      for (;;) {
        copy.noteLateAcks(term.lateAcks);
        const obstacle = emitter.obstacle();
        if (obstacle !== undefined) yield obstacle;
        else if (this.#loss !== undefined || this.#stamp.wasRestored) yield* this.#recover();
        else if (copy.outdated.length > 0) yield* this.#load();
        else if (!this.#isSaved) yield* this.#saveStart();
        else if (copy.offset < parts.log.head) {
          const wait = this.#deliverNext();
          if (wait !== undefined) yield* wait;
        } else if (!this.#isCaughtUp) yield* this.#announceCaughtUp();
        else if (parts.feed.closed) return;
        else yield* this.#idle();
      }
    } finally {
      unregister();
      this.#closeCursor();
    }
  }

  /** Returns what to wait for, if the next batch cannot be passed yet. */
  #deliverNext(): Steps<void> | undefined {
    const { emitter, settings } = this.#parts;
    const copy = this.#copy;
    const batch = this.#read();
    if (batch === undefined) return this.#loss === undefined ? settled(emitter.nextChange()) : undefined;
    copy.inspect(batch);
    if (copy.outdated.length > 0) return undefined;
    const event = settings.selection.newerEventIn(batch, copy.ignored);
    if (event !== undefined) return this.#waitForRelease(event, batch.offset);
    const selected = copy.pass(batch);
    if (selected !== undefined) {
      this.#skipped = 0;
      emitter.emit(selected, copy.mark);
    } else if (++this.#skipped >= settings.progressEvery) this.#emitProgress(batch.at);
    // A name must hold the batches after the position that the subscriber has saved.
    else if (!settings.hasAfter) emitter.skip(copy.mark);
    return undefined;
  }

  /** Otherwise, the next attempt after a crash would begin later. */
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

  /** Undefined while the batch is read from the stored log, and if it is gone. */
  #read(): AnyBatch | undefined {
    const from = this.#copy.offset + 1;
    try {
      if (this.#cursor?.next !== from) {
        this.#closeCursor();
        const plan = { from, narrow: (batch: AnyBatch) => batch, progressEvery: undefined };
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

  /** Reloads the current rows. @throws if the subscriber needs batches that the log no longer has */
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
    const mayContinue = origin?.generation !== undefined && origin.generation === parts.streams.ancestry?.generation;
    const found = mayContinue ? yield* settled(findContinuation(this.#parts, { ...origin, ...reached })) : undefined;
    if (stamp.wasRestored) return false;
    if (found === undefined) throw lostHistoryError(parts, settings, 'replaced', reached.offset);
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
    this.#origin = { lineage, generation: this.#parts.parts.streams.ancestry?.generation };
  }

  /** Emits a reset, the rows and an end mark. If it returns before that, the tables are still outdated. */
  *#load(): Steps<void> {
    const { parts, settings, term, emitter, reports, moveTo } = this.#parts;
    const copy = this.#copy;
    if (!(yield* this.#whenAcknowledged())) return;
    const hasRows = copy.beginLoad();
    moveTo(copy.mark);
    yield term.save();
    if (!(yield* this.#whenAcknowledged())) return;
    this.#isSaved = true;
    copy.noteLateAcks(term.lateAcks);
    // The position must name the added tables before their reset.
    if (copy.addLaggingParents()) return;
    const definitions = copy.definitions();
    const tables = [...copy.outdated];
    const present = tables.filter((table) => definitions.has(table));
    let load: TableLoad;
    try {
      load = new TableLoad(parts, present, settings.label);
    } catch (error) {
      if (!(error instanceof MemoirError && error.code === 'ProjectionStale')) throw error;
      return yield* this.#waitForProjection(error);
    }
    const marker = batchAt(load.offset, load.at);
    try {
      const reset = {
        marker: 'reset',
        tables: childrenFirst(parts.settings.references, tables),
        load: load.id,
      } as const;
      if (++this.#loads > LOADS_MAX) reports.onLoadsRepeated();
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
      const changes = handOutChanges(rows, parts.settings.development);
      if (rows.length > 0) emitter.emit(batchAt(load.offset, load.at, changes), this.#copy.mark, { load: load.id });
      yield* emitter.whenReady(Math.min(CHUNKS_MAX, settings.maxUnacked));
    }
    return false;
  }

  *#announceCaughtUp(): Steps<void> {
    const { parts, settings, emitter } = this.#parts;
    const marker = batchAt(parts.log.head, parts.log.lastAt);
    if (settings.stream.markers === true) {
      // So that a subscriber can unsubscribe at this marker.
      if (!(yield* this.#whenAcknowledged())) return;
      emitter.emit(marker, this.#copy.mark, { marker: 'caughtUp' });
    }
    this.#isCaughtUp = true;
  }

  *#idle(): Steps<void> {
    const { parts, settings, emitter, reports } = this.#parts;
    reports.onCaughtUp();
    this.#loads = 0;
    // Retention must not overtake the saved position of a subscriber that gets few batches.
    const dueInMs =
      settings.hasAfter && this.#skipped > 0 ? this.#progressAt + PROGRESS_MS - platform.elapsed() : Infinity;
    if (dueInMs <= 0) return this.#emitProgress(parts.log.lastAt);
    const cancel = dueInMs < Infinity ? platform.after(dueInMs, emitter, ({ wake }) => wake()) : undefined;
    yield emitter.nextChange();
    cancel?.();
  }

  /** Only a restore, another process or a restart can help. */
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

  /** A process of another release has written to the log. */
  *#waitForProjection(error: MemoirError): Steps<void> {
    const { parts, term, emitter, reports } = this.#parts;
    parts.streams.checkOpen();
    reports.stuck(`waits until it can load a table: ${error.message}`);
    term.stepDown();
    yield emitter.nextChange();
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
