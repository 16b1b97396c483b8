import type { Meta } from '../../../log/batch.js';

/** Runs work on the leader, after it has applied all entries, and while it accepts none that would make a batch. */
export type RunExclusive = <A>(work: (proposer: Proposer) => Promise<A>) => Promise<A>;

/** Lets the work of a `RunExclusive` propose one write set. */
export interface Proposer {
  /** The time of the entry, in ms since 1970. */
  readonly at: number;
  /** What the entry adds to the `meta` of its batch, with an estimate of its index. */
  readonly meta: Meta;
  /** Resolves when this node has applied the batch. @throws (rejects) `LogRefused`, `OutcomeUnknown` */
  readonly propose: (writeSet: Uint8Array) => Promise<void>;
}
