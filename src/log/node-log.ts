import type { ByteLog, LogPlan, SnapshotStore } from './byte-log.js';
import type { IndexableLog } from './indexed-log.js';

/** The key of the `NodeFolder` of a log's plan. */
export const NODE_FOLDER = Symbol.for('memoir.nodeFolder');

/** A folder as a node of a cluster uses it: it has a prefix of the cluster's history, under the cluster's lineage. */
export interface NodeFolder {
  /**
   * Marks the folder as that of a node, and opens it. Each append is synced, whatever the plan says.
   *
   * @param lineage for an empty folder; default: a random one
   * @throws (rejects) as `LogPlan.open`; `LogNotEmpty` if it has the data of a store
   */
  open(lineage?: string): Promise<NodeLog>;
  /** The newest snapshot with a valid checksum. Changes nothing, and works for any folder. */
  newestSnapshot(): Promise<Uint8Array | undefined>;
  /** Makes the next update of a backup replace it, as after an erasure, unless a higher number was recorded. */
  recordDeletions(number: number): Promise<void>;
}

export type NodePlan = LogPlan & { readonly [NODE_FOLDER]?: NodeFolder };

export interface NodeLog extends ByteLog, IndexableLog {
  readonly shelf: SnapshotStore & {
    /** Removes all snapshots before an offset from the disk. */
    deleteBefore(offset: number): Promise<void>;
  };
  /** Removes all entries before an offset from the disk, and all files that were set aside. No append may run. */
  deleteBefore(offset: number): Promise<void>;
}
