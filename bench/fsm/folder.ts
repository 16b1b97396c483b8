import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { openNode, type ConsensusListener, type Entry } from '../../src/entries/fsm.js';
import { fileLog } from '../../src/entries/log-file.js';
import { openMachine } from '../../src/fsm/folder/machine-folder.js';
import { encodeEnvelope } from '../../src/fsm/host/envelope.js';
import { NODE, type NodeInternals } from '../../src/fsm/host/node-internals.js';
import type { NodeMachine } from '../../src/fsm/host/node-machines.js';
import { localCluster } from '../../src/tools/testing/local-cluster.js';
import { definitions, type Machine } from './machine.js';

export interface WithFolder {
  readonly fsm: Machine;
  readonly flush: () => Promise<void>;
  /** Only of a whole node. */
  readonly node?: {
    readonly wrap: (command: Uint8Array) => Uint8Array;
    readonly apply: (entries: readonly Entry[]) => Promise<void>;
  };
}

/** The machine of a node, with a new folder. */
export async function machineWithFolder(): Promise<WithFolder> {
  const opened = await openMachine(definitions as never, undefined, { log: newFolder() });
  return { fsm: opened.fsm as unknown as Machine, flush: () => opened.flush() };
}

/** A follower with a new folder. It also opens the envelopes of entries, and keeps digests of their outcomes. */
export async function nodeWithFolder(): Promise<WithFolder> {
  const cluster = localCluster();
  let listener: ConsensusListener;
  const consensus = { start: (given: ConsensusListener) => cluster.member('n1').start((listener = given)) };
  const node = await openNode({ ...definitions, log: newFolder(), consensus });
  await node.waitForRelease();
  cluster.elect(undefined);
  const machine = (node as unknown as { readonly [NODE]: NodeInternals })[NODE].machines.current as NodeMachine;
  return {
    fsm: machine.fsm as unknown as Machine,
    flush: () => machine.flush(),
    node: {
      wrap: (payload) => encodeEnvelope({ release: 1, term: 1, id: 0, payload }),
      apply: (entries) => listener.apply(entries),
    },
  };
}

function newFolder() {
  const dir = mkdtempSync(join(tmpdir(), 'memoir-fsm-'));
  process.once('exit', () => rmSync(dir, { recursive: true, force: true }));
  return fileLog({ dir });
}
