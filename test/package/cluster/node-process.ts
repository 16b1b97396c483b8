import { join } from 'node:path';

import { inject } from 'vitest';

import type { Calls, Order } from './program.js';
import { RemoteNode, type Report } from './remote-node.js';

export type { Ending, Report } from './remote-node.js';

export interface Version {
  /** Only the project `mixed` installs the previous release. */
  readonly memoir: 'current' | 'previous';
}

/** Runs program.ts. */
export class NodeProcess extends RemoteNode<Calls> {
  constructor(order: Order, onReport: (report: Report) => void, version?: Version) {
    const { memoir = 'current' } = version ?? {};
    const program = join(inject('installed'), memoir === 'current' ? '.' : memoir, 'program.js');
    super(program, order, onReport);
  }
}
