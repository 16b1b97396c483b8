import { EVENTS_TABLE } from '../../../codecs/schema/table-roles.js';
import type { AnyChange } from '../../../log/batch.js';
import type { AnyStreamEvent } from '../../../log/events/event-stream-types.js';
import { hasForgottenStream, recordStreamPrefix } from '../../../log/system-catalog/streams.js';
import type { StoredMetadata } from '../../../snapshots/encoding/stored-metadata.js';
import { streamEvent } from '../event-stream.js';
import type { EventDefinitions } from '../emitted-events.js';
import type { OpenTransaction } from '../../../txn/transaction.js';
import { changeOf } from '../../../txn/writes/row-change.js';
import { forgottenBy, truncationsOf } from '../transaction-events.js';
import { LocalStream, unreadableStream, type HaltCommand } from './local-stream.js';
import { StateStream, type AnyStream } from './state-stream.js';
import type { StreamReader } from './stream-reader.js';
import { optionMissingError, streamRow, type EventRow, type ReadRow } from './stream-tables.js';
import { addEvent, removeStream, truncateStream } from './stream-writes.js';
import type { SkippedEvents } from '../../../snapshots/encoding/skipped-events.js';

export interface StreamStateSettings {
  readonly rules: { readonly version: number; readonly readOnlyDates: boolean };
  /** The prefixes of `streamsAsState`; undefined without that option. Its tables are among the definitions. */
  readonly streamPrefixes: readonly string[] | undefined;
  readonly events: EventDefinitions;
  readonly skippedEvents: SkippedEvents;
  /** Undefined unless the store is that of a state machine. */
  readonly machine: { readonly halt: HaltCommand; readonly release?: number | undefined } | undefined;
}

/** Knows which streams are part of the state, opens them, and stores their events. */
export class StreamState implements StreamReader {
  readonly #settings: StreamStateSettings;
  readonly #metadata: StoredMetadata;
  /** The prefixes that the next batch records. Empty in a state machine, where only a Raft entry can record them. */
  readonly #own: readonly string[];

  /** @param metadata includes pending batches */
  constructor(settings: StreamStateSettings, metadata: StoredMetadata) {
    this.#settings = settings;
    this.#metadata = metadata;
    this.#own = settings.machine === undefined ? (settings.streamPrefixes ?? []) : [];
  }

  get hasTables(): boolean {
    return this.#settings.streamPrefixes !== undefined;
  }

  /** @throws `SchemaIncompatible` if the state has streams, and the store has no tables for them */
  checkOption(recorded = this.#metadata.streamPrefixes): void {
    if (recorded.length > 0 && !this.hasTables) throw optionMissingError(recorded);
  }

  includes(stream: string): boolean {
    this.checkOption();
    const isPrefix = (prefix: string): boolean => stream.startsWith(prefix);
    return this.#metadata.streamPrefixes.some(isPrefix) || this.#own.some(isPrefix);
  }

  startOf(stream: string, rows: ReadRow): number {
    return this.includes(stream) ? streamRow(rows, stream, 0).start : 1;
  }

  /** Opens a stream outside of transactions. @param logged the same stream, read from the log */
  open(logged: AnyStream, rows: ReadRow): AnyStream {
    const { name, head } = logged;
    if (!this.includes(name)) return logged;
    const { events, skippedEvents, rules } = this.#settings;
    // Distinguish the stream from a later one of the same name by its last event's offset or, if deleted, its start.
    const identity = (): unknown => rows(EVENTS_TABLE, [name, head])?.['offset'] ?? -streamRow(rows, name, head).start;
    const opened = identity();
    const isGone = (): boolean => hasForgottenStream(this.#metadata.sequences) && identity() !== opened;
    const source = { name, head, events, skippedEvents, rules, rows, isGone };
    return new StateStream({ ...source, older: logged, own: [], truncated: () => 1 });
  }

  openIn(logged: AnyStream, rows: ReadRow, own: readonly AnyStreamEvent[], truncated: () => number): AnyStream {
    const { name, head } = logged;
    const { events, skippedEvents, rules, machine } = this.#settings;
    if (!this.includes(name)) {
      if (machine === undefined) return logged;
      return machine.release === undefined ? new LocalStream(logged, machine.halt) : unreadableStream(logged);
    }
    const older = machine === undefined ? logged : undefined;
    return new StateStream({ name, head, events, skippedEvents, rules, rows, older, own, truncated });
  }

  /** Records in the transaction's batch any `streamsAsState` prefixes that the log does not have yet. */
  recordPrefixes(tx: OpenTransaction, prefixes = this.#own): void {
    this.checkOption();
    const recorded = this.#metadata.streamPrefixes;
    for (const prefix of prefixes) if (!recorded.includes(prefix)) recordStreamPrefix(tx, prefix);
  }

  /** Stores the events and truncations of a transaction. Returns the given changes, followed by those that it made. */
  record(tx: OpenTransaction, changes: readonly AnyChange[]): readonly AnyChange[] {
    const { engine, events = [] } = tx;
    const { savepoint } = engine;
    for (const event of events) {
      const { stream } = event;
      if (stream !== undefined && this.includes(stream)) addEvent(tx, this.rowOf(stream, streamEvent(tx, event)));
    }
    for (const [stream, before] of truncationsOf(tx)) truncateStream(tx, stream, before);
    for (const stream of forgottenBy(tx)) removeStream(tx, stream);
    return engine.savepoint === savepoint ? changes : changes.concat(engine.changes(changeOf, savepoint));
  }

  rowOf(stream: string, { position, offset, at, id, meta, type, data }: AnyStreamEvent): EventRow {
    const version = this.#settings.events.get(type)!.migrations.length + 1;
    return { stream, position, offset, at, id, meta, type, version, data };
  }
}
