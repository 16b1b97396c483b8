import type { Member } from './consensus.js';

/** A member's status, from its latest report to the leader. */
export interface MemberStatus extends Member {
  /** False if the leader has not heard from the member for some seconds. Other fields are then missing or outdated. */
  readonly isReachable: boolean;
  /** The version of Node that runs the member. */
  readonly nodeVersion?: string;
  readonly state?: NodeStatus['state'];
  readonly problem?: string;
  readonly certificateExpiresAt?: number;
  readonly waitingFor?: string;
  readonly appliedIndex?: number;
  /** The number of batches by which the member lags behind the leader. */
  readonly lag?: number;
  /** The member's clock minus the leader's, in ms. Network latency lowers this value. */
  readonly clockSkewMs?: number;
  /** The offsets of its local named consumers, except those whose batches are lost. */
  readonly consumers?: Readonly<Record<string, number>>;
  /** The option `release` of the member. */
  readonly release?: number;
  /** As in {@link NodeStatus}. Both are missing if the member runs memoir 0.14. */
  readonly releaseId?: string;
  readonly releaseState?: NodeStatus['releaseState'];
  /** Why the member has halted. */
  readonly halted?: string;
  /** The index before which `deleteHistory` has deleted the member's history; 0 if nothing was deleted. */
  readonly deletedBefore?: number;
  /** The index of the last erasure whose values the member has removed from all its files; 0 if there was none. */
  readonly erasedBefore?: number;
}

/** A projection whose tables throw `ProjectionStale` until the leader has built it. */
export interface NodeRebuild {
  readonly projection: string;
  /** `waiting`: for another projection, or for a leader. */
  readonly state: 'waiting' | 'building' | 'failed';
  /** The share of the batches or rows that the leader has folded, from 0 to 1. */
  readonly progress: number;
  /** Why the last attempt has failed, in words that may change. */
  readonly problem?: string;
}

/** The state of a node, as plain data. */
export interface NodeStatus {
  readonly id: string;
  /** The version of Node that runs this node, such as `26.15.0`. */
  readonly nodeVersion?: string;
  /**
   * `starting`: it has not caught up with a leader yet. `stale`: it has not caught up for `staleAfterMs`, its disk is
   * stalled, or the data do not fit its release. `halted`: it applies no entries, for the reason in `halted`.
   */
  readonly state: 'starting' | 'running' | 'stale' | 'halted' | 'closed';
  readonly halted?: string;
  /** Why the node is `starting` or `stale`, in words that may change. */
  readonly problem?: string;
  /** When the node's certificate expires, or that of its authority if that is earlier, in ms since 1970. */
  readonly certificateExpiresAt?: number;
  /** What the node needs of the cluster before it applies more batches: the history from the leader. */
  readonly waitingFor?: string;
  /** The id of the leader; undefined if the node knows of none. */
  readonly leader: string | undefined;
  /** The option `release` of this node. */
  readonly release: number;
  /** A digest of this node's definitions and of the option `release`. It differs between releases. */
  readonly releaseId: string;
  /**
   * `active`: the deploy of this node's release is complete. `pending`: it is not, or the node has not caught up yet.
   * `replaced`: a later deploy is complete, and this release leads again only if a majority of the voters runs it.
   */
  readonly releaseState: 'pending' | 'active' | 'replaced';
  /** Present while a member has other definitions than the log, as during a deploy. */
  readonly activation?: {
    /** The option `release` of that member. */
    readonly release: number;
    readonly releaseId?: string;
    /**
     * `running`: a new leader prepares the data, and commands wait. `failed`: the data do not fit the release, so keep
     * the `awaited` voters running; or the leader has a replaced release, and no other member can lead.
     */
    readonly state: 'waiting' | 'running' | 'failed';
    /** The voters that still run the release of the log. The deploy is complete when they have stopped. */
    readonly awaited: readonly string[];
    /** What delays or prevents the deploy, in words that may change. */
    readonly problem?: string;
  };
  /** Present while projections of the leader's release are yet to be built, or to be verified by this node. */
  readonly rebuilds?: readonly NodeRebuild[];
  readonly appliedIndex: number;
  /** The members, as last reported by the leader. */
  readonly members: readonly MemberStatus[];
}
