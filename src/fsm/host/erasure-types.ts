import type { Position, Tables } from '../../core/facade.js';
import type { ErasedRow, EraseOptions, ErasureReceipt } from '../../store/facade.js';
import type { WaitOptions } from '../types.js';

/** Options of `node.erase`. */
export interface NodeEraseOptions<S extends Tables, N extends keyof S & string>
  extends EraseOptions<S, N>, WaitOptions {
  /** The time limit of the call, and so of the pause in writes, in ms. Default: 60,000. */
  readonly timeoutMs?: number;
}

/** A row in a list for `node.erase`. Its own options replace those of the call. */
export type NodeErasedRow<S extends Tables, N extends keyof S & string = keyof S & string> = {
  [Name in N]: ErasedRow<S, Name> & Pick<EraseOptions<S, Name>, 'fields' | 'texts' | 'eraseIn' | 'keep'>;
}[N];

/** What a member reports about erasures. */
export interface MemberErasureStatus {
  /** The index of the last erasure or repair whose old values the member has removed from all its files. */
  readonly erasedBefore?: number;
  /** Present while an erasure or a repair is prepared. */
  readonly erasure?: {
    /** Only on the leader: the end of the erased history. */
    readonly offered?: Position;
    /** The lineage of the history that the member has stored, unless it has a `problem`. */
    readonly answered?: string;
    readonly problem?: string;
  };
}

export interface NodeEraseMethod<S extends Tables> {
  /**
   * Erases several rows in order, with one pause in writes. Either all are erased, or none.
   *
   * A row can have its own `fields`, `texts`, `eraseIn` and `keep`, which replace those of the call. Each row still
   * takes its own pass over the history, so a longer list needs a longer pause.
   *
   * @returns a receipt for each row
   * @throws (rejects) as for one row
   */
  erase<N extends keyof S & string>(
    rows: readonly (NodeErasedRow<S, N> & { readonly table: N })[],
    options?: NodeEraseOptions<S, N>,
  ): Promise<ErasureReceipt[]>;
  /**
   * Erases a row, or some of its fields, from the state and the history of all members, as `store.erase` does. Call it
   * on the leader, which needs a `log`. All members must be running. It begins with a dry run, so a refusal does not
   * pause writes. They pause while the history is rewritten and copied. The cluster then has a new lineage. Streams of
   * events continue in it, as do those with `initial` or `markers`.
   *
   * The leader erases in a copy of its folder, every member stores the result, and then all switch to it. Raise
   * `timeoutMs` if that needs more than a minute. A command whose own time limit ends meanwhile fails with
   * `LogRefused`, and has not run. Reads continue. The leader needs a folder, memory for a second copy of its state,
   * and free space of three times its folder. The others need room for one copy. All members get the leader's history,
   * and one without a folder keeps only the state.
   *
   * Every offset stays. Afterwards:
   *
   * - Timers and effects continue. A delivery that the pause interrupts is repeated, with the same key.
   * - Streams of only events, or with `initial` or `markers`, also continue from a position that you saved before.
   * - Other streams and their saved positions fail with `LineageChanged`. One that feeds a replica fails or resets.
   *   Clients reload.
   * - Other subscriptions with a `name`, and without `after`, continue when they subscribe again.
   * - The ids of messages stay the same, and backups replace their files at the next update.
   *
   * A node without a folder lacks the erasure's batches, so its streams end or reset as after a restore.
   *
   * The message of `OutcomeUnknown` names one of two cases:
   *
   * - A member has yet to delete its old files. It does so when it returns, and then reports `erasedBefore` in
   *   `node.status().members`. If it never returns, remove it, and destroy its folders.
   * - The switch has failed, and no leader has confirmed it in time. If the node has stopped, start it again. If it
   *   halts, delete its folders, and let it join again. Then repeat the call on the new leader.
   *
   * @returns the receipt, once every member has replaced its files, and those of its consensus library
   * @throws (rejects) the errors of `store.erase`, `LogRefused` or `WaitAborted` if nothing was erased;
   *   `OutcomeUnknown` if no leader confirms the switch, or a member has yet to delete its old files
   */
  erase<N extends keyof S & string>(row: ErasedRow<S, N>, options?: NodeEraseOptions<S, N>): Promise<ErasureReceipt>;
}

export interface NodeRepairMethod {
  /**
   * Gives every member the state and the history of this node, which ends all disputes and verdicts. What the other
   * members have computed differently is lost. Activate the fix first, or the members diverge again.
   *
   * The node takes the leadership. Commands, timers and effects then pause while its history is copied, with the same
   * needs of memory and disk as `erase`. A failure, a timeout or a change of the leader ends the pause. Afterwards:
   *
   * - Timers and effects continue. A delivery that the pause interrupts is repeated, with the same key.
   * - The lineage is new. Streams and saved positions fail with `LineageChanged`, and clients reload. The target of a
   *   subscription with `after` may have discarded events in place of the cluster's, and no node knows since when. So
   *   its error names the oldest batch as `from`. Events then repeat, and the discarded ones stay in the target.
   * - The cluster's subscriptions continue from their positions, and reload copies with `initial`. Events that another
   *   member has delivered are not repeated.
   * - Backups replace their files at the next update, as after an erasure.
   *
   * This node needs a `log`, a vote, all commands, and no verdict. All members must be running. If one has older
   * history than this node, delete that first, with `deleteHistory`.
   *
   * @param options `timeoutMs` limits the call, and so the pause. Default: 60,000
   * @throws (rejects) `LogRefused` or `WaitAborted` if nothing was changed; `OptionInvalid` without a `log`;
   *   `OutcomeUnknown` as for `erase`
   */
  repair(options?: WaitOptions & { readonly timeoutMs?: number }): Promise<void>;
}
