import { expect, it } from 'vitest';

import { randomSeed, seedCount } from '../../../support/random/random-seed.js';
import { CHANGES, EvolvingProgram } from '../../../support/state-machines/evolving-program.js';
import { NO_FAULTS, simulateBatchNodes } from '../../../support/state-machines/simulated-batch-nodes.js';

const SEEDS = Number(process.env['MEMOIR_SEEDS'] ?? seedCount({ usual: 4, few: 1 }));

/** Each seed tries all ways in which a node can come back. */
const RETURNS = [false, true].flatMap((isReplaced) =>
  [false, true].map((isCompacted) => ({ isReplaced, isCompacted })),
);

it.each(Array.from({ length: SEEDS }, (_, i) => randomSeed + i))(
  'gives all nodes the same rows, whichever releases they have missed (seed %i)',
  async (seed) => {
    const { cluster, random, until, running, deploy, wipe } = simulateBatchNodes({ seed, faults: NO_FAULTS });
    const program = new EvolvingProgram();

    async function deployTo(names: readonly string[]): Promise<void> {
      for (const name of names) await deploy(name, program.definitions);
      for (const name of names) await until((await running(name)).waitForRelease());
    }

    async function write(names: readonly string[], count: number): Promise<void> {
      for (let i = 0; i < count; i++) {
        const node = await running(random.pick(names));
        await until(node.run('put' as never, program.put() as never, { timeoutMs: 60_000 }));
      }
    }

    async function check(when: string): Promise<void> {
      for (const name of cluster.names) {
        const node = await running(name);
        expect(await until(program.dataOf(node)), `${name} ${when}`).toEqual(program.expected);
      }
    }

    await deployTo(cluster.names);
    await write(cluster.names, 2);
    const returns = [...RETURNS];
    while (returns.length > 0) {
      const { isReplaced, isCompacted } = returns.splice(random.below(returns.length), 1)[0]!;
      const absent = random.pick(cluster.names);
      const others = cluster.names.filter((name) => name !== absent);
      const missed = Array.from({ length: 2 + random.below(3) }, () => random.pick(CHANGES));
      // The node's folder gets the newest batches only after a moment.
      await cluster.run(random.pick([0, 500]));
      cluster.crash(absent);
      for (const change of missed) {
        program.change(change);
        await deployTo(others);
        // After 25 batches, the folders save a snapshot.
        await write(others, random.pick([0, 0, 1, 3, 26]));
      }
      if (isCompacted) for (const name of others) await until((await running(name)).consensus.compact(Infinity));
      if (isReplaced) wipe(absent);
      await deployTo([absent]);
      const when = `after ${absent} has missed: ${missed.join(', ')}`;
      await check(when);
      // The next release builds on what the node writes and records as the leader.
      while (cluster.leader !== absent) {
        await until(Promise.allSettled([cluster.node(cluster.leader ?? absent)!.consensus.transferLeadership()]));
        await cluster.run(500);
      }
      await write([absent], 1);
      await check(`${when}, and has led`);
    }
  },
);
