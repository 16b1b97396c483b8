import { expect, it } from 'vitest';

import { runWithGc } from '../../support/processes/run-script.js';

it.each([
  { kind: 'tables', memoryMax: 280_000, diskMax: 20_000 },
  { kind: 'features', memoryMax: 400_000, diskMax: 41_000 },
])('a small store takes little room, and no memory once it is closed: $kind', async ({ kind, memoryMax, diskMax }) => {
  const { memory, disk } = await runWithGc('test/support/processes/measure-store-memory.ts', kind, '200');
  expect(memory.open).toBeLessThan(memoryMax);
  // V8 still compiles code during the first hundreds of stores.
  expect(memory.closed).toBeLessThan(15_000);
  expect(Math.max(disk.open, disk.closed)).toBeLessThan(diskMax);
});
