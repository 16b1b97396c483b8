import { openNode, type ConsensusListener, type Entry } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { localCluster } from 'memoir/testing';

import { freshFolder } from '../durable/folder.js';
import { definitions, type Machine } from './machine.js';

export interface WithFolder {
  readonly fsm: Machine;
  readonly flush: () => Promise<void>;
  /** Applies entries as the node does, which also opens their envelopes and keeps digests of their outcomes. */
  readonly node: {
    readonly wrap: (command: Uint8Array) => Uint8Array;
    readonly apply: (entries: readonly Entry[]) => Promise<void>;
  };
}

type Internals = Record<symbol, { readonly machines: { readonly current: Omit<WithFolder, 'node'> } }>;

/** A follower with a new folder, and its machine. */
export async function nodeWithFolder(): Promise<WithFolder> {
  const dir = freshFolder();
  const cluster = localCluster();
  let listener: ConsensusListener;
  const consensus = { start: (given: ConsensusListener) => cluster.member('n1').start((listener = given)) };
  const node = await openNode({
    ...definitions,
    log: fileLog({ dir }),
    consensus,
    staleAfterMs: 3_600_000,
  });
  await node.waitForRelease();
  cluster.elect(undefined);
  const { fsm, flush } = (node as unknown as Internals)[Symbol.for('memoir.node')]!.machines.current;
  return { fsm, flush, node: { wrap, apply: (entries) => listener.apply(entries) } };
}

/** The envelope of release 1 and term 1, as in docs/internals/format.md. */
function wrap(command: Uint8Array): Uint8Array {
  const envelope = Buffer.alloc(21);
  envelope.writeUInt8(3, 0);
  envelope.writeUInt32LE(1, 1);
  envelope.writeDoubleLE(1, 5);
  return Buffer.concat([envelope, command]);
}
