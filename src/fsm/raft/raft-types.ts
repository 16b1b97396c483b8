import type { Consensus, Member } from '../node/consensus.js';
import type { RaftTls } from './raft-options.js';

/** A member of a Raft cluster. */
export interface RaftMember extends Member {
  readonly address: string;
}

/** What a node knows of itself and its cluster. */
export interface RaftStatus {
  readonly state: 'Leader' | 'Follower' | 'Candidate';
  /**
   * The random id that the cluster got when it was founded or recovered. Absent until this node has joined, and in a
   * cluster from memoir 0.5 until every member has stored it.
   */
  readonly clusterId?: string;
  /** The last peer refused in the past minute, for being in another cluster or using another member's address. */
  readonly refusedPeer?: string;
  /** The id of the leader, if one is known. */
  readonly leader?: string;
  readonly term: number;
  /** The index of the oldest entry in the log; 0 if it is empty. */
  readonly firstIndex: number;
  /** The index of the newest entry that this node has. */
  readonly lastIndex: number;
  readonly commitIndex: number;
  /** The index of the newest snapshot; 0 if there is none. */
  readonly snapshotIndex: number;
  /** Empty until this node has founded or joined a cluster. */
  readonly members: readonly RaftMember[];
  /** Why this node is not a voter yet, while it tries to found or join a cluster. */
  readonly joinProblem?: string;
  /** What keeps this node from the other members, while it knows of no leader. */
  readonly leaderProblem?: string;
  /** Present while a write to the log has not returned for too long. */
  readonly diskProblem?: string;
  /** When this node's certificate expires, or that of its authority if that is earlier, in ms since 1970. */
  readonly certificateExpiresAt?: number;
  /** Names a certificate that has expired, or has less than 30 days and a quarter of its lifetime left. */
  readonly certificateProblem?: string;
  /** The process id of raftd. */
  readonly pid: number;
}

/** Options of `remove` and `leave`. */
export interface RaftRemoveOptions {
  /**
   * Removes the member although the leader cannot reach a majority of the remaining voters. The cluster then accepts no
   * commands until they are back. Default: false.
   */
  readonly force?: boolean;
}

/** A running node of hashicorp/raft. */
export interface RaftConsensus extends Consensus {
  /**
   * Removes a member, running or not. Works on any node.
   * @throws (rejects) `OptionInvalid` if there is no such member, or no reachable majority would remain;
   *   `LogRefused` without a leader
   */
  remove(id: string, options?: RaftRemoveOptions): Promise<void>;
  /**
   * Makes the voter `to` the leader, from any node. Without `to`, a leader hands over to any voter, and other nodes do
   * nothing.
   * @throws (rejects) `OptionInvalid` if `to` is not a voter; `LogRefused` if it is unreachable, or there is no leader;
   *   `OutcomeUnknown` if it has not taken over in time
   */
  transferLeadership(to?: string): Promise<void>;
  /** Hands over the leadership, and removes this node as `remove` does. Close it afterwards. */
  leave(options?: RaftRemoveOptions): Promise<void>;
  status(): Promise<RaftStatus>;
  /**
   * Replaces the option `tls` of this node until it closes. Open connections continue.
   * @throws (rejects) `OptionInvalid`, and keeps the old certificates, if the new one is not valid now under its `ca`,
   *   or if the node runs without `tls`
   */
  renewTls(tls: RaftTls): Promise<void>;
}
