import type { Abort, MemoirError } from '../../../core/facade.js';
import type { Proposer } from '../../../store/facade.js';
import { encodeWriteSetCommand, WRITE_SET } from '../../write-set-command.js';
import { noLeader, refused, type Send } from '../requests/proposals.js';
import type { NodeMachine } from '../state/node-machines.js';
import type { TaskParts } from './leader-parts.js';

export const WRITES_BLOCKED = 'the leader holds all writes for an undo, a merge, a rebuild, an erasure or a repair';

interface ExclusiveLockParts extends TaskParts {
  readonly ended: Abort;
  /** Why the leader accepts no commands now; undefined if it does. */
  readonly refusal: () => MemoirError | undefined;
  /** Resolves when the leader has applied the entries that it has accepted. */
  readonly drain: () => Promise<void>;
  readonly append: Send;
  readonly onChange: () => void;
}

/**
 * Lets one task at a time work on the leader's state while no entry changes it. See docs/design/clusters.md#write-sets.
 */
export class ExclusiveLock {
  /** While this is true, the leader must append no entry that makes a batch, except that of the task. */
  isHeld = false;
  readonly #parts: ExclusiveLockParts;

  constructor(parts: ExclusiveLockParts) {
    this.#parts = parts;
  }

  /**
   * @param endsDispute true for the only work that may run while members differ without a majority
   * @throws (rejects) `LogRefused` if the work was not run
   */
  async run<A>(work: (proposer: Proposer) => Promise<A>, deadline: Abort, endsDispute: boolean): Promise<A> {
    const { state, machines, ended, refusal, drain, onChange } = this.#parts;
    if (!endsDispute) await state.until(() => !state.agreement.awaitsVoters || ended.aborted, deadline);
    this.#checkTrusted(endsDispute);
    // Recheck in a loop, since another task may take the lock before this one resumes.
    while (refusal() !== undefined) {
      if (ended.aborted || deadline.aborted) throw notRun(ended.aborted ? this.#leaderChanged() : refusal());
      await state.until(() => ended.aborted || refusal() === undefined, deadline);
    }
    const machine = machines.current;
    this.isHeld = true;
    onChange();
    try {
      const drained = await state.settle(drain(), deadline);
      this.#checkLeading(machine, endsDispute);
      if (drained?.status !== 'fulfilled') throw notRun(drained?.reason ?? 'no majority has answered in time');
      return await work(this.#proposer(machine, deadline));
    } finally {
      this.isHeld = false;
      onChange();
      state.askAgain.notify();
      state.changed.notify();
    }
  }

  #proposer(machine: NodeMachine, deadline: Abort): Proposer {
    const { runtime, state, proposals, append } = this.#parts;
    const { fsm, release } = machine;
    const at = runtime.clock();
    fsm.setup.adoptLimits();
    const propose = async (writeSet: Uint8Array): Promise<void> => {
      const encode = () => {
        this.#checkLeading(machine);
        if (deadline.aborted) throw notRun('the call has timed out, or was aborted');
        return { release: release.number, payload: encodeWriteSetCommand(writeSet, at) };
      };
      // This also waits after a change of the leader, until the log shows whether the entry is committed.
      const answer = (await proposals.propose({ encode, send: append }, deadline))!;
      if ('message' in answer) throw refused(`nothing was changed: ${answer.message}`);
    };
    const meta = { command: WRITE_SET, index: fsm.appliedIndex + 1, outcome: 'accepted', term: state.term };
    return { at, meta, propose };
  }

  #checkTrusted(endsDispute: boolean): void {
    const { agreement } = this.#parts.state;
    if (endsDispute) agreement.refuseIfDiverged('nothing was changed');
    else agreement.refuseIfInDoubt('nothing was changed');
  }

  #checkLeading({ retired }: NodeMachine, endsDispute = false): void {
    const { state, ended } = this.#parts;
    state.checkRunning();
    this.#checkTrusted(endsDispute);
    if (ended.aborted) throw notRun(this.#leaderChanged());
    if (retired.aborted || state.isRestoring) throw notRun('the state was replaced');
  }

  #leaderChanged(): string {
    return `this node has lost the leadership, and the leader is ${this.#parts.state.leader ?? 'not elected yet'}`;
  }
}

function notRun(cause: unknown): MemoirError {
  return noLeader('nothing was changed', cause);
}
