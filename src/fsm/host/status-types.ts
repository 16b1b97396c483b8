import type { Member } from './consensus.js';
import type { ClusterDispute, MemberAgreement } from './divergence/divergence-types.js';
import type { MemberErasureStatus } from './erasure-types.js';

/** A member's status, from its latest report to the leader. */
export interface MemberStatus extends Member, MemberAgreement, MemberErasureStatus {
  /** False if the leader has not heard from the member for some seconds. Other fields are then missing or outdated. */
  readonly isReachable: boolean;
  /** The version of Node that runs the member. */
  readonly nodeVersion?: string;
  readonly state?: NodeStatus['state'];
  readonly problem?: string;
  readonly certificateExpiresAt?: number;
  readonly waitingFor?: string;
  readonly appliedIndex?: number;
  /** The number of entries by which the member lags behind the leader. */
  readonly lag?: number;
  /** The member's clock minus the leader's, in ms. Network latency lowers this value. */
  readonly clockSkewMs?: number;
  /** The offsets of its local named consumers, except those whose batches are lost. */
  readonly consumers?: Readonly<Record<string, number>>;
  /** The release that is active on the member. */
  readonly release?: number;
  /** The releases that the member's program defines. */
  readonly releases?: readonly number[];
  /** The `checksum` of each of those releases that has one, by its number. */
  readonly checksums?: Readonly<Record<number, string>>;
  /** Why the member has halted. */
  readonly halted?: string;
  /** The index before which `deleteHistory` has deleted the member's history; 0 if nothing was deleted. */
  readonly deletedBefore?: number;
}

/** A projection whose tables throw `ProjectionStale` until the leader has built it. */
export interface NodeRebuild {
  readonly projection: string;
  /** `waiting`: for another projection, or for a leader. */
  readonly state: 'waiting' | 'building' | 'failed';
  /** The share of the batches or rows that the leader has folded, from 0 to 1. */
  readonly progress: number;
  /** Why the last attempt has failed, or why the leader cannot begin, in words that may change. */
  readonly problem?: string;
}

/** The state of a node, as plain data. */
export interface NodeStatus extends MemberAgreement {
  readonly id: string;
  /** The version of Node that runs this node, such as `24.1.0`. */
  readonly nodeVersion?: string;
  /**
   * `starting`: it has not caught up with a leader yet. `stale`: it has not caught up for `staleAfterMs`, its disk is
   * stalled, or `onDivergence` has stopped it. `halted`: it applies no entries, for the reason in `halted`.
   */
  readonly state: 'starting' | 'running' | 'stale' | 'halted' | 'closed';
  readonly halted?: string;
  /** Why the node is `starting` or `stale`, in words that may change. */
  readonly problem?: string;
  /** Present while `onDivergence` stops the node: true if it would be `running` otherwise, as a rollout needs. */
  readonly isCaughtUp?: boolean;
  /** When the node's certificate expires, or that of its authority if that is earlier, in ms since 1970. */
  readonly certificateExpiresAt?: number;
  /** What the node needs of the cluster before it applies more entries, such as the history from the leader. */
  readonly waitingFor?: string;
  /** The id of the leader; undefined if the node knows of none. */
  readonly leader: string | undefined;
  /** The active release; 0 before the first one. */
  readonly release: number;
  /** Present while a member has a release that is not active yet. */
  readonly activation?: {
    readonly release: number;
    /** `running`: commands wait. `failed`: the state cannot be converted, and the leader awaits `activate()`. */
    readonly state: 'waiting' | 'running' | 'failed';
    /** What delays or prevents the activation, in words that may change. */
    readonly problem?: string;
  };
  /** Present while projections of the active release are yet to be built. */
  readonly rebuilds?: readonly NodeRebuild[];
  readonly appliedIndex: number;
  /** Present on all nodes while members differ, and no majority decides. */
  readonly dispute?: ClusterDispute;
  /** The members, as last reported by the leader. */
  readonly members: readonly MemberStatus[];
}
