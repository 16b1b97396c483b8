import { beforeEach, describe, expect, it } from 'vitest';

import { packAllUpdates } from '../../../support/logs/small-thresholds.js';
import { randomSeed, testSeeds } from '../../../support/random/random-seed.js';
import { StoreSimulation, type SimulationOptions } from '../../../support/stores/store-simulation.js';
import type { SimulatedDisk } from '../../../support/logs/simulated-disk.js';

beforeEach(packAllUpdates);

const STORES = Number(process.env['MEMOIR_LIVES'] ?? 20);
const RESTARTS = 6;

/**
 * Simulates several stores, one after the other. @throws (rejects) the first violated guarantee, and how to repeat it
 */
async function simulate(seed: number, options?: SimulationOptions): Promise<void> {
  for (let i = 0; i < STORES; i++) {
    try {
      await new StoreSimulation(seed + i * 7919, options).run(RESTARTS);
    } catch (error) {
      const message = `store ${i} of seed ${seed}: ${(error as Error).message}; to repeat: MEMOIR_SEED=${seed}`;
      throw new Error(message, { cause: error });
    }
  }
}

it.each(testSeeds)(
  'a store keeps its guarantees through random transactions, crashes and disk faults, seed %i',
  async (seed) => {
    console.info(`to repeat: MEMOIR_SEED=${seed} npm run test:project -- structures`);
    await expect(simulate(seed)).resolves.toBeUndefined();
  },
  240_000 + STORES * 1000,
);

it.each(testSeeds)(
  'a store with synchronous transactions keeps the same guarantees, seed %i',
  async (seed) => {
    console.info(`to repeat: MEMOIR_SEED=${seed} npm run test:project -- structures`);
    await expect(simulate(seed, { isSync: true })).resolves.toBeUndefined();
  },
  240_000 + STORES * 1000,
);

it.each([false, true])(
  'a store on Windows keeps the same guarantees while a reader keeps all files open, synchronous: %s',
  async (isSync) => {
    await expect(simulate(randomSeed, { system: 'windows', isSync })).resolves.toBeUndefined();
  },
  240_000 + STORES * 1000,
);

describe('the simulation', () => {
  async function expectViolation(modifyDisk: (disk: SimulatedDisk) => SimulatedDisk): Promise<void> {
    await expect(simulate(7, { modifyDisk })).rejects.toThrow(
      /are lost|refused batches|differs|`repair`|no intact snapshot/,
    );
  }

  it('detects a disk that does not sync files', async () => {
    await expectViolation((disk) => {
      const open = disk.open.bind(disk);
      disk.open = async (path, how) => ({ ...(await open(path, how)), sync: () => Promise.resolve() });
      return disk;
    });
  });

  it('detects a disk that does not sync folders', async () => {
    await expectViolation((disk) => Object.assign(disk, { syncDir: () => Promise.resolve() }));
  });

  it('detects a disk that does not remove files', async () => {
    await expectViolation((disk) => Object.assign(disk, { remove: () => Promise.resolve() }));
  });
});
