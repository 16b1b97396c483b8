import type { Commands } from '../../commands/command-types.js';
import type { Abort } from '../../platform/async/abort.js';
import type { Batch, Change, Meta } from '../../log/batch.js';
import type { Skipped } from '../../log/history/skipped.js';
import type { DomainEvent, Events as EventSchemas, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Fork } from '../../store/types/writable-store.js';
import type { IncompleteReason } from '../../commands/recorded-commands/stored-record.js';
import type { MergeConflict, ReplayWarning, ResolveConflict } from '../../corrections/merge/merge-types.js';
import type { RecordedOutcome } from '../../commands/recorded-commands/recorded-command.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { Entry } from '../../fsm/types.js';
import type { User } from '../../commands/sessions/caller.js';

/** Options of `replay`. */
export interface ReplayOptions<S extends Tables, E extends EventSchemas = NoEvents> {
  /** A fork of the store. The replay starts at the fork point, or where the fork's last replay ended. */
  readonly onto: Fork<S, E>;
  /** All commands of the program, with the handlers to try. */
  readonly commands: NoInfer<Commands<S, E>>;
  /** The last batch to replay: an offset or a time. By default, the newest when the replay begins. */
  readonly to?: number | Date;
  /** For a state machine without records: the entries of its replicated log, in order. Earlier ones are skipped. */
  readonly entries?: Iterable<Entry> | AsyncIterable<Entry>;
  /**
   * Tables, event types or fields, such as `orders.total`, that are expected to differ and are not compared.
   *
   * A merge still writes what this option lists.
   */
  readonly ignore?: readonly string[];
  /** Returns true for the batch of a command that must not run again. Its original changes are merged. */
  readonly exclude?: (batch: Batch<S, E>) => boolean;
  /** How many `nextId` values to skip before the replay's extra ids, so that the store can use them; 0 by default. */
  readonly idGap?: number;
  /**
   * Decides a conflict between the fork (`ours`) and a batch that is merged (`theirs`), as in `merge`. Without a
   * decision, the values of the batch win, and the conflict is reported.
   */
  readonly resolve?: (conflict: MergeConflict<S, E>, batch: Batch<S, E>) => ReturnType<ResolveConflict<S, E>>;
  /**
   * The maximum length of each list in the report; 100 by default. The counts are always complete. Pass `Infinity` if
   * you compute corrections, such as refunds, from the report's `rows`.
   */
  readonly listMax?: number;
  /** Called with every difference, also beyond `listMax`. If it returns a promise, the replay waits for it. */
  readonly onDifference?: (difference: ReplayDifference<S, E>) => unknown;
  /** Called between time slices, and after the last batch. */
  readonly onProgress?: (progress: ReplayProgress) => void;
  /** Stops the replay between two batches. Another replay onto the same fork continues there. */
  readonly signal?: Abort;
}

/** The number of commands in a replay, by result. */
export interface CommandCounts {
  /** Commands that ran again. */
  readonly replayed: number;
  /** Replayed commands whose outcome, changes or events differ. */
  readonly different: number;
  /** Commands that could not run again, so their original changes were merged. */
  readonly merged: number;
}

/** The totals of a replay. */
export interface ReplayCounts extends CommandCounts {
  /** The merged commands whose name, version or input `commands` cannot read. */
  readonly unsupported: number;
  /** The merged batches, with or without a command, that had conflicts or a different result in the fork. */
  readonly differentBatches: number;
}

/** The argument of `onProgress`. */
export interface ReplayProgress {
  /** The offsets of the first and the last batch of the range. */
  readonly from: number;
  readonly to: number;
  /** The offset of the last replayed batch. */
  readonly offset: number;
  readonly counts: ReplayCounts;
}

