import type { Appended, EventSchemas, Position, Tables, Unchanged } from '../../core/facade.js';
import type { MergeOptions, MergePreview, UndoableResult, UndoOptions, UndoRange } from '../../store/facade.js';
import type { WaitOptions } from '../types.js';

/** The options of a store's method, with the limits of a call of a node. */
type OnNode<O> = Omit<O, 'signal'> &
  WaitOptions & {
    /** How long to wait for a leader, in ms. Default: 60,000. */
    readonly timeoutMs?: number;
  };

/** The store's `undo` and `merge`, after the node has caught up. A preview with `dryRun: true` works on any node. */
export interface CorrectionMethods<S extends Tables, E extends EventSchemas> {
  /** Shows what an undo would do, on any node. */
  undo<A = undefined>(
    target: UndoableResult | number | Position | UndoRange,
    options: OnNode<UndoOptions<S, E, A>> & { readonly dryRun: true },
  ): Promise<MergePreview<S, E>>;
  /**
   * Undoes a batch on all nodes, as `store.undo` does. Call it on the leader.
   *
   * To repeat it safely after `OutcomeUnknown`, pass an `id`.
   *
   * @param target the `offset` of the batch, which can differ from its `index`; or a range, with `merge: true`
   * @throws (rejects) the errors of `store.undo`; `LogRefused` on another node, naming the leader; `OutcomeUnknown`
   */
  undo<A = undefined>(
    target: number | Position | UndoRange,
    options?: OnNode<UndoOptions<S, E, A>>,
  ): Promise<Appended<S, A, E>>;
  /** Undoes a command or a correction by its result, or a batch. Does nothing for an unchanged result. */
  undo<A = undefined>(
    result: UndoableResult,
    options?: OnNode<UndoOptions<S, E, A>>,
  ): Promise<Appended<S, A, E> | Unchanged<undefined>>;
  // Listed twice, as in `UndoMethod`.
  /** Undoes the batch at an offset, or a range. */
  undo<A = undefined>(
    target: number | Position | UndoRange,
    options?: OnNode<UndoOptions<S, E, A>>,
  ): Promise<Appended<S, A, E>>;
  /** Shows what a merge would do, on any node. */
  merge(
    fork: { readonly origin: Position },
    options: OnNode<MergeOptions<S, E>> & { readonly dryRun: true },
  ): Promise<MergePreview<S, E>>;
  /**
   * Commits the changes of a fork on all nodes, as `store.merge` does. Call it on the leader. If another node has
   * become the leader since you made the fork, fork and replay again on that node.
   *
   * A fork is merged at most once, so you can repeat the call with the same fork after `OutcomeUnknown`.
   *
   * @param fork made by `store.fork` of this node
   * @throws (rejects) the errors of `store.merge`; `LogRefused` on another node, naming the leader; `OutcomeUnknown`
   */
  merge(
    fork: { readonly origin: Position },
    options?: OnNode<MergeOptions<S, E>> & { readonly dryRun?: false },
  ): Promise<Appended<S, undefined, E>>;
}
