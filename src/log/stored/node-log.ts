import type { ByteLog, ConsumerPosition, LogPlan, ReadableLog, SnapshotStore } from '../byte-log.js';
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
  /** True if a node has opened the folder. */
  isOfNode(): Promise<boolean>;
  /** Records a history deletion, so that backups replace their files. Ignored unless `number` exceeds the last one. */
  recordDeletions(number: number): Promise<void>;
  /** Reads the consumer positions of any folder. In a backup, the source's positions are returned under `lineage`. */
  readPositions(lineage: string): Promise<readonly ConsumerPosition[]>;
  /** Up to `length` bytes of a snapshot; none if it has been removed. */
  readSnapshot(offset: number, at: number, length: number): Promise<Uint8Array>;
  /**
   * Begins a copy of another node's history. The log must be open, and get no entries until the copy is discarded.
   *
   * @param floor the first offset of a copy that replaces the log; undefined for one that continues it
   */
  stageHistory(lineage: string, floor: number | undefined): Promise<StagedHistory>;
  readonly erasure: ErasureFiles;
  readonly agreement: AgreementFile;
}

/** The file in which a node of memoir 0.13 or earlier has stored which members have diverged. */
export interface AgreementFile {
  /** Undefined if there is no file. @throws (rejects) `Damaged` */
  read(): Promise<object | undefined>;
  remove(): Promise<void>;
}

/** The subfolders that a node uses during an erasure, a restore or a recovery. The log must be open. */
export interface ErasureFiles {
  /**
   * Copies a log under a lineage, and opens the copy.
   *
   * @param onRead can throw to stop the work
   * @param source default: the log of this folder
   */
  openCopy(lineage: string, onRead: () => void, source?: ReadableLog): Promise<FolderCopy>;
  removeCopy(): Promise<void>;
  /**
   * Stages a copy of the history without the erased data. Committing the copy does not replace the log: it only saves
   * the copy, so that `findPrepared` returns it, even after a restart.
   */
  readonly prepare: (lineage: string, floor: number | undefined, id: string) => Promise<StagedHistory>;
  /** @param id that of `prepare`: 32 hexadecimal digits */
  findPrepared(id: string): Promise<Pick<StagedHistory, 'commit'> | undefined>;
  /** Whether there is a copy or a prepared history, complete or not. */
  exist(): Promise<boolean>;
  removeAll(): Promise<void>;
  /** Call before the log is replaced, so that backups replace their files. @param index the index of the erasure */
  markStarted(index: number): Promise<void>;
  /** Call after the log is replaced. It also removes the files that were set aside. Idempotent. */
  markFinished(index: number): Promise<void>;
}

export interface FolderCopy extends Pick<NodeFolder, 'readSnapshot'> {
  readonly log: NodeLog;
}

/** Entries and snapshots that are not part of the log yet. */
export interface StagedHistory extends Pick<ByteLog, 'append'>, Pick<IndexableLog, 'endSegment'> {
  /** Also makes the appended entries durable. @throws (rejects) `Damaged` if the checksum is wrong */
  saveSnapshot(bytes: Uint8Array): Promise<void>;
  /** Commits the staged history, which becomes part of the log when the log is next opened. */
  commit(): Promise<void>;
  discard(): Promise<void>;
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
