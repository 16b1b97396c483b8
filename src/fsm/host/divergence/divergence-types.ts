/** How the state and the events of a node compare with those of the other members. */
export interface MemberAgreement {
  /**
   * `agrees`: with a majority of the voters. `diverged`: it differs from such a majority, and must be replaced.
   * `disputed`: it differs from another member, and no majority decides. `unconfirmed`: too few voters have been
   * compared with it. Absent before its first report, and if it or the leader runs memoir 0.9.
   */
  readonly agreement?: 'agrees' | 'diverged' | 'disputed' | 'unconfirmed';
  /**
   * The index of the first entry that is known to differ. If the node `agrees`, only a result that is not stored has
   * differed from the leader's.
   */
  readonly divergedAt?: number;
}

/** A difference between members that no majority decides. Erasures, corrections and rebuilds are refused meanwhile. */
export interface ClusterDispute {
  /** The index of the first entry that is known to differ. */
  readonly index: number;
  /** The absent voters that could decide. If there are none, an operator must choose a state. */
  readonly awaited: readonly string[];
  /** The same in words, which may change. */
  readonly problem: string;
}
