import { MemoirError } from '../../../core/facade.js';
import type { RunExclusive } from '../../../store/facade.js';
import type { NodeRebuild } from '../status-types.js';
import type { LoadedMachine, NodeMachine } from '../state/node-machines.js';
import type { LeaderParts } from './leader-parts.js';

export const SCRUB_RUNS = 'the leader compares the projections with their definitions, and repairs them';

/**
 * For how many entries after an activation a leader of a long log waits for projections with a changed text. Until
 * one leader has finished that, only a few entries are appended. Later restarts need not fold the log again.
 */
const ACTIVATION_ENTRIES = 1000;

/** Starts the builds and repairs of a leader, which answers no commands and reads while it waits for its scrub. */
export class LeaderRebuilds {
  readonly #parts: LeaderParts;
  readonly #runExclusive: RunExclusive;
  readonly #onScrubbed: () => void;
  /** The machine whose scrub this leader has waited for, or waits for. */
  #started: NodeMachine | undefined;

  constructor(parts: LeaderParts, runExclusive: RunExclusive, onScrubbed: () => void) {
    this.#parts = parts;
    this.#runExclusive = runExclusive;
    this.#onScrubbed = onScrubbed;
  }

  get isHolding(): boolean {
    const machine = this.#parts.machines.current;
    const { rebuilds } = machine.fsm.writeSets!;
    return this.#started === machine ? rebuilds.waitsForScrub : rebuilds.mayNeedRepair;
  }

  /** Starts the builds of the stale projections and the repairs, or reports why this leader cannot. */
  start(machine: NodeMachine): void {
    const { state, releases } = this.#parts;
    const { writeSets, appliedIndex, setup } = machine.fsm;
    const { rebuilds } = writeSets!;
    this.#started = machine;
    const error = missingHistory(machine);
    if (error !== undefined) return state.report(error);
    rebuilds.start(this.#runExclusive);
    const isNew = appliedIndex - setup.hosted.release.since < ACTIVATION_ENTRIES;
    const previous = isNew ? releases.previous?.encoder.writeSets!.rebuilds : undefined;
    const scrubbed = rebuilds.waitForScrub(previous);
    if (!rebuilds.waitsForScrub) return;
    void scrubbed.finally(() => {
      this.#onScrubbed();
      state.askAgain.notify();
      state.changed.notify();
    });
  }
}

/** The leader's progress, for the status of all members. */
export function rebuildStatuses(machine: NodeMachine): readonly NodeRebuild[] {
  return machine.fsm.writeSets!.rebuilds.stats().map(({ projection, state, progress, lastError }) => {
    const missing = missingHistory(machine)?.message;
    const problem = missing ?? lastError?.message;
    return { projection, state: missing === undefined ? state : 'failed', progress, ...(problem && { problem }) };
  });
}

/**
 * The error of a leader that lacks the batches to build the stale projections; undefined if it has them.
 *
 * @param next the machine with those projections, if its release is not active yet
 */
export function missingHistory(own: NodeMachine, next: LoadedMachine = own): MemoirError | undefined {
  const [projection] = next.fsm.writeSets!.rebuilds.needingHistory;
  const isWhole = own.fsm.writeSets!.rebuilds.hasWholeHistory && own.fsm.setup.hosted.deletedBefore === 0;
  if (projection === undefined || isWhole) return undefined;
  const cause = own.folder === undefined ? 'it has no `log`' : 'its folder lacks the first batches';
  const message =
    `the leader lacks the history to build the projection ${projection}, because ${cause}. Make a node with the ` +
    'whole history the leader. If there is none, deploy a release with `skipBackfill` instead of `rebuild`';
  return new MemoirError('ProjectionStale', message, { reason: 'RebuildFailed', projection });
}
