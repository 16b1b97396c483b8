// What the server, state machines and tools need of a store beyond its public methods.
//
// The keys come from `Symbol.for`, since a store and its caller can belong to two copies of memoir. The store's copy
// may be the newer one, so a key keeps its name and its type, and a new need gets a new key. An older store is not
// supported.

import type { Observable } from 'rxjs';

import type { RememberedOutcomes } from '../commands/remembered-outcomes.js';
import type { PastWork, PastWorkOptions } from '../history/read-at.js';
import type { BatchConverter } from '../history/recomputed/recomputed-changes.js';
import type { TimelineOptions, TimelinePoint } from '../history/timeline/timeline-types.js';
import type { Position } from '../log/position.js';
import type { Abort } from '../platform/async/abort.js';
import type { Steps } from '../platform/async/steps.js';
import type { MemoirError } from '../platform/errors.js';
import type { Warn } from '../platform/warnings.js';
import type { DurationHistogram } from '../platform/collections/duration-histogram.js';
import type { HasWrittenBatches } from '../corrections/undo/actor-stacks.js';
import type { CommandNames, CommandStacks } from '../corrections/undo/command-stacks.js';
import type { HasForkLink } from '../corrections/merge/fork-link.js';
import type { ErasableMirror } from '../corrections/erasure/storage/mirrors.js';
import type { OldData } from '../history/old-data.js';
import type { DeciderState, StreamFold } from '../commands/events/past-stream.js';
import type { ViewFacade } from '../engine/views/view.js';
import type { ConsumerAdmin } from '../changes/subscriptions/consumers/consumer-admin.js';
import type { TableVersion } from '../changes/subscriptions/positions/copy-validity.js';
import type { VerifiedSnapshot } from '../snapshots/verified-snapshot.js';
import type { AnyRowChange } from '../engine/history/row-history.js';
import type { OffsetRange } from '../log/history/archive.js';
import type { AnyBatch, ChangeKind } from '../log/batch.js';
import type { CurrentSchema } from '../codecs/evolution/current-schema.js';
import type { NotedProjection } from '../codecs/schema/writer-note.js';
import type { NameTrace } from '../codecs/schema-history/trace-name.js';
import type { RunAfterRebuilds } from '../projections/rebuild-queues.js';
import type { FullParts } from './full-parts.js';

export const COMMAND_STACKS = Symbol.for('memoir.commandStacks');
export const COMPACT = Symbol.for('memoir.compact');
export const CONSUMER_ADMIN = Symbol.for('memoir.consumerAdmin');
export const HISTOGRAMS = Symbol.for('memoir.histograms');
/** The key of a property of stores, which is true if `transact` returns a promise. */
export const IS_ASYNC = Symbol.for('memoir.isAsync');
export const IS_REWRITING = Symbol.for('memoir.isRewriting');
export const OLD_EVENTS = Symbol.for('memoir.oldEvents');
export const PAST = Symbol.for('memoir.past');
export const REMEMBERED_OUTCOMES = Symbol.for('memoir.rememberedOutcomes');
export const REQUIRE_CONFIRMATION = Symbol.for('memoir.requireConfirmation');
export const RUN_AFTER_REBUILDS = Symbol.for('memoir.runAfterRebuilds');
export const SETUP = Symbol.for('memoir.setup');
export const STORED_LAST_BATCH = Symbol.for('memoir.storedLastBatch');
export const WARN = Symbol.for('memoir.warn');

/** The internals of every store of `memoir`. */
export interface ReaderInternals {
  [HISTOGRAMS](): Histograms;
  [PAST](): PastReads;
  /** @throws `StoreClosed` */
  [SETUP](): StoreSetup;
}

/** Reads of the past that load only what they need. */
export interface PastReads {
  workAt<A>(point: number | Date | Position, work: PastWork<A>, options: PastWorkOptions): Steps<A>;
  /** By table: the offset before which its states are recomputed. */
  boundaries(): ReadonlyMap<string, number>;
  /** What a read-only store hides, since its definitions are older than the log. */
  newerNames(): readonly string[];
  converter(signal?: Abort): BatchConverter;
  /** Reads a batch synchronously from memory or a folder, without copying it. @throws `OffsetCompacted` */
  batchAt(offset: number): AnyBatch;
  batches(from: number, to: number): Promise<readonly AnyBatch[]>;
  /** Work for `workAt`. */
  readonly foldStream: <S>(view: ViewFacade, fold: StreamFold<S>) => Steps<DeciderState<S>>;
  /** True if a logged deletion only marks versions that an erasure has removed. */
  isRemoval(table: string, change: { readonly kind: ChangeKind; readonly offset: number }): boolean;
  /** @throws (rejects) `ProjectionStale` if `history` would refuse these changes of a row, which a scan has found */
  checkHistory(table: string, range: OffsetRange, changes: readonly Omit<AnyRowChange, 'id'>[]): Promise<void>;
  /** @throws `ProjectionStale` if the changes of a table may be wrong. */
  checkChanges(table: string): void;
  /** @throws `RebuildFailed` if the error is of a stale table whose build failed. */
  checkRebuild(error: unknown): void;
  /** The last position of each event stream, once no erasure is running. */
  streamHeads(): Promise<ReadonlyMap<string, number>>;
  timeline(query: (view: never) => unknown, options: TimelineOptions): Observable<TimelinePoint<unknown>>;
}

