import type { Tables } from '../../core/facade.js';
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
   * on the leader. All members must be running. It begins with a dry run, so a refusal does not pause writes. They
   * pause while the history is rewritten and copied.
   *
   * The leader erases in a copy of its folder, every member stores the result, and then all switch to it. Raise
   * `timeoutMs` if that needs more than a minute. A command whose own time limit ends meanwhile fails with
   * `LogRefused`, and has not run. Reads continue. The leader needs memory for a second copy of its state, and free
   * space of three times its folder. The others need room for one copy. All members get the leader's history.
   *
   * The lineage and every offset stay, so streams and subscriptions see the erasure as on a single store. A delivery of
   * an effect that the pause interrupts is repeated, with the same key. Backups replace their files at the next update.
   *
   * After `OutcomeUnknown`, the row is erased if the message says so, but a member has yet to delete its old files. It
   * does so when it returns, and then reports `erasedBefore` in `node.status().members`. If it never returns, remove
   * it, and destroy its folders. Otherwise, repeat the call on the new leader.
   *
   * @returns the receipt, once every member has replaced its files, and those of its consensus library
   * @throws (rejects) the errors of `store.erase`, `LogRefused` or `WaitAborted` if nothing was erased;
   *   `OutcomeUnknown`
   */
  erase<N extends keyof S & string>(row: ErasedRow<S, N>, options?: NodeEraseOptions<S, N>): Promise<ErasureReceipt>;
}
