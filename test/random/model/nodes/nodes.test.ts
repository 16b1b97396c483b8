import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { randomSeed, seedCount } from '../../../support/random/random-seed.js';
import { liveWithCorrections } from './corrections.js';
import { liveWithStop } from './disputes.js';
import { liveWithDivergence } from './divergence.js';
import { deploy, live, type Life } from './life.js';
import { liveWithRepair } from './repairs.js';
import { World } from './world.js';

const SEEDS = Number(process.env['MEMOIR_SEEDS'] ?? seedCount({ usual: 6, few: 2 }));

describe('a simulated cluster of nodes', () => {
  const lives: Life[] = [];
  const verdicts: boolean[] = [];
  let firstLife: Life | undefined;

  it.each(Array.from({ length: SEEDS }, (_, i) => randomSeed + i))(
    'keeps its guarantees through faults, upgrades and restores (MEMOIR_SEED=%i)',
    async (seed) => {
      const life = await live(seed);
      lives.push(life);
      if (seed === randomSeed) firstLife = life;
      expect(life.answered).toBeGreaterThan(20);
    },
  );

  // Every third seed has nodes without a folder.
  it.each(Array.from({ length: SEEDS / 2 }, (_, i) => randomSeed + i).filter((seed) => seed % 3 !== 0))(
    'keeps its guarantees through undos, merges, erasures and a rebuild (MEMOIR_SEED=%i)',
    async (seed) => expect(await liveWithCorrections(seed)).toBeGreaterThan(0),
  );

  it.each(Array.from({ length: Math.ceil(SEEDS / 6) }, (_, i) => randomSeed + i).filter((seed) => seed % 3 !== 0))(
    'keeps the state of the majority if a node has another handler (MEMOIR_SEED=%i)',
    async (seed) => void verdicts.push(await liveWithDivergence(seed)),
  );

  it.each(Array.from({ length: Math.ceil(SEEDS / 6) + 1 }, (_, i) => randomSeed + i).filter((seed) => seed % 3 !== 0))(
    'ignores the wording of errors, and repairs a dispute (MEMOIR_SEED=%i)',
    (seed) => liveWithRepair(seed),
  );

  it.each(Array.from({ length: Math.ceil(SEEDS / 6) + 1 }, (_, i) => randomSeed + i).filter((seed) => seed % 3 !== 0))(
    'stops disputed nodes until a repair (MEMOIR_SEED=%i)',
    (seed) => liveWithStop(seed),
  );

  it('activates a release in place in some life', async () => {
    const isReached = () => lives.some(({ hasContinued }) => hasContinued);
    while (!isReached() && lives.length < 6) lives.push(await live(randomSeed + lives.length));
    expect(isReached()).toBe(true);
  });

  it('gives up copying the history in less than a fifth of the lives', async () => {
    const isRare = () => lives.filter(({ hasGivenUp }) => hasGivenUp).length < lives.length / 5;
    while (!isRare() && lives.length < 6) lives.push(await live(randomSeed + lives.length));
    expect(isRare()).toBe(true);
  });

  it('reaches a verdict in some life with another handler', async () => {
    for (let seed = randomSeed + SEEDS; !verdicts.includes(true) && verdicts.length < 10; seed++)
      if (seed % 3 !== 0) verdicts.push(await liveWithDivergence(seed));
    expect(verdicts).toContain(true);
  });

  it('runs alike for equal seeds, however fast the real time passes', async () => {
    const first = firstLife ?? (await live(randomSeed));
    const real = setTimeout;
    vi.stubGlobal('setTimeout', (act: () => void) => real(act, 0));
    onTestFinished(() => void vi.unstubAllGlobals());
    expect(await live(randomSeed)).toEqual(first);
  });

  it('reports the first entry at which a node has diverged', async () => {
    using world = new World(randomSeed, { crashes: 0, partitions: 0 });
    world.hasFaults = false;
    world.injected.add('NodeDiverged');
    world.servers.get('n2')!.wrongId = 'wrong';
    await deploy(world, 'n2', [1]);
    await world.pass(2000);
    expect(world.reported).toEqual([]);
    const input = { id: 'wrong', key: 'c', amount: 'few' };
    const { index } = await world.insist('a command', (node) => node.run('add', input));
    await world.pass(2000);
    expect(new Set(world.reported.map(({ offset }) => offset))).toEqual(new Set([index]));
  });
});
