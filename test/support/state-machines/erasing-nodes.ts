import type { ConsensusPlan } from '../../../src/entries/fsm.js';
import { decodeMessage } from '../../../src/fsm/node/replication/messages.js';
import type { TestNode } from './nodes.js';

const kindOf = (bytes: Uint8Array): string => decodeMessage<{ kind: string }>(bytes).message.kind;

/** Replaces the step at which the leader proposes the entry that switches to a prepared history. */
export function atSwitch({ consensus }: TestNode, step: (propose: () => Promise<number>) => Promise<unknown>): void {
  const propose = consensus.propose.bind(consensus);
  consensus.propose = async (bytes, isOrdered) => {
    if (kindOf(bytes) !== 'replace') return propose(bytes, isOrdered);
    consensus.propose = propose;
    let index = 0;
    await step(async () => (index = await propose(bytes, isOrdered)));
    return index;
  };
}

/** Calls a function before each request of a follower. The request is lost if that throws. */
export function onRequest({ consensus }: Pick<TestNode, 'consensus'>, act: (kind: string) => unknown): void {
  const send = consensus.requestLeader.bind(consensus);
  consensus.requestLeader = async (bytes) => {
    await act(kindOf(bytes));
    return send(bytes);
  };
}

/** A member that loses its requests of one kind while a condition holds. */
export function losing(plan: ConsensusPlan, lost: string, isCut = () => true): ConsensusPlan {
  return {
    async start(listener) {
      const consensus = await plan.start(listener);
      onRequest({ consensus }, (kind) => (kind === lost && isCut() ? Promise.reject(new Error('cut')) : undefined));
      return consensus;
    },
  };
}

/** Takes a snapshot, and deletes all entries of a node of a `localCluster`. */
export const compactAll = ({ consensus }: Pick<TestNode, 'consensus'>) => consensus.compact(Number.MAX_SAFE_INTEGER);
