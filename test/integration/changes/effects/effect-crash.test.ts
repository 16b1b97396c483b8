import { join } from 'node:path';

import { afterAll, beforeAll, expect, it } from 'vitest';

import { EventReceiver } from '../../../support/effects/event-receiver.js';
import { CONCURRENCY, openSender } from '../../../support/effects/event-sender.js';
import { TestProcesses } from '../../../support/processes/test-processes.js';

const ROUNDS = Number(process.env['MEMOIR_ROUNDS'] ?? 12);

let processes: TestProcesses;
let receiver: EventReceiver;
beforeAll(async () => {
  processes = await TestProcesses.open('test/support/processes/effect-process.ts');
  receiver = await EventReceiver.listen(join(processes.dir, 'log.socket'));
});
afterAll(async () => {
  receiver.close();
  await processes.remove();
});

it(
  `an effect delivers every event, in the order of its stream, although its process is killed ${ROUNDS} times`,
  { timeout: 30_000 + ROUNDS * 10_000 },
  async () => {
    for (let round = 1; round <= ROUNDS; round++) {
      const sender = processes.start('log', round);
      await sender.until(() => sender.lines.length > round % 8);
      await new Promise<void>((resolve) => void setTimeout(resolve, (round * 7) % 20));
      await sender.kill();
    }
    const dir = join(processes.dir, 'log');
    const { finish } = await openSender(dir, `${dir}.socket`);
    const emitted = await finish();

    const { first, counts } = receiver;
    expect(emitted).toBeGreaterThan(ROUNDS);
    // Each event has one key, and no other event has come.
    const numbers = first.map(({ n }) => n);
    expect(numbers.toSorted((a, b) => a - b)).toEqual(Array.from({ length: emitted }, (_, i) => i + 1));
    for (const stream of ['s1', 's2', 's3', 's4']) {
      const ofStream = first.filter((sent) => sent.stream === stream).map(({ n }) => n);
      expect(ofStream).toEqual(ofStream.toSorted((a, b) => a - b));
    }
    const repeated = [...counts.values()].reduce((sum, count) => sum + count - 1, 0);
    expect(repeated).toBeLessThanOrEqual(ROUNDS * CONCURRENCY);
  },
);
