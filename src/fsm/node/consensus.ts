import type { Entry, FsmSnapshot } from '../types.js';

import type { Subject } from 'rxjs';

/** A node of the cluster, as its consensus library knows it. */
export interface Member {
  readonly id: string;
  /** False for a node that gets the log, but does not count for a majority. */
  readonly isVoter: boolean;
}

/**
 * What a consensus library calls on its node. Of `apply`, `snapshot` and `restore`, make one call at a time, and wait
 * for its promise.
 */
export interface ConsensusListener {
  /**
   * Takes committed entries, in the order of the log. Leave out the entries that the library has written for itself.
   * After a start, deliver the newest snapshot and all entries after it: the node ignores what it has. Never rejects:
   * a node that cannot apply an entry halts, and takes no more snapshots.
   */
  apply(entries: readonly Entry[]): Promise<void>;
  /**
   * Captures the state, which is written while later entries are applied. Compact the log only after `persist` has
   * ended. Rejects if the node has halted, or waits for the history of its cluster.
   */
  snapshot(): Promise<FsmSnapshot>;
  /** Takes a snapshot in place of the entries that it covers. Rejects if the node cannot use it. */
  restore(source: Uint8Array | AsyncIterable<Uint8Array>): Promise<void>;
  /** Answers the `requestLeader` of a member, also of this one. Can be called at any time. Never rejects. */
  respond(request: Uint8Array): Promise<Uint8Array>;
  /** Call when the leader changes. @param leader the id of this node or of another; undefined if none is known */
  onLeader(leader: string | undefined): void;
  /** Call if the library has stopped without `close`. The node then halts. */
  onFailure(error: unknown): void;
}

/** What a consensus library knows about the problems of its node. Each text completes "…, because". */
export interface ConsensusHealth {
  /** Why the node cannot store entries. It is not `running` meanwhile. */
  readonly diskProblem?: string | undefined;
  /** What keeps the node from its cluster. It explains the states `starting` and `stale`, but causes neither. */
  readonly clusterProblem?: string | undefined;
  /** Names a certificate that has expired, or will soon. Each new text gives a warning. */
  readonly certificateProblem?: string | undefined;
  /** When the certificate expires, in ms since 1970. */
  readonly certificateExpiresAt?: number | undefined;
}

/**
 * A running node of a consensus library, such as Raft. The terms of the entries in its log must never decrease, and a
 * leader must give all its entries the same term. An entry can have a little over 4 MiB, so limit the log in bytes.
 */
export interface Consensus {
  /** The id of this node among the members. */
  readonly id: string;
  /**
   * Appends an entry, if this node is the leader.
   * @param isOrdered true for entries that must get their indexes in the order of their calls
   * @returns the index, once the entry is committed
   * @throws (rejects) an error with the `code` `LogRefused` if the entry is certainly not in the log, or
   *   `BatchTooLarge` if it never can be; after any other error, it may still be committed
   */
  propose(data: Uint8Array, isOrdered?: boolean): Promise<number>;
  /**
   * Resolves when a majority has confirmed that this node is the leader, and it has applied all entries that were
   * committed before the call. With Raft's ReadIndex: get the index, and wait until it is applied.
   */
  readBarrier(): Promise<void>;
  /** The current members, including this node. */
  members(): Promise<readonly Member[]>;
  /**
   * Passes a request to `respond` of the leader, at most once, and resolves with the response. Only members may be able
   * to send one, since it can write to the log.
   * @throws (rejects) an error with the `code` `LogRefused` if the request was certainly not delivered
   */
  requestLeader(request: Uint8Array): Promise<Uint8Array>;
  /** Makes another voter the leader, if this node is the leader. */
  transferLeadership(): Promise<void>;
  /**
   * Makes a given voter the leader. During a deploy, that is one with the previous release. Without this method, the
   * nodes call `transferLeadership` until such a voter leads, so that must not always choose among the same voters.
   */
  transferLeadershipTo?(id: string): Promise<void>;
  /**
   * Takes a snapshot on this node, unless the newest one has all applied entries. Then deletes the entries up to an
   * applied index, and the snapshots before it, whatever the library would retain.
   * @param upTo 0 to delete nothing
   * @throws (rejects) an error with the `code` `LogRefused` if that entry has not been delivered yet
   */
  compact(upTo: number): Promise<void>;
  /** The node calls this twice a second, for its status and for `onError`. It must not need a leader. */
  health?(): Promise<ConsensusHealth>;
  /** Stops the node. It stays a member. */
  close(): Promise<void>;
}

/** A node of a consensus library that has not started, as `hashicorpRaft` of `memoir/raft` returns it. */
export interface ConsensusPlan<K extends Consensus = Consensus> {
  /** Resolves when the node runs, without waiting for a leader. May call the listener before that. */
  start(listener: ConsensusListener): Promise<K>;
}

export const ANNOUNCEMENTS = Symbol.for('memoir.leaderAnnouncements');

/** A consensus whose nodes share a process. The leader wakes them directly, so they start without any timer firing. */
export interface LocalConsensus extends Consensus {
  /** Shared by all members. Emits when the leader may answer requests differently than before. */
  readonly [ANNOUNCEMENTS]?: Subject<void>;
}