/** The result of `replay`. Its lists end after `listMax` items. */
export interface ReplayReport<S extends Tables, E extends EventSchemas = NoEvents> {
  /** `untested` if nothing differs, but no command ran, or a command needed a user field that was not recorded. */
  readonly verdict: 'same' | 'different' | 'untested';
  /** The offsets of the first and the last batch of the range. */
  readonly from: number;
  readonly to: number;
  /** `rows` counts the rows in which the final states differ. `overwrites` is absent if there are none. */
  readonly counts: ReplayCounts & { readonly rows: number; readonly overwrites?: number };
  /** The counts by command name. */
  readonly commands: Readonly<Record<string, CommandCounts>>;
  readonly differences: readonly ReplayDifference<S, E>[];
  /** The commands that could not run again. */
  readonly merged: readonly MergedCommand[];
  /** What the verdict does not cover, by command and cause. The list is never truncated, and is absent if empty. */
  readonly skipped?: readonly Skipped[];
  /** The difference of the final states: `before` is the row of the store at `to`, and `after` that of the fork. */
  readonly rows: readonly Change<S>[];
  /** The corrections that later commands have cancelled; absent if there are none. They refuse a merge. */
  readonly overwrites?: readonly ReplayOverwrite[];
  /** The first warning of each kind, across all replays onto this fork. */
  readonly warnings: readonly ReplayWarning[];
}

/**
 * A field that the replay had corrected, until a command wrote the old value back, as a form that sends all its fields
 * does. Originally, the command left the field unchanged. To keep the correction, `exclude` its batch and replay
 * again, until none is listed: an overwrite hides later ones of its field. If `field` is a path, such as `ship.fee`,
 * also `resolve` the conflict in the outer field.
 */
export interface ReplayOverwrite {
  /** The offset of the batch in the store, and the name of its command. */
  readonly offset: number;
  readonly command: string;
  readonly table: string;
  readonly key: unknown;
  readonly field: string;
  /** The values of the field in the fork, before and after the command. */
  readonly corrected: unknown;
  readonly written: unknown;
}

/** A value from the store, and its counterpart in the fork. */
export interface OriginalAndReplayed<A> {
  readonly original: A;
  readonly replayed: A;
}

/** A command that has run again. */
export interface ReplayedCommand {
  readonly name: string;
  readonly input: unknown;
  /** Undefined for an entry of a state machine that has not come through a server. */
  readonly user: User | undefined;
}

/** A batch whose result in the fork differs from its result in the store. */
export interface ReplayDifference<S extends Tables, E extends EventSchemas = NoEvents> {
  /** The offset, time and `meta` of the batch in the store. */
  readonly offset: number;
  readonly at: number;
  readonly meta: Meta;
  /** Undefined if the batch was merged. */
  readonly command: ReplayedCommand | undefined;
  /** Undefined if the outcomes agree. A merged batch is `rejected` if it violates a constraint in the fork. */
  readonly outcome: OriginalAndReplayed<RecordedOutcome> | undefined;
  /** The rows that were changed differently. */
  readonly changes: readonly ChangeDifference<S>[];
  /** All events of both sides; undefined if they agree. */
  readonly events: OriginalAndReplayed<readonly DomainEvent<E>[]> | undefined;
  /** The conflicts of a merged batch that `resolve` has not decided. */
  readonly conflicts: readonly MergeConflict<S, E>[];
}

/** The original and the replayed change to one row. A side that did not change the row is undefined. */
export type ChangeDifference<S extends Tables> = OriginalAndReplayed<Change<S> | undefined>;

/**
 * Why a command could not run again, besides an incomplete record. `unrecorded`: its batch has no record. `user`: its
 * handler reads a field of the user that was not recorded. `history`: it reads events that are no longer retained.
 * `removed`: `commands` lacks its name. `version`: no upcast reads its input. `input`: the schema of its version
 * refuses it. `excluded`: by the option `exclude`. `timer`: a timer has run it.
 */
export type MergedReason =
  | IncompleteReason
  | 'unrecorded'
  | 'timer'
  | 'user'
  | 'history'
  | 'removed'
  | 'version'
  | 'input'
  | 'excluded';

/** A command that could not run again. Its original changes were merged into the fork. */
export interface MergedCommand {
  readonly offset: number;
  readonly name: string;
  readonly reason: MergedReason;
  /** For the reason `user`: the field that the handler has read, or `*` if it has copied the user. */
  readonly field?: string;
}
