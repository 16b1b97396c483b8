import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { beforeAll, describe, expect, it } from 'vitest';

import { freePorts } from '../support/databases/database-cluster.js';
import { suiteFolder } from '../support/folders/temporary-folders.js';
import { buildProgram } from '../support/processes/build-program.js';
import type { Sample, Soak } from '../support/processes/starter-soak-process.js';
import { root } from '../support/repository/repository.js';
import { buildRaftd } from '../support/state-machines/raft-nodes.js';

/** The part of the promised load that is sent. */
const SCALE = Number(process.env['MEMOIR_SCALE'] ?? 0.005);
const isFullSize = SCALE === 1;

const folder = suiteFolder();
let script: string;

beforeAll(async () => {
  buildRaftd();
  script = await buildProgram('test/support/processes/starter-soak-process.ts');
});

describe.each([
  ['single', 256],
  ['cluster', 1024],
])('the %s starter in a heap of %i MiB', { timeout: isFullSize ? 3_600_000 : 240_000 }, (starter, heap) => {
  async function run(scenario: string): Promise<Soak> {
    const [port] = await freePorts(1);
    const flags = ['--expose-gc', `--max-old-space-size=${heap}`];
    const args = [starter, scenario, join(folder, `${starter}-${scenario}`), `127.0.0.1:${port}`, String(SCALE)];
    const { stdout } = await promisify(execFile)(process.execPath, [...flags, script, ...args], { cwd: root });
    if (isFullSize) console.log(starter, scenario, stdout);
    return JSON.parse(stdout) as Soak;
  }

  it.each(['ids', 'clients'])('stops growing under a steady load of %s', async (scenario) => {
    const { samples, reported } = await run(scenario);
    const [previous, last] = samples.slice(-2) as [Sample, Sample];
    expect(reported).toEqual([]);
    expect(last.outcomeRows).toBeLessThan(1.1 * previous.outcomeRows);
    // A smaller run ends while the window of history still grows.
    if (isFullSize) expect(last.heapUsed).toBeLessThan(1.1 * previous.heapUsed);
  });

  it('has room for both loads together, and limits only the tasks', async () => {
    const { limited, reported } = await run('both');
    expect(limited).toEqual(['tasks', 'tasks']);
    const refusal = starter === 'single' ? 'QuotaExceeded' : 'BatchTooLarge';
    expect(new Set(reported)).toEqual(new Set(isFullSize ? ['QuotaNearlyReached', 'QuotaReached', refusal] : []));
  });
});
