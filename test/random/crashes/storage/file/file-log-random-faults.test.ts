import { expect, it } from 'vitest';

import type { FileLogOptions } from '../../../../../src/entries/log-file.js';
import { FileLogSimulation, type Action } from '../../../../support/logs/file-log-simulation.js';
import { testSeeds } from '../../../../support/random/random-seed.js';
import { SimulatedDisk, SYSTEMS, withReader } from '../../../../support/logs/simulated-disk.js';
import { TestRandom } from '../../../../support/random/test-random.js';

const LOGS = 60;

function randomAction(random: TestRandom): Action {
  const kind = random.below(20);
  if (random.bool(0.04)) return { do: 'reset', offset: random.below(40) };
  const count = random.bool(0.7) ? 1 : 1 + random.below(6);
  if (kind < 12) return { do: 'append', count, schema: random.bool(0.05) ? 'b' : 'a' };
  if (kind < 14) return { do: 'save' };
  if (kind < 15) return { do: 'compact', before: random.below(60) };
  if (kind < 16) return { do: 'prune', before: random.below(60) };
  return { do: random.pick(['open', 'close', 'kill', 'fire timers']) };
}

/** Uses a log through six restarts, with a random fault before each, and checks it. */
async function testLog(seed: number): Promise<void> {
  const random = new TestRandom(seed);
  const fsync: FileLogOptions['fsync'] = random.pick(['always', 'always', 'never', { everyMs: 1 }]);
  let disk = new SimulatedDisk(random.pick(SYSTEMS));
  const simulation = new FileLogSimulation(disk, {
    fsync,
    isSync: random.bool(0.4),
    segmentBytes: random.pick([400, 600, 2000]),
  });
  for (let restart = 0; restart < 6; restart++) {
    if (random.bool(0.5)) withReader(disk);
    const at = disk.calls.length + random.below(150);
    const fault = random.pick(['crash', 'crash', 'crash', 'EIO', 'ENOSPC', 'short', 'flip'] as const);
    disk.faults = (call) => (call === at ? fault : undefined);
    await simulation.run(Array.from({ length: 25 }, () => randomAction(random)));
    disk.faults = () => undefined;
    const { unsynced } = disk;
    const survival = { names: random.below(unsynced.names + 1), bytes: random.below(unsynced.bytes + 1) };
    disk = random.bool(0.3) ? disk.afterKill() : disk.afterCrash(survival);
    // Without a check, the next fault may occur while the log is recovered.
    if (random.bool(0.5)) simulation.restart(disk);
    else await simulation.check(disk);
  }
  await simulation.check(disk.isDown ? disk.afterKill() : disk);
}

async function testLogs(seed: number): Promise<void> {
  for (let i = 0; i < LOGS; i++) {
    try {
      await testLog(seed + i * 7919);
    } catch (error) {
      throw new Error(`log ${i} of seed ${seed}: ${(error as Error).message}`, { cause: error });
    }
  }
}

it.each(testSeeds)('a file log is valid after random actions, crashes and faults, seed %i', async (seed) => {
  console.info(`to repeat: MEMOIR_SEED=${seed} npm run test:project -- structures`);
  await expect(testLogs(seed)).resolves.toBeUndefined();
});
