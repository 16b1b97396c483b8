import { join } from 'node:path';

import { afterAll, beforeAll, expect, it } from 'vitest';

import { openStore } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { crashTables, ExpectedStates, submit } from '../../support/processes/crash-workload.js';
import { TestProcesses } from '../../support/processes/test-processes.js';

/** A quarter of MEMOIR_ROUNDS, since a store takes longer to start than a log. */
const ROUNDS = Math.ceil(Number(process.env['MEMOIR_ROUNDS'] ?? 40) / 4);

let processes: TestProcesses;
let dir: string;
beforeAll(async () => {
  processes = await TestProcesses.open('test/support/processes/store-writer.ts');
  dir = join(processes.dir, 'log');
});
afterAll(() => processes.remove());

/** Runs a writer for some time, kills it, and returns the transactions that were acknowledged. */
async function writeAndKill(seed: number, ms: number): Promise<readonly number[]> {
  const writer = processes.start('log', seed, seed % 2 === 0 ? 'sync' : 'async');
  expect(await writer.opened()).toMatch(/^open \d+$/);
  await new Promise<void>((resolve) => void setTimeout(resolve, ms));
  await writer.kill();
  return writer.lines.slice(1).map(Number);
}

it(
  `a store has all acknowledged transactions, and no partial ones, after each of ${ROUNDS} kills`,
  { timeout: 20_000 + ROUNDS * 10_000 },
  async () => {
    let acknowledged = 0;
    const expected = new ExpectedStates();
    for (let round = 1; round <= ROUNDS; round++) {
      acknowledged = Math.max(acknowledged, ...(await writeAndKill(round, (round * 37) % 150)));
      const store = await openStore({ tables: crashTables, log: fileLog({ dir }), stateHash: true });
      const { head } = store;
      expect(head).toBeGreaterThanOrEqual(acknowledged);
      const { rows, stateHash } = expected.after(head);
      expect(store.read((db) => [...db.items.scan()])).toStrictEqual(rows);
      expect(store.stateHash(head)).toBe(stateHash);
      for (let offset = store.retainedFrom; offset <= head; offset++)
        expect((await store.batch(offset)).id).toBe(`n${offset}`);
      store.check();
      if (head > 0) {
        const repeat = await store.transact(() => undefined, { id: `n${head}` });
        expect(repeat.repeated).toBe(true);
      }
      await submit(store, head + 1);
      await store.close();
    }
    expect(acknowledged).toBeGreaterThan(ROUNDS);
  },
);
