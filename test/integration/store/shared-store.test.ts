/**
 * Three processes that share a log in a cluster of three nodes, while nodes and processes are killed and paused.
 * MEMOIR_SECONDS=3600 npm run test:long -- cluster runs each combination for an hour.
 */
import { setTimeout as sleep } from 'node:timers/promises';

import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { buildProgram } from '../../support/processes/build-program.js';
import { DatabaseCluster } from '../../support/databases/database-cluster.js';
import { ProcessGroup } from '../../support/sharing/process-group.js';
import { TestRandom } from '../../support/random/test-random.js';

const seconds = Number(process.env['MEMOIR_SECONDS'] ?? 6);
const seed = Number(process.env['MEMOIR_SEED'] ?? 1);

/** Time that a fault lasts, and time between two faults, in ms. */
const FAULT_MS = 1500;
const CALM_MS = 1500;
/** Time in which the processes must write again after the last fault, in ms. */
const RECOVERY_MS = 40_000;

const servers = { etcd: 'etcd', jetstream: 'nats' } as const;

describe.each(['etcd', 'jetstream'] as const)('processes that share a log in %s', (engine) => {
  let cluster: DatabaseCluster;
  let script: string;
  beforeAll(async () => {
    cluster = await DatabaseCluster.start(servers[engine]);
    script = await buildProgram('test/support/sharing/counting-process.ts');
  });
  afterAll(async () => {
    await cluster.stop();
  });

  const start = (log: string, writers: 'one' | 'many', clients = 4): ProcessGroup => {
    const group = new ProcessGroup(script, { engine, urls: cluster.urls, log, writers, clients, pauseMs: 5 });
    for (let i = 0; i < 3; i++) group.start();
    return group;
  };

  it.each(['one', 'many'] as const)(
    'lose, move and repeat nothing while nodes and processes fail, with writers: %s',
    { timeout: 60_000 + RECOVERY_MS + 2000 * seconds },
    async (writers) => {
      const chance = new TestRandom(seed);
      const log = `faults-${writers}`;
      const group = start(log, writers);
      try {
        await expect.poll(() => group.additions.size, { timeout: 20_000 }).toBeGreaterThan(10);
        for (const end = Date.now() + seconds * 1000; Date.now() < end; await sleep(CALM_MS)) {
          const at = chance.below(3);
          await chance.pick([
            async () => {
              await cluster.kill(at);
              await sleep(FAULT_MS);
              await cluster.restart(at);
            },
            async () => {
              cluster.pause(at);
              await sleep(FAULT_MS);
              cluster.continue(at);
            },
            async () => {
              cluster.fillDisk(at);
              await sleep(FAULT_MS);
              await cluster.restart(at);
            },
            async () => {
              // without a majority
              const nodes = [at, (at + 1) % 3];
              await Promise.all(nodes.map((node) => cluster.kill(node)));
              await sleep(FAULT_MS);
              await Promise.all(nodes.map((node) => cluster.restart(node)));
            },
            async () => {
              await group.kill(at);
              group.start(at);
            },
            async () => {
              group.pause(at);
              await sleep(FAULT_MS);
              group.continue(at);
            },
          ])();
        }
        // An election can outlast the pause between two faults, so writes are only certain after the last one.
        const duringFaults = group.additions.size;
        await expect.poll(() => group.additions.size, { timeout: RECOVERY_MS }).toBeGreaterThan(duringFaults + 30);
        await group.check();
        console.log(
          `${engine}, ${writers} writing: ${group.additions.size} additions, ` +
            `at most ${Math.round(group.longestSilence)} ms without an answer`,
        );
      } finally {
        await group.stop();
      }
    },
  );

  it('has another writer within 5 s when the writer is killed', async () => {
    const log = 'takeover';
    const group = start(log, 'one');
    try {
      await expect.poll(() => group.additions.size, { timeout: 20_000 }).toBeGreaterThan(10);
      let shortest = Infinity;
      // A busy machine can delay a takeover, but hardly each of three.
      for (let tries = 0; tries < 3 && shortest > 5000; tries++) {
        const { writer } = group;
        const before = group.takeovers.length;
        const killed = performance.now();
        await group.kill(writer);
        // On a busy machine, another process may take the new writer for dead, too, which does no harm.
        await expect.poll(() => group.takeovers.length, { timeout: 15_000 }).toBeGreaterThan(before);
        shortest = Math.min(shortest, performance.now() - killed);
        group.start(writer);
      }
      expect(shortest).toBeLessThan(5000);
      await group.check(10);
    } finally {
      await group.stop();
    }
  });
});
