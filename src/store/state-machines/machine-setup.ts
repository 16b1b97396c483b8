import type { AnyBatch } from '../../log/batch.js';
import { definitionsIn, replaceDefinitions, type Digests } from '../../log/system-catalog/definitions.js';
import type { NamedLimits } from '../../log/system-catalog/limits.js';
import { recoveredLineages } from '../../log/system-catalog/recoveries.js';
import type { Sequences } from '../../log/system-catalog/sequences.js';
import { show } from '../../platform/errors.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { sizeOf } from '../../codecs/values/plain-data.js';
import { storedEvent } from '../../commands/events/stored-event.js';
import { rowsOf, streamRow, type EventRow } from '../../commands/events/stream-state/stream-tables.js';
import { addOlderEvents, type OlderEvents } from '../../commands/events/stream-state/stream-writes.js';
import { PublicTransaction } from '../../txn/transaction.js';
import { findBatch } from '../../txn/metadata/find-batch.js';
import { LoggedLimits } from './logged-limits.js';
import { NO_LIMITS } from '../../changes/effects/outbox-change.js';
import type { MachineDefinitions } from './machine-digests.js';
import type { MachineParts } from './machine-parts.js';
import { MachineTimers } from './machine-timers.js';
import type { PurityWatch } from './purity-watch.js';
import { RecordedDefinitions } from './recorded-definitions.js';
import { RuleSwitch } from '../upgrade/rule-switch.js';

/** The options of a node that must be the same on all of them. */
interface Settings {
  readonly streams: readonly string[];
  readonly limits: NamedLimits;
}

/** The approximate size of the events in one entry. Consul limits its Raft entries to 512 KiB, etcd to 1.5 MiB. */
const PORTION_BYTES = 2 ** 17;

/** What the setup entries of a state machine read and write in its store. */
export class MachineSetup {
  readonly timers: MachineTimers;
  readonly purityWatch: PurityWatch | undefined;
  /** Undefined if a release decides the rules. */
  readonly rules: RuleSwitch | undefined;
  readonly #parts: MachineParts;
  readonly #limits: LoggedLimits;

  constructor(parts: MachineParts) {
    this.#parts = parts;
    const { unrecordedRules } = parts.settings.machine ?? {};
    this.rules = unrecordedRules && new RuleSwitch(parts, unrecordedRules);
    this.timers = new MachineTimers(parts);
    this.purityWatch = parts.settings.purityWatch;
    this.#limits = new LoggedLimits(parts);
  }

  /** The sequences that are settings. */
  get settings(): Sequences {
    return this.#parts.metadata.settings;
  }

  /** Makes transactions adhere to the limits that the log has now. */
  adoptLimits(): void {
    this.#limits.adopt();
  }

  /**
   * Reads a batch synchronously. The caller must not modify it. @throws `OffsetCompacted`
   */
  batchAt(offset: number): AnyBatch {
    return this.#parts.retained.at(offset);
  }