/** A store has these, and so has its log in memory, which a server reaches even through a user's wrapper. */
interface OutcomeInternals {
  [REMEMBERED_OUTCOMES](): RememberedOutcomes;
}

/** The internals of the stores that run transactions. */
export interface WriterInternals extends HasWrittenBatches {
  readonly [IS_ASYNC]: boolean;
  /** True while a call of `erase` or `restore` is pending, which delays `close`. */
  readonly [IS_REWRITING]: boolean;
  /** As `lastBatch`, without a copy of its changes. */
  [STORED_LAST_BATCH](): AnyBatch | undefined;
  [COMMAND_STACKS](names: CommandNames): CommandStacks;
  /** Reports a warning to the store's `onError`. */
  readonly [WARN]: Warn;
  [OLD_EVENTS](): OldData | undefined;
  /** Undefined if the store has no projections. */
  [RUN_AFTER_REBUILDS](): RunAfterRebuilds | undefined;
}

/** The internals of the read-only store of a state machine. */
export interface MachineInternals extends ReaderInternals {
  [COMPACT](before: number): unknown;
}

/** The internals of the stores that write to a durable log. */
export interface LoggedInternals {
  /** @throws `StoreClosed`, `OptionInvalid` */
  [CONSUMER_ADMIN](): ConsumerAdmin;
}

/** The internals of the stores on a shared log. */
export interface SharedInternals {
  /**
   * If the head of the log cannot be confirmed, transactions with this body reject with `LogRefused` instead of their
   * own error. Returns false if the log has one writer, which confirms nothing.
   */
  [REQUIRE_CONFIRMATION](body: (tx: never) => unknown): boolean;
}

export type StoreInternals = LoggedInternals &
  OutcomeInternals &
  SharedInternals &
  ReaderInternals &
  WriterInternals &
  MachineInternals &
  HasForkLink<FullParts>;

/** Casts a store to its internals. Any can be missing: it may be a user's `ReadableStore`, or not a store at all. */
export function internalsOf(store: unknown): Partial<StoreInternals> {
  return store ?? {};
}

/** The histograms behind the durations in `stats`. */
export interface Histograms {
  readonly durations?: Pick<DurationHistogram, 'listeners'>;
  readonly syncs?: Pick<DurationHistogram, 'listeners'> | undefined;
}

/** What a copy of the store, such as a mirror, must know of it. */
export interface StoreSetup {
  readonly schema: CurrentSchema;
  readonly retainsAll: boolean;
  readonly onError: (error: MemoirError) => unknown;
  /** Resolves when the batches no longer have the values of the store's `lastErasure`. */
  readonly whenErased: () => Promise<void>;
  /** Updates the store's `retainedFrom`, which another process may have moved. */
  readonly findFloor: () => Promise<void>;
  /** The store's `environment` option. */
  readonly environment?: string | undefined;
  /** Says how the log's environment differs from the store's, if it does. */
  readonly environmentMismatch: () => string | undefined;
  /** See copy-validity.ts. */
  readonly tableVersions: () => ReadonlyMap<string, TableVersion>;
  readonly tablesOutdatedBy: (batch: AnyBatch) => readonly string[];
  /** Reads a snapshot of the store with its codec. */
  readonly readSnapshot: (bytes: Uint8Array) => Promise<VerifiedSnapshot>;
  /** The name of that codec. */
  readonly codec: string;
  /** See `ErasedLineages.has`. */
  readonly isInErasedLineage: (batch: Position) => boolean;
  /** False if the store's data are only in memory. */
  readonly isStored: boolean;
  /** Resolves when a node has the lineage of its cluster. */
  readonly whenJoined: () => Promise<void>;
  /** Lets the store's erasures reach a mirror. */
  readonly addMirror: (mirror: ErasableMirror) => void;
  /** Throws if a mirror needs the option `environment`, and the store lacks it. */
  readonly checkEnvironment: () => void;
  /** Its projections, or with `storedDefinitions` those of the log's writer. */
  readonly projections: () => readonly NotedProjection[];
  /** Undefined for a store without a schema history. */
  trace(kind: 'tables' | 'events', name: string, field?: string): NameTrace | undefined;
}
