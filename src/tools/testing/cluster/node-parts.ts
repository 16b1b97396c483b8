import type { Disk, LogEntry, StoredSnapshot } from './disk.js';
import type { Message } from './raft-messages.js';
import type { SeededRandom } from './seeded-random.js';
import type { VirtualTimeScheduler } from './virtual-time-scheduler.js';

/** A rule of Raft that nodes break on purpose, to test that the simulation detects it. */
export type BrokenRule =
  /** Does not persist its vote. */
  | 'forgets its vote'
  /** Commits entries without a majority. */
  | 'commits alone'
  /** Acknowledges writes that are not synced. */
  | 'answers before it has synced';

/** The environment of a node, and callbacks for the safety checks. */
export interface NodeParts {
  readonly name: string;
  readonly peers: readonly string[];
  readonly disk: Disk;
  readonly scheduler: VirtualTimeScheduler;
  readonly random: SeededRandom;
  readonly snapshotEvery: number;
  readonly broken: BrokenRule | undefined;
  readonly send: (to: string, message: Message) => void;
  readonly elected: (term: number) => void;
  readonly committed: (entry: LogEntry) => void;
}

/** Applies the log of a Raft node, from the node's start until it stops. */
export interface Runner {
  /** The index of the newest applied entry, including entries without data. */
  readonly applied: number;
  /** Begins with the snapshot on the disk. */
  start(): void | Promise<void>;
  stop(): void;
  apply(entries: readonly LogEntry[]): void;
  install(snapshot: StoredSnapshot): void | Promise<void>;
  onLeader?(leader: string | undefined): void;
}

/** Entries kept before a snapshot, for nodes that are slightly behind. */
export const KEPT_ENTRIES = 5;
/** Maximum time to write a chunk of a snapshot, in ms. */
export const CHUNK_MS = 10;
