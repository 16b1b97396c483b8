import { join } from 'node:path';

import { inject } from 'vitest';

import type { Calls, Order } from './program.js';
import { RemoteNode, type Report } from './remote-node.js';

export type { Ending, Report } from './remote-node.js';

type Build = 'current' | 'previous' | '0.5' | '0.6' | '0.9';

export interface Version {
  readonly memoir: Build;
  /** By default, the program finds the raftd of its installed package. */
  readonly raftd?: Build;
}

/** Runs program.ts. */
export class NodeProcess extends RemoteNode<Calls> {
  constructor(order: Order, onReport: (report: Report) => void, version?: Version) {
    const installed = inject('installed');
    const { memoir = 'current', raftd = 'current' } = version ?? {};
    const program = join(installed, memoir === 'current' ? '.' : memoir, 'program.js');
    const raft = { ...order.raft, ...(raftd !== 'current' && { binary: join(installed, raftd, 'raftd/bin/raftd') }) };
    super(program, { ...order, raft }, onReport);
  }
}
