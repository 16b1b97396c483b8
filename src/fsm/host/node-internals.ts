import type { AnyCommand } from '../../features/commands/command-types.js';
import type { Tables } from '../../core/facade.js';
import type { ReplicatedFsm } from '../replicated-fsm.js';
import type { Answer } from '../types.js';
import type { NodeStatus } from './status-types.js';

/** The key of the `NodeInternals` of a node. */
export const NODE = Symbol.for('memoir.node');

/** The definitions of a release that the program has given to its node. */
export interface GivenRelease {
  readonly number: number;
  readonly tables: Tables;
  readonly commands: Readonly<Record<string, AnyCommand>>;
  readonly options: { readonly record?: unknown };
  /** An empty machine with these definitions, against which `serve` checks its options. It stays open. */
  readonly encoder: ReplicatedFsm;
}

/** A state machine that runs the definitions of one release. */
export interface RunningMachine {
  readonly fsm: ReplicatedFsm;
  readonly release: GivenRelease;
  /** Aborted when another machine is about to replace it, or the node closes. */
  readonly retired: AbortSignal;
}

/**
 * The machine of a node. Another one replaces it when a release is activated, when a snapshot of another release is
 * installed, and when an empty node learns the lineage of its cluster. With a folder, that can take seconds, during
 * which `current` is closed.
 */
export interface Machines {
  readonly current: RunningMachine;
}

/** What `serve` needs of a node. */
export interface NodeInternals {
  readonly machines: Machines;
  readonly newest: GivenRelease;
  readonly previous: GivenRelease | undefined;
  status(): NodeStatus;
  /** Resolves when the node has caught up once and its machine is open, or after the default timeout. */
  whenStarted(): Promise<void>;
  /**
   * Proposes a command that a machine has encoded, and resolves when this node has applied it. The leader sets its
   * time.
   * @throws (rejects) `LogRefused` if it was not run: with the reason `ReleaseInactive` if another release has become
   *   active, `NoLeader` or `NodeHalted`; `OutcomeUnknown` if it may have been
   */
  propose(encoder: RunningMachine, data: Uint8Array): Promise<Answer<unknown>>;
}
