import type { BatchReader } from '../../log/history/archive.js';
import type { AnyBatch, AnyChange, AnyEvent } from '../../log/batch.js';
import type { Abort } from '../../platform/async/abort.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { EncodingParts } from '../../snapshots/encoding/encoding-feature.js';
import type { LookAhead } from './look-ahead.js';
import type { ReplayWarning } from './merge-types.js';

export const FORK_LINK = Symbol.for('memoir.forkLink');

export type HasForkLink<Parts> = { readonly [FORK_LINK]: ForkLink<Parts> };

/** What merges and replays need of a fork. */
export interface ForkLink<Parts = EncodingParts> {
  /** The parent store. Compare it by identity to check that a store is this fork's parent. */
  readonly parent: Parts;
  readonly parts: Parts;
  /** True if the fork was given definitions of its own. */
  readonly isConverted: boolean;
  /** The parent's offset that merges compare with. It begins at the origin, and a replay moves it forward. */
  base: number;
  /** The fork's own head when `base` was set. */
  headAtBase: number;
  readonly sequencesAtOrigin: ReadonlyMap<string, number>;
  /** True once the fork has tried to fire a timer by its own clock. A replay only repeats the parent's firings. */
  hasFiredTimers: boolean;
  /** True if one of those timers had a command. */
  hasRunTimerCommands: boolean;
  /** Set once the fork's clock was advanced. */
  lookAhead?: LookAhead;
  /** The warnings from all replays onto this fork. */
  readonly warnings: ReplayWarning[];
  /** The fork's events up to `headAtBase` that the parent has not emitted. */
  readonly newEvents: AnyEvent[];
  /** Replays the parent's later batches. Each replay sets it, bound to that replay's command handlers. */
  replayLater?: ReplayLater;
  /** Call after each wait. @throws `StoreClosed`; `LineageChanged` if the fork was restored */
  check(): void;
  /** Reads the parent's batches, also those after the origin, under the fork's definitions. */
  readonly parentBatches: (pacer: Pacer) => BatchReader;
  /** A batch of the parent under the fork's definitions. */
  readonly convert: (batch: AnyBatch) => AnyBatch;
  /** Copies the fork as of `headAtBase`, or its oldest retained state if later. The caller must close the copy. */
  copy(signal?: Abort): Promise<ForkLink<Parts>>;
  /** Another fork of the parent, with the same definitions. The caller must close it. */
  parentAt(offset: number, signal?: Abort): Promise<ForkLink<Parts>>;
  /** Sets the fork's clock, and fires no timers. A transaction is never dated before the previous one. */
  setTime(at: number): void;
  close(): void;
}

/** What a fork has done since its base. */
export interface ForkChanges {
  readonly base: number;
  readonly warnings: readonly ReplayWarning[];
  readonly changes: readonly AnyChange[];
  /** Excludes events that timers emitted. */
  readonly events: readonly AnyEvent[];
  /** Of several values of a sequence, the highest counts. */
  readonly sequences: readonly (readonly [name: string, last: number])[];
}

/** Replays the parent's batches after the end of a replay. It works on a copy, so the fork stays as it is. */
export interface LaterBatches {
  /** Replays the batches that are committed, in time slices. */
  read(): Promise<void>;
  /** Replays the rest at once, also pending batches. Returns false if that needs another `read`. */
  finish(): boolean;
  /** What is to be merged after the batches so far. */
  result(): ForkChanges;
  close(): void;
}

export type ReplayLater = (
  theirs: ForkChanges,
  options: { readonly catchUp: boolean; readonly signal: Abort | undefined },
) => Promise<LaterBatches>;
