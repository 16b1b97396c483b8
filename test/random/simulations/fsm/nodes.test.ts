import { expect, it } from 'vitest';

import { linearizable, type Operation } from '../../../../src/entries/testing.js';
import { randomSeed } from '../../../support/random/random-seed.js';
import { countOf, type Db, type BatchNode } from '../../../support/state-machines/batch-nodes.js';
import { simulateBatchNodes } from '../../../support/state-machines/simulated-batch-nodes.js';

const SEEDS = Number(process.env['MEMOIR_SEEDS'] ?? 3);
const STEPS = 300;
const KEYS = ['p', 'q', 'r', 's', 't', 'u'];

interface Call {
  readonly kind: 'count' | 'read';
  readonly key: string;
}

const counter = {
  initial: 0,
  step: (count: number, { kind }: Call): [number, number] =>
    kind === 'read' ? [count, count] : [count + 1, count + 1],
  about: ({ key }: Call) => key,
};

const codeOf = (error: unknown) => (error as { readonly code?: string }).code;

it.each(Array.from({ length: SEEDS }, (_, i) => randomSeed + i))(
  'loses, repeats and reorders nothing under crashes, partitions, lost disks and erasures (seed %i)',
  async (seed) => {
    const faults = { crashes: 20, partitions: 12 };
    const { cluster, random, disks, until, running, wipe } = simulateBatchNodes({ seed, faults });
    const history: Operation<Call, number>[] = [];
    const calls: Promise<unknown>[] = [];
    const erased: string[] = [];
    let time = 0;

    async function call(node: BatchNode, input: Call): Promise<void> {
      const called = ++time;
      try {
        const output = await (input.kind === 'read'
          ? node.read(countOf(input.key))
          : node.run('count', input.key).then(({ value }) => value));
        history.push({ called, returned: ++time, input, output });
      } catch (error) {
        expect(['LogRefused', 'StoreClosed', 'OutcomeUnknown']).toContain(codeOf(error));
        if (codeOf(error) === 'OutcomeUnknown') history.push({ called, returned: undefined, input });
      }
    }

    async function erase(node: BatchNode, id: string): Promise<void> {
      try {
        await node.run('add', { id, name: `secret of ${id}.` });
        await node.erase({ table: 'people', key: id }, { timeoutMs: 20_000 });
        erased.push(id);
      } catch (error) {
        expect(['LogRefused', 'StoreClosed', 'OutcomeUnknown', 'WaitAborted']).toContain(codeOf(error));
      }
    }

    for (let step = 0; step < STEPS; step++) {
      const node = cluster.node(random.pick(cluster.names));
      const leader = cluster.node(cluster.leader ?? 'n1');
      if (node !== undefined)
        calls.push(call(node, { kind: random.bool(0.7) ? 'count' : 'read', key: random.pick(KEYS) }));
      if (leader !== undefined && step % 60 === 30) calls.push(erase(leader, `person ${step}`));
      if (step === STEPS / 2) {
        const name = random.pick(cluster.names);
        wipe(name);
        await cluster.restart(name);
      }
      await cluster.run(random.below(120));
    }
    await cluster.settle();
    await until(Promise.all(calls));
    await until(erase(await running(cluster.leader!), 'the last person'));

    const states: unknown[] = [];
    for (const name of cluster.names) {
      const node = await running(name);
      for (const key of KEYS) await until(call(node, { kind: 'read', key }));
      const rows = await until(node.read((db: Db) => [[...db.counters.scan()], [...db.people.scan()]]));
      const past = await until(Promise.all(KEYS.map((key) => node.store.history('counters', key))));
      states.push({ rows, past, index: node.appliedIndex, lineage: node.store.lineage });
      const disk = disks.get(name)!;
      const text = disk.paths.map((path) => Buffer.from(disk.bytesOf(path)).toString('latin1')).join();
      expect(erased.filter((id) => text.includes(`secret of ${id}.`))).toEqual([]);
    }
    expect(states).toEqual(states.map(() => states[0]));
    expect(linearizable(history, counter)).toBeUndefined();
    expect(history.filter(({ returned }) => returned !== undefined).length).toBeGreaterThan(STEPS / 3);
    expect(erased).toContain('the last person');
  },
  120_000,
);
