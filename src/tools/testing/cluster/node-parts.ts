import type { Disk, LogEntry } from './disk.js';
import type { StateMachine } from '../../../fsm/types.js';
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
  readonly create: () => StateMachine;
  readonly send: (to: string, message: Message) => void;
  readonly elected: (term: number) => void;
  readonly committed: (entry: LogEntry) => void;
  readonly applied: (entry: LogEntry, answer: unknown, machine: StateMachine) => void;
  readonly restored: (machine: StateMachine) => void;
}
