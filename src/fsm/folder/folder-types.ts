import type { OpenFolder } from '../../store/facade.js';
import type { ReplicatedFsm } from '../replicated-fsm.js';

/** A whole snapshot of a state machine. */
export interface SnapshotBytes {
  readonly lineage: string;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** A state machine that writes its batches to a folder, in the background. */
export interface FolderMachine {
  /** The machine's `restore` replaces the content of the folder, too. */
  readonly fsm: ReplicatedFsm;
  /** Undefined for a machine in memory. */
  readonly folder: OpenFolder | undefined;
  /** A promise to await while too many batches are queued for the disk; otherwise undefined. Never rejects. */
  backlog(): Promise<void> | undefined;
  /** Resolves when the batches up to now are synced. */
  flush(): Promise<void>;
  /**
   * Deletes the batches and snapshots before an offset from memory and from the files. Idempotent.
   * @param index identifies the deletion, for backups. Default: the offset
   */
  deleteHistory(before: number, index?: number): Promise<void>;
  /** Syncs the batches, and releases the folder. */
  close(): Promise<void>;
}
