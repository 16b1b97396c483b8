import { describe, expect, it } from 'vitest';

import { randomSeed } from '../../../../support/random/random-seed.js';
import { orderFaults } from '../../../../support/tabs/checks.js';
import { simulateTabs } from '../../../../support/tabs/simulate-tabs.js';
import { VIEWS } from '../../../../support/tabs/views.js';
import { World, type Mode } from '../../../../support/tabs/world.js';

/** The number of seeds in each mode. */
const SEEDS = Number(process.env['MEMOIR_SEEDS'] ?? 2);

/** Returns the number of commands that the user has made in a run, on average. */
async function simulateSeeds(mode: Mode): Promise<number> {
  let commands = 0;
  for (let seed = randomSeed; seed < randomSeed + SEEDS; seed++)
    commands += (await simulateTabs(mode, seed)).commands.length;
  return commands / SEEDS;
}

describe('several tabs on one storage', { timeout: 240_000 + SEEDS * 5000 }, () => {
  it("send each command once and in the user's order, and show only true results", async () => {
    expect(await simulateSeeds('sound')).toBeGreaterThan(5);
  });

  it('go online and send their own commands once while the storage does not answer', async () => {
    expect(await simulateSeeds('stalling')).toBeGreaterThan(5);
  });

  it.each(['sound', 'stalling'] as const)('keep each refusal until it is dismissed (%s)', async (mode) => {
    let dismissals = 0;
    // A single run may have no dismissal.
    for (let seed = randomSeed; seed < randomSeed + SEEDS || (dismissals === 0 && seed < randomSeed + 20); seed++)
      dismissals += (await simulateTabs(mode, seed, true)).commands.flatMap((one) => one.dismissals).length;
    expect(dismissals).toBeGreaterThan(0);
  });
});

/** An offline browser whose one tab has stored the commands `first` and `second`, and has closed. */
async function withStoredCommands() {
  const world = new World('sound', 1);
  const tab = await world.open(VIEWS);
  await world.loop.advance(1000);
  world.setOnline(false);
  for (const [rank, label] of ['first', 'second'].entries())
    await world.run(tab, { name: 'add', input: { label, id: label, listId: 'todo', rank } });
  await world.loop.advance(1000);
  await tab.page.close();
  const { stores } = world.browser.database;
  return { world, stores };
}

describe('a tab that stores a new command', () => {
  const add = (label: string, rank: number) => ({
    name: 'add' as const,
    input: { label, id: label, listId: 'todo', rank },
  });

  it('reads only that command, also behind those of closed tabs', async () => {
    const { world, stores } = await withStoredCommands();
    const tab = await world.open([]);
    await world.loop.advance(1000);
    // The sender syncs before each attempt, so let its pauses grow first.
    await world.loop.advance(30_000);
    // The world's own check would read all records.
    world.browser.database.onChange = () => {};
    const read = new Set<unknown>();
    const watch = (record: object) =>
      Object.defineProperty(record, 'probe', { enumerable: true, get: () => void read.add(record) });
    const readCounts: number[] = [];
    for (let i = 0; i < 10; i++) {
      for (const record of stores.get('commands')!.values())
        if (!('probe' in (record as object))) watch(record as object);
      await world.run(tab, add(`new ${i}`, 2 + i));
      await world.loop.advance(100);
      readCounts.push(read.size);
      read.clear();
    }
    // A poll, or an attempt to send, reads all.
    expect(readCounts.filter((count) => count > 0).length).toBeLessThanOrEqual(2);
    const orders = Array.from(stores.get('commands')!.values(), (record) => (record as { order: number }).order);
    expect(orders.sort((a, b) => a - b)).toEqual(Array.from({ length: 12 }, (_, i) => i + 1));
  });

  it.each([1, 2, 3, 4])('puts it behind those of other tabs whose messages it has missed (seed %i)', async (seed) => {
    const world = new World('stalling', seed);
    world.setOnline(false);
    const tabs = [await world.open([]), await world.open([]), await world.open([])];
    for (const { page } of tabs) world.browser.channels.deaf.add(page.realm);
    await world.loop.advance(1000);
    for (let i = 0; i < 30; i++) {
      await world.run(world.random.pick(tabs), add(`card ${i}`, i));
      // Commands with the same number would be sorted by their times.
      world.browser.clock.offset -= 1000;
      await world.loop.advance(200);
    }
    world.setOnline(true);
    await world.loop.advance(30_000);
    const ran = world.server.journal.map(({ label }) => label).filter((label) => label.startsWith('card'));
    expect(ran).toEqual(world.commands.map(({ label }) => label));
  });
});

describe('the simulation of tabs', () => {
  it('finds commands out of order', async () => {
    const { world, stores } = await withStoredCommands();
    const [first, second] = [...stores.get('commands')!.values()] as [{ input: unknown }, { input: unknown }];
    [first.input, second.input] = [second.input, first.input];
    world.setOnline(true);
    await world.open([]);
    await world.loop.advance(5000);
    expect(orderFaults(world)).toEqual(['second has run before first']);
  });

  it('finds a result that is not true', async () => {
    const { world, stores } = await withStoredCommands();
    const row = { id: 'ghost', listId: 'todo', rank: 5, trail: [] };
    stores.get('rows')!.set('ghost', { table: 'cards', key: [row.id], row });
    await world.open(VIEWS);
    await expect(world.loop.advance(5000)).rejects.toThrow(/"ghost".*which nothing explains/);
  });

  it('repeats a seed exactly', async () => {
    const first = await simulateTabs('sound', 1);
    const second = await simulateTabs('sound', 1);
    expect(second.log).toEqual(first.log);
    expect(second.server.journal).toEqual(first.server.journal);
    expect(second.random.next()).toBe(first.random.next());
  });
});
