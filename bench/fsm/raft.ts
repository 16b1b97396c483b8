import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { ConsensusListener } from '../../src/fsm/host/consensus.js';
import { Bridge } from '../../src/fsm/raft/bridge.js';
import { long } from '../../src/fsm/raft/frames.js';
import { GO_FSM } from './places.js';

/** The entries of each phase: `create`, `move` and `alone`. */
export type Proposals = Readonly<Record<'create' | 'move' | 'alone', readonly Uint8Array[]>>;

/** Runs `go/raft.go`, which drives a machine as in docs/internals/raft-bridge.md. Returns its measurements. */
export async function inRaft(
  machine: Pick<ConsensusListener, 'apply' | 'snapshot' | 'restore'>,
  proposals: Proposals,
): Promise<Record<string, number>> {
  const dir = mkdtempSync(join(tmpdir(), 'memoir-bench-raft-'));
  try {
    for (const [name, entries] of Object.entries(proposals))
      writeFileSync(join(dir, name), Buffer.concat(entries.flatMap((data) => [long(data.length), data])));
    const child = spawn(GO_FSM, [`-dir=${dir}`], { stdio: ['pipe', 'pipe', 'inherit'] });
    const bridge = new Bridge(child.stdout, child.stdin, {
      ...machine,
      respond: (request) => Promise.resolve(request),
      onLeader: () => undefined,
      onFailure: () => child.kill(),
    });
    await once(child, 'close');
    bridge.checkState();
    return JSON.parse(readFileSync(join(dir, 'figures.json'), 'utf8')) as Record<string, number>;
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}
