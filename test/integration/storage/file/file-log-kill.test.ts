import { join } from 'node:path';

import { fileLog } from 'memoir/log/file';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { ByteReader } from '../../../../src/codecs/bytes/byte-reader.js';
import { collect } from '../../../support/async/async-iterables.js';
import { randomSeed } from '../../../support/random/random-seed.js';
import { TestProcesses } from '../../../support/processes/test-processes.js';
import { TestRandom } from '../../../support/random/test-random.js';

const ROUNDS = Number(process.env['MEMOIR_ROUNDS'] ?? 15);

let processes: TestProcesses;
beforeAll(async () => {
  processes = await TestProcesses.open('test/support/processes/file-log-writer.ts');
});
afterAll(() => processes.remove());

it(
  `a log has every acknowledged entry after each of ${ROUNDS} kills, seed ${randomSeed}`,
  { timeout: 240_000 + ROUNDS * 1_000 },
  async () => {
    const random = new TestRandom(randomSeed);
    let acknowledged = 0;
    for (let round = 0; round < ROUNDS; round++) {
      const writer = processes.start('killed', 'write');
      const [state, head] = (await writer.opened()).split(' ');
      expect(state).toBe('open');
      expect(Number(head), `round ${round}`).toBeGreaterThanOrEqual(acknowledged);
      acknowledged = Number(head);
      // Some processes are killed before their first append is acknowledged.
      if (random.bool(0.8)) await writer.until(() => writer.have > 0);
      await new Promise((resolve) => setTimeout(resolve, random.next() * 60));
      await writer.kill();
      acknowledged = Math.max(acknowledged, writer.have);
      if (round % 10 === 9 || round === ROUNDS - 1) acknowledged = await checkLog(acknowledged);
    }
    expect(acknowledged).toBeGreaterThan(ROUNDS);
  },
);

/** Checks every entry of the log, and returns its head. */
async function checkLog(acknowledged: number): Promise<number> {
  const plan = fileLog({ dir: join(processes.dir, 'killed') });
  const log = await plan.open();
  expect(log.head).toBeGreaterThanOrEqual(acknowledged);
  for (const { offset, body } of await collect(log.read(log.floor))) {
    const reader = new ByteReader(body);
    expect(reader.long()).toBe(offset);
    const text = new TextDecoder().decode(reader.fixed(reader.end - reader.at));
    if (text !== `entry ${offset} `.repeat(1 + (offset % 40))) throw new Error(`entry ${offset} is ${text}`);
  }
  await log.close();
  expect(await plan.verify()).toMatchObject({ isClean: true, isWhole: true, head: log.head });
  return log.head;
}
