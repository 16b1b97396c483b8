import * as t from 'io-ts';

import { table } from '../../../src/entries/index.js';
import { commandOn } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { sessionTables } from '../../../src/entries/server.js';
import {
  linearizable,
  simulateCluster,
  type ClusterOptions,
  type Operation,
  type SequentialModel,
} from '../../../src/entries/testing.js';
import { TestRandom } from '../random/test-random.js';

const tables = { counters: table(t.strict({ key: t.string, n: t.number }), { primaryKey: 'key' }) };
const command = commandOn(tables);

/** @param fault returns a number that is added to each written one, to test the simulation */
export function createCounters(fault: () => number = () => 0, options = {}) {
  return createFsm({
    tables: { ...tables, ...sessionTables() },
    lineage: 'counters',
    ...options,
    history: { batches: 50 },
    keep: { batches: 50 },
    commands: {
      add: command(t.strict({ key: t.string, by: t.number }), (tx, { key, by }) => {
        const n = (tx.counters.get(key)?.n ?? 0) + by + fault();
        tx.counters.put({ key, n });
        return n;
      }),
    },
  });
}
export type Counters = ReturnType<typeof createCounters>;

type Input = { readonly key: string; readonly by: number };

/** Each counter is independent. An addition of 0 is a read. */
const model: SequentialModel<number, Input, number> = {
  initial: 0,
  step: (n, { by }) => [n + by, n + by],
  about: ({ key }) => key,
};

export interface SimulationOptions extends Omit<ClusterOptions<Counters>, 'create' | 'seed'> {
  readonly create?: () => Counters;
  /** Reads from the state machine of any node, even if it is not the leader. */
  readonly staleReads?: boolean;
  /** Proposes each addition twice, as after a timeout. */
  readonly retries?: 'with an id' | 'without an id';
}

/**
 * Adds to counters and reads them for 10 s of simulated time, while messages are lost, delayed and repeated, the
 * network is partitioned, nodes crash, and snapshots are taken and installed. Then checks that all nodes agree and that
 * the answers are linearizable.
 *
 * @returns the number of answered requests
 * @throws (rejects) the violated guarantee, with the seed
 */
export async function simulateCounters(
  seed: number,
  { staleReads = false, retries, ...options }: SimulationOptions = {},
): Promise<number> {
  const client = createCounters();
  const cluster = simulateCluster({ create: () => createCounters(), ...options, seed });
  const random = new TestRandom(seed);
  try {
    for (let request = 0; cluster.now < 10_000; request++) {
      await cluster.run(random.below(80));
      const name = (random.bool(0.9) ? cluster.leader : undefined) ?? random.pick(cluster.names);
      const key = `k${random.below(3)}`;
      const input = { key, by: random.below(3) === 0 ? 0 : 1 + random.below(5) };
      const read = (machine: Counters): number => machine.store.now().counters.get(key)?.n ?? 0;
      if (input.by > 0) {
        const data = client.encode('add', input, {
          at: request,
          ...(retries === 'with an id' && { id: `r${request}` }),
        });
        cluster.propose(name, data, input);
        // The retry is no operation of its own.
        if (retries !== undefined && cluster.propose(name, data) !== undefined) cluster.history.pop();
      } else if (!staleReads) cluster.read(name, read, input);
      else {
        const machine = cluster.machine(random.pick(cluster.names));
        const { now } = cluster;
        if (machine !== undefined) cluster.history.push({ called: now, returned: now, input, output: read(machine) });
      }
    }
    await cluster.settle();
    const history = cluster.history.map(({ output, ...rest }) => ({
      ...rest,
      output: typeof output === 'number' ? output : (output as { value?: number } | undefined)?.value,
    })) as Operation<Input, number>[];
    const violation = linearizable(history, model);
    if (violation !== undefined) {
      const { input, output, called } = violation.unexplained;
      throw new Error(`seed ${seed}: no order explains that ${input.key} was ${output} at ${called} ms`);
    }
    return history.filter(({ returned }) => returned !== undefined).length;
  } finally {
    cluster.close();
    client.close();
  }
}
