import { MemoirError } from '../../../core/facade.js';
import { metaOf } from '../../entry-applier.js';
import type { MemberStatus } from '../status-types.js';
import type { Runtime } from '../runtime.js';
import type { LoadedMachine } from '../state/node-machines.js';
import type { ClusterDispute } from './divergence-types.js';

/** What an alarm says beside the difference itself. */
export interface Circumstances {
  /** The command of an entry; undefined if this node does not have its batch. */
  commandAt(index: number): string | undefined;
  /** The members, as far as this node knows them. */
  members(): readonly { readonly id: string; readonly nodeVersion?: string | undefined }[];
}

/** The parts of a node that know the circumstances. They are read at each alarm. */
interface AlarmedNode {
  readonly runtime: Runtime;
  readonly machines: { readonly current: LoadedMachine };
  readonly state: { readonly members: readonly MemberStatus[] };
  readonly leader: { readonly referee: { statuses(): readonly MemberStatus[] } } | undefined;
}

export function circumstancesOf(node: AlarmedNode): Circumstances {
  return {
    commandAt: (index) => commandAt(node.machines.current, index),
    members() {
      // The leader's own list is newer, which matters for a member that has just restarted with another version.
      // Just after an election, it is empty, or lacks the reports of some members.
      const known = node.state.members;
      const own = node.leader?.referee.statuses() ?? [];
      if (own.length === 0)
        return known.length > 0 ? known : [{ id: 'this node', nodeVersion: node.runtime.nodeVersion }];
      return own.map((one) => (one.nodeVersion === undefined ? (known.find(({ id }) => id === one.id) ?? one) : one));
    },
  };
}

function commandAt({ fsm }: LoadedMachine, index: number): string | undefined {
  try {
    const meta = metaOf(fsm.setup.batchAt(fsm.offsetOf(index)));
    return meta?.index === index ? meta.command : undefined;
  } catch {
    // The entry is not applied yet, or its batch is gone or unreadable. The alarm must be raised anyway.
    return undefined;
  }
}

const CAUSE = 'A handler is not deterministic, depends on the version of Node, or was changed without a new release';

/** Reports differences between members to `onError`. */
export class Alarms {
  readonly #circumstances: Circumstances;
  readonly #report: (error: unknown) => void;

  constructor(circumstances: Circumstances, report: (error: unknown) => void) {
    this.#circumstances = circumstances;
    this.#report = report;
  }

  divergedFromMajority(who: string, index: number): void {
    const problem = `${who} has diverged from the majority at entry ${index}`;
    this.#raise(problem, index, 'Deploy the right code there, and replace the node');
  }

  /** For a difference in a result only, or from a stored check without a sum. */
  divergedFromLeader(who: string, index: number): void {
    const problem = `${who} has diverged from the leader: the outcome of entry ${index} is the first that differs`;
    this.#raise(problem, index, 'node.status().members shows which nodes differ: deploy the right code');
  }

  disputed({ problem, index, awaited }: ClusterDispute): void {
    const repair = 'Activate a fix, and run "memoir cluster DIR repair ID" on the node whose state you want to keep';
    this.#raise(problem, index, awaited.length > 0 ? 'Start all voters' : repair);
  }

  #raise(problem: string, index: number, advice: string): void {
    const command = this.#circumstances.commandAt(index);
    const members = this.#circumstances.members();
    const versions = members.map(({ id, nodeVersion = 'unknown' }) => `${id} ${nodeVersion}`);
    const sentences = [
      problem,
      ...(command === undefined ? [] : [`The command of that entry is ${command}`]),
      ...(versions.length === 0 ? [] : [`Versions of Node: ${versions.join(', ')}`]),
      CAUSE,
      advice,
    ];
    this.#report(new MemoirError('ImpureFold', sentences.join('. '), { reason: 'NodeDiverged', offset: index }));
  }
}
