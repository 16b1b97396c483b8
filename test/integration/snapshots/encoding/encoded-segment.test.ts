import { expect, it } from 'vitest';

import { runWithGc } from '../../../support/processes/run-script.js';

it.each(['memory', 'log'])('a retained batch with an id takes at most 1.5 times its Avro size: %s', async (where) => {
  const { heapBytes, avroBytes } = await runWithGc('test/support/processes/measure-batch-memory.ts', where);
  expect(heapBytes).toBeGreaterThan(avroBytes);
  expect(heapBytes).toBeLessThan(1.5 * avroBytes);
});
