/** One user sends the most expensive requests that the limits admit, while another writes and reads. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { startNeighbours } from '../../../support/neighbours/neighbours.js';
import { NOISE } from '../../../support/neighbours/noise.js';

/** The sizes of the table. `npm run test:long -- neighbours` adds a smaller one. */
const TICKETS = (process.env['MEMOIR_TICKETS'] ?? '45000').split(',').map(Number);

const HEAP_MB = 512;
const NOISE_MS = 1200;

/** Far above the usual wait, since other tests share the machine. Without pauses, it is seconds. */
const MEDIAN_MS_MAX = 1000;

/** For compiled code, and for the caches of the store: two rebuilt states, and blocks of the log. */
const KEPT_BYTES_MAX = 70e6;

const median = (values: readonly number[]) => values.toSorted((a, b) => a - b)[values.length >> 1];

describe.each(TICKETS)('a server with %i tickets', (tickets) => {
  let neighbours: Awaited<ReturnType<typeof startNeighbours>>;
  let baseline: number;
  beforeAll(async () => {
    neighbours = await startNeighbours(tickets, HEAP_MB);
    baseline = await neighbours.server.ask('memory');
  });
  afterAll(() => neighbours.stop());

  it.each(Object.keys(NOISE))('serves a quiet user beside one who sends %s', async (name) => {
    const { server, noisy } = neighbours;
    const waits = await neighbours.observe(name, NOISE_MS, async () => {
      await expect.poll(() => noisy.ask('answers'), { interval: 100, timeout: 150_000 }).not.toEqual({});
      if (name.includes('subscriptions')) await server.ask('writeMany', tickets / 10);
    });
    for (const values of [waits.command, waits.update, waits.query]) expect(median(values)).toBeLessThan(MEDIAN_MS_MAX);
    // Each refusal names its limit.
    expect(Object.keys(await noisy.ask('answers')).filter((answer) => /^[345]\d\d$/.test(answer))).toEqual([]);
    const kept = async () => (await server.ask('memory')) - baseline;
    await expect.poll(kept, { interval: 200, timeout: 20_000 }).toBeLessThan(KEPT_BYTES_MAX);
  });
});
