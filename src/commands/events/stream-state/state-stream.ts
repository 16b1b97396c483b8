import type { AnyStreamEvent, StreamRange } from '../../../log/events/event-stream-types.js';
import { MemoirError, show } from '../../../platform/errors.js';
import { idOfKeptType } from '../../../codecs/evolution/event-rows.js';
import { cloneStored } from '../../../codecs/values/plain-data.js';
import { lockDates } from '../../../codecs/values/read-only-dates.js';
import { TraversalLimits } from '../../../codecs/values/traversal-limits.js';
import { EVENTS_TABLE } from '../../../codecs/schema/table-roles.js';
import { RepeatableRead } from '../repeatable-read.js';
import { oldestNeeded, spanOf, type Span } from '../stream-span.js';
import { refusal, type EventDefinitions } from '../emitted-events.js';
import { streamRow, type EventRow, type ReadRow, type StreamRow } from './stream-tables.js';
import type { SkippedEvents } from '../../../snapshots/encoding/skipped-events.js';
import { eventWithKeys } from '../../../log/batches/defensive-copies.js';

/** An `EventStream` with events of any type. */
export interface AnyStream {
  readonly name: string;
  readonly head: number;
  readonly floor: number;
  read(range?: StreamRange): Iterable<AnyStreamEvent>;
}

export interface StateStreamSource {
  readonly name: string;
  readonly head: number;
  readonly events: EventDefinitions;
  readonly rows: ReadRow;
  readonly rules: { readonly version: number; readonly readOnlyDates: boolean };
  readonly skippedEvents: SkippedEvents;
  /** Reads the events from before `streamsAsState` covered the stream; undefined if they must not be read. */
  readonly older: AnyStream | undefined;
  /** The events of the running transaction, which are not in the state yet. */
  readonly own: readonly AnyStreamEvent[];
  /** The position before which that transaction has truncated the stream; 1 if it has not. */
  readonly truncated: () => number;
  /** True if its events have been removed since it was opened, so that its name may belong to another stream. */
  readonly isGone?: () => boolean;
}

/** A stream whose events are read from the state. */
export class StateStream implements AnyStream {
  readonly name: string;
  readonly head: number;
  readonly #source: StateStreamSource;
  /** The last position before the running transaction. */
  readonly #storedHead: number;

  constructor(source: StateStreamSource) {
    ({ name: this.name, head: this.head } = source);
    this.#source = source;
    this.#storedHead = source.head - source.own.length;
  }

  /** The offset of an event in the state. Static, so that users do not see the method on their stream objects. */
  static offsetOf(stream: StateStream, position: number): number | undefined {
    return (stream.#source.rows(EVENTS_TABLE, [stream.name, position]) as EventRow | undefined)?.offset;
  }

  /** True if a stream can be read from its start. @param isLogged whether the log has its first event */
  static isComplete(stream: StateStream, isLogged: boolean): boolean {
    const { start, floor } = stream.#bounds();
    return floor === start || (isLogged && stream.#source.older !== undefined);
  }

  get start(): number {
    return this.#bounds().start;
  }

  get floor(): number {
    const { start, floor } = this.#bounds();
    const oldest = floor === start ? floor : Math.min(floor, this.#source.older?.floor ?? floor);
    return Math.min(Math.max(start, oldest), this.head + 1);
  }

  read(range: StreamRange = {}): Iterable<AnyStreamEvent> {
    const { start, floor } = this.#bounds();
    const span = spanOf(range, this.head, start);
    const oldest = span.limit > 0 ? oldestNeeded(span) : Infinity;
    if (oldest < floor) this.#older({ from: oldest, to: Math.min(span.to, floor - 1), reverse: false, limit: 1 });
    return new RepeatableRead(() => this.#events(span));
  }

  #bounds(): Pick<StreamRow, 'start' | 'floor'> {
    const { start, floor } = streamRow(this.#source.rows, this.name, this.#storedHead);
    const truncated = this.#source.truncated();
    return { start: Math.max(start, truncated), floor: Math.max(floor, truncated) };
  }

  *#events({ from, to, reverse, limit }: Span): Generator<AnyStreamEvent, void, undefined> {
    const { floor } = this.#bounds();
    const older = { from, to: Math.min(to, floor - 1), reverse, limit };
    const stored = { from: Math.max(from, floor), to, reverse, limit };
    let left = limit;
    if (from <= to) this.#checkNotGone(from);
    for (const part of reverse ? [stored, older] : [older, stored]) {
      if (left === 0 || part.from > part.to) continue;
      for (const event of part === older ? this.#older({ ...part, limit: left }) : this.#stored(part)) {
        yield event;
        if (--left === 0) return;
        if (event.position !== (reverse ? from : to)) this.#checkNotGone(event.position + (reverse ? -1 : 1));
      }
    }
  }

  #checkNotGone(requested: number): void {
    if (this.#source.isGone?.() !== true) return;
    const { name: stream, head } = this;
    const message = `the stream ${show(stream)} was deleted or forgotten after it was opened: open it again`;
    throw new MemoirError('OffsetCompacted', message, { stream, requested, floor: head + 1, head });
  }

  /** Reads events that the state does not have. @throws `OffsetCompacted` */
  #older(span: Span): Iterable<AnyStreamEvent> {
    const { older } = this.#source;
    const oldest = oldestNeeded(span);
    if (older === undefined || oldest < this.start) throw this.#missing(oldest);
    return older.read(span);
  }

  *#stored({ from, to, reverse }: Span): Generator<AnyStreamEvent, void, undefined> {
    const { rows, own } = this.#source;
    for (let position = reverse ? to : from; position >= from && position <= to; position += reverse ? -1 : 1) {
      if (position > this.#storedHead) {
        yield eventWithKeys(cloneStored(own[position - this.#storedHead - 1]!), this.#source);
        continue;
      }
      const row = rows(EVENTS_TABLE, [this.name, position]) as EventRow | undefined;
      // The stream may have been truncated since the last step.
      if (row === undefined && position < this.#bounds().floor) throw this.#missing(position);
      const event = row && this.#eventOf(row);
      if (event !== undefined) yield eventWithKeys(event, this.#source);
    }
  }

  /** A copy, with the fields of the data in the order of their codec; undefined if the type is not defined. */
  #eventOf({ offset, at, id, meta, type, data, position }: EventRow): AnyStreamEvent | undefined {
    const definition = this.#source.events.get(type);
    if (definition === undefined) {
      this.#source.skippedEvents.add(this.name, position, idOfKeptType(type));
      return undefined;
    }
    try {
      const copy = definition.normalize(data, new TraversalLimits('EventInvalid')) as AnyStreamEvent['data'];
      if (this.#source.rules.readOnlyDates) lockDates(copy);
      return { offset, at, id, meta: cloneStored(meta), type, data: copy, position };
    } catch (error) {
      throw refusal(type, error);
    }
  }

  #missing(position: number): MemoirError {
    const { name, head, floor, start } = this;
    const why = position < start ? 'was truncated' : 'is from before the stream became part of the state';
    return new MemoirError(
      'OffsetCompacted',
      `event ${position} of the stream ${show(name)} ${why}; the oldest readable one is ${floor}. Start there`,
      { stream: name, requested: position, floor, head },
    );
  }
}
