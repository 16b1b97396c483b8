import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  createCounters,
  simulateCounters,
  type Counters,
  type SimulationOptions,
} from '../../../../../support/state-machines/counter-cluster.js';
import { bytesOf } from '../../../../../support/state-machines/row-machine.js';
import { randomSeed } from '../../../../../support/random/random-seed.js';

/** The number of random seeds. */
const SEEDS = Number(process.env['MEMOIR_SEEDS'] ?? 5);

/** A machine of which one method is replaced. */
function withMethod<K extends keyof Counters>(machine: Counters, name: K, method: Counters[K]): Counters {
  return new Proxy(machine, {
    get(target, key) {
      if (key === name) return method;
      const own: unknown = Reflect.get(target, key, target);
      return typeof own === 'function' ? (own.bind(target) as unknown) : own;
    },
  });
}

/** Loads a backup that has a counter of its own, at a high index and term. */
async function loadBackup(machine: Counters): Promise<void> {
  using old = createCounters();
  old.apply({ index: 5000, term: 70, data: old.encode('add', { key: 'old', by: 1 }, { at: 0 }) });
  await machine.restoreBackup(await bytesOf(old), { lineage: 'counters-2' });
}

describe('a simulated cluster', () => {
  it('starts from a backup, and runs a retried command once', async () => {
    expect(await simulateCounters(3, { initialize: loadBackup, retries: 'with an id' })).toBeGreaterThan(20);
  });

  it(
    'keeps the guarantees of Raft and gives linearizable answers despite faults',
    async () => {
      console.info(
        `random seeds from ${randomSeed}; to repeat: MEMOIR_SEED=${randomSeed} npm run test:project -- structures`,
      );
      let [answered, restores] = [0, 0];
      const create = () => {
        const machine = createCounters();
        const restore: Counters['restore'] = (source) => {
          restores++;
          return machine.restore(source);
        };
        return withMethod(machine, 'restore', restore);
      };
      for (let seed = 1; seed <= 5; seed++) answered += await simulateCounters(seed, { create });
      for (let seed = randomSeed; seed < randomSeed + SEEDS; seed++) answered += await simulateCounters(seed);
      expect(answered / (5 + SEEDS)).toBeGreaterThan(50);
      expect(restores).toBeGreaterThan(20);
    },
    240_000 + SEEDS * 5000,
  );

  it.each([1, 5])('can have %i nodes', async (nodes) => {
    expect(await simulateCounters(3, { nodes })).toBeGreaterThan(0);
  });
});

describe('the simulation', () => {
  /** The error of the first of `count` seeds that finds a violation. */
  async function findViolation(options: SimulationOptions, count: number): Promise<string> {
    for (let seed = 7; seed < 7 + count; seed++) {
      const message = await simulateCounters(seed, options).then(
        () => undefined,
        (error: Error) => error.message,
      );
      if (message !== undefined) return message;
    }
    return `no violation within ${count} seeds`;
  }

  /** Adds 1 to every tenth result, counted outside the store, so that a restored machine differs. */
  function hiddenCounter(): () => number {
    let count = 0;
    return () => Number(++count % 10 === 0);
  }

  /** Applies single entries correctly, but groups of entries in reverse order. */
  function withReversedBatches(): Counters {
    const machine = createCounters();
    return withMethod(machine, 'applyBatch', (entries) => machine.applyBatch(entries.toReversed()).toReversed());
  }

  /** Every third machine has an event type, which no command uses. */
  function withOtherDefinitions(): () => Counters {
    let count = 0;
    return () => createCounters(undefined, ++count % 3 === 0 ? { events: { Added: t.strict({}) } } : {});
  }

  /** Ignores the error that halts an impure machine. */
  function withIgnoredHalts(): Counters {
    const machine = createCounters(() => crypto.randomUUID().length);
    const applyBatch: Counters['applyBatch'] = (entries) => {
      try {
        return machine.applyBatch(entries);
      } catch {
        return [];
      }
    };
    return withMethod(withMethod(machine, 'applyBatch', applyBatch), 'apply', (entry) => applyBatch([entry])[0]!);
  }

  function withOwnLineages(): () => Counters {
    let count = 0;
    return () => createCounters(undefined, { lineage: `lineage-${count++}` });
  }

  const exceptOnN2 = async (machine: Counters, node: string) => (node === 'n2' ? undefined : loadBackup(machine));

  it.each([
    ['retries without an id', { retries: 'without an id' }, 3, /^seed \d+: no order explains/],
    ['an adapter that ignores a halt', { create: withIgnoredHalts }, 1, /without applying entry .*seed/],
    ['machines with different lineages', { create: withOwnLineages() }, 3, /does not descend .*seed/],
    ['a machine that lacks the backup', { initialize: exceptOnN2 }, 1, /the log continues a backup .*seed/],
    ['machines with other definitions', { create: withOtherDefinitions() }, 1, /other definitions .* event Added/],
    ['nodes that forget their votes', { broken: 'forgets its vote' }, 30, /are both leaders in term .*seed/],
    ['leaders that commit alone', { broken: 'commits alone' }, 5, /a different entry .*seed/],
    ['answers before a sync', { broken: 'answers before it has synced' }, 10, /a different entry .*seed/],
    ['reads from nodes that are not the leader', { staleReads: true }, 3, /^seed \d+: no order explains/],
    ['random results', { create: () => createCounters(() => crypto.randomUUID().length) }, 1, /used crypto.*seed/],
    ['entries applied in another order', { create: withReversedBatches }, 3, /another node .*seed/],
    ['state outside the store', { create: () => createCounters(hiddenCounter()) }, 5, /other node.*seed/],
  ] as readonly (readonly [string, SimulationOptions, number, RegExp])[])(
    'detects %s',
    async (_, options, seeds, message) => {
      expect(await findViolation(options, seeds)).toMatch(message);
    },
  );
});
