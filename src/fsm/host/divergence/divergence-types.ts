/**
 * How the state and the events of a node compare with those of the other members.
 *
 * Every node that has a leader shows the same verdict. A verdict survives restarts and deploys. It ends when the node's
 * state and history are replaced. A copied state counts only once a member other than its source confirms it.
 *
 * A diverged node still votes, and stores and applies entries. But its state never replaces that of the majority:
 *
 * - As the leader, it hands over. Until that succeeds, it serves the other members' commands and reads. It starts no
 *   erasure, correction, rebuild, activation, timer, effect or deletion of history.
 * - The next leader repeats the cluster's subscriptions from `divergedAt`, and reloads copies with `initial`. Events
 *   keep their ids, so a broker that drops duplicates keeps the wrong ones.
 * - A new or lagging member waits for a healthy leader, and keeps its folder meanwhile.
 * - An erasure compares all members while writes are paused. On a healthy leader, it also replaces the wrong state.
 * - The results of its backups have `divergedAt`, and the command line warns. So do a backup to S3 and its restore.
 *
 * Unless `onDivergence` is `continue`, its `run`, `read` and `watch` reject with `LogRefused` and the reason
 * `NodeDiverged`, as does a waiting `watch`. A command that was under way rejects with `OutcomeUnknown`. `node.store`
 * stays readable, with its other streams, so that you can inspect the difference.
 *
 * The comparison has these limits:
 *
 * - It leaves out the `parked.error` of timers, whose wording varies with Node. `stateHash` and `bisect` include that
 *   text, so they can differ between members that agree.
 * - Two voters have no majority against each other. Run three or five.
 * - A voter that has stopped within half a second of a difference in events cannot decide it after the others have
 *   restarted. Replacing the wrong node ends that dispute.
 * - A node without `log` installs any snapshot, and is judged again after each start.
 * - Only the direct successor of a diverged leader repeats its subscriptions. If the leader changes twice before the
 *   verdict, they are not repeated: seek or reload them yourself.
 */
export interface MemberAgreement {
  /**
   * `agrees`: with a majority of the voters. `diverged`: it differs from such a majority, and must be replaced.
   * `disputed`: it differs from another member, and no majority decides. `unconfirmed`: too few voters have been
   * compared with it. Absent before its first report.
   */
  readonly agreement?: 'agrees' | 'diverged' | 'disputed' | 'unconfirmed';
  /**
   * The index of the first entry that is known to differ. If the node `agrees`, only a result that is not stored has
   * differed from the leader's.
   */
  readonly divergedAt?: number;
}

/**
 * A difference between members that no majority decides. Erasures, corrections and rebuilds are refused meanwhile.
 *
 * All nodes report `NodeDiverged`. A disputed member that falls behind by more than `entriesKept` keeps its state, and
 * waits for the repair.
 *
 * By default, a disputed node stops, as a diverged one does, and pauses its effects:
 *
 * - It stops as soon as it learns of the dispute, also if the next report of a third member decides that in its favour.
 *   It continues by itself after such a verdict, or after a repair.
 * - It still votes, leads, fires timers and deletes expired rows. `status`, `activate`, `repair` and `restore` work.
 * - A release that would lose pending deliveries of effects waits for them. Keep those effects in the fix.
 */
export interface ClusterDispute {
  /** The index of the first entry that is known to differ. */
  readonly index: number;
  /** The absent voters that could decide. If there are none, an operator must choose a state: see `repair`. */
  readonly awaited: readonly string[];
  /** The same in words, which may change. */
  readonly problem: string;
}