  /** Like `batchAt`, for the id of a transaction. See `store.batchOf`. */
  batchOf(id: string): AnyBatch | undefined {
    return findBatch(id, this.#parts.metadata, this.#parts.retained);
  }

  /** True if the state is a backup that no entry has followed yet. */
  get isAtBackup(): boolean {
    return this.#parts.metadata.newest?.meta['index'] === 0;
  }

  /**
   * The lineage that all members of the cluster have in common; undefined if there is none. A bare machine without the
   * option `lineage` has a random one, or that of the snapshot that it has restored, until its cluster loads a backup.
   */
  get clusterLineage(): string | undefined {
    const { log, settings } = this.#parts;
    const { bare } = settings.machine!;
    return bare === undefined || this.hasReusedIndexes ? log.lineage : bare.lineage;
  }

  /** True once the cluster has loaded a backup, or was recovered. */
  get hasReusedIndexes(): boolean {
    return recoveredLineages(this.#parts.metadata.settings).length > 0;
  }

  /** Identifies the current state, for an entry that must follow exactly this one. */
  get state(): { readonly lineage: string; readonly offset: number; readonly hash: string | undefined } {
    const { log, metadata } = this.#parts;
    return { lineage: log.lineage, offset: log.head, hash: metadata.hash?.at(log.head) };
  }

  /** The state hash after a batch; undefined if the store no longer has it, or keeps none. */
  hashWordsAt(offset: number): Uint32Array | undefined {
    return this.#parts.metadata.hash?.wordsAt(offset);
  }

  /** The time of a batch that is retained, or that precedes the oldest one. */
  timeOf(offset: number): number {
    return this.#parts.log.timeOf(offset);
  }

  compareDefinitions(definitions: MachineDefinitions): RecordedDefinitions {
    return new RecordedDefinitions(this.#parts, definitions);
  }

  /** Adds digests to those in the log, or replaces them. No limit can refuse that. */
  recordDefinitions(tx: object, digests: Digests, replaces: boolean): void {
    const open = PublicTransaction.openOf(tx as PublicTransaction);
    open.limits = NO_LIMITS;
    replaceDefinitions(open, replaces ? digests : { ...definitionsIn(this.#parts.metadata.settings), ...digests });
  }

  /** The limits and stream prefixes of this node; undefined if the log already records them. */
  unloggedSettings(): Settings | undefined {
    const { settings, metadata } = this.#parts;
    const streams = (settings.streamPrefixes ?? []).filter((prefix) => !metadata.streamPrefixes.includes(prefix));
    const { own, logged } = this.#limits;
    return streams.length === 0 && equalPlain(own, logged) ? undefined : { streams, limits: own };
  }

  recordSettings(tx: object, { streams, limits }: Settings): void {
    const { settings, streamState } = this.#parts;
    if (streams.length > 0 && settings.streamPrefixes === undefined) {
      const problem = 'makes streams part of the state, but this node has no option `streamsAsState`';
      throw settings.machine!.halt(problem, 'Restart it with that option');
    }
    const open = PublicTransaction.openOf(tx as PublicTransaction);
    streamState.recordPrefixes(open, streams);
    this.#limits.record(open, limits);
  }

  /**
   * The events that this node's log has, but the `streamsAsState` tables lack, in chunks. Returns all chunks at once,
   * because the entries that replicate them evict old batches from that log.
   */
  olderEvents(): readonly (readonly OlderEvents[])[] {
    const portions: OlderEvents[][] = [];
    let bytes = Infinity;
    for (const [stream, head] of this.#parts.metadata.streams) {
      for (const part of this.#olderEventsOf(stream, head)) {
        const size = sizeOf(part);
        if (bytes + size > PORTION_BYTES) {
          bytes = 0;
          portions[portions.length] = [];
        }
        portions.at(-1)!.push(part);
        bytes += size;
      }
    }
    return portions;
  }

  /** Yields a stream's older events in chunks, newest first, so that applying them in order leaves no gap. */
  *#olderEventsOf(stream: string, head: number): Generator<OlderEvents> {
    const { streamState, openStream, engine } = this.#parts;
    if (!streamState.includes(stream)) return;
    const { start, floor } = streamRow(rowsOf(engine), stream, head);
    const logged = openStream(stream, head, []);
    const from = Math.max(start, logged.floor);
    let to = floor - 1;
    let bytes = 0;
    let events = [] as EventRow[];
    for (const event of logged.read({ from, to, reverse: true })) {
      events.push(streamState.rowOf(stream, event));
      bytes += sizeOf(events.at(-1));
      if (bytes < PORTION_BYTES) continue;
      yield { stream, from: event.position, to, events };
      to = event.position - 1;
      bytes = 0;
      events = [];
    }
    if (from <= to) yield { stream, from, to, events };
  }

  addOlderEvents(tx: object, portion: readonly OlderEvents[]): void {
    const { streamState } = this.#parts;
    for (const part of portion) {
      if (!streamState.includes(part.stream)) continue;
      addOlderEvents(PublicTransaction.openOf(tx as PublicTransaction), {
        ...part,
        events: part.events.map((one) => this.#current(one)),
      });
    }
  }

  /** Converts an event that an older program has proposed. One of a type that is not defined stays as it is. */
  #current(row: EventRow): EventRow {
    const { events, machine } = this.#parts.settings;
    const definition = events.get(row.type) ?? [...events.values()].find(({ aliases }) => aliases.includes(row.type));
    if (definition === undefined) return row;
    const version = definition.migrations.length + 1;
    if (row.version > version)
      throw machine!.halt(`has events of a newer version of ${show(row.type)}`, 'Deploy the code that defines it');
    const { type, data } = storedEvent(events, row);
    return { ...row, type, version, data };
  }
}
