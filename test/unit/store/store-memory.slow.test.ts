import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { root } from '../../support/repository/repository.js';

const SCRIPT = join(root, 'test/support/processes/measure-store-memory.ts');

type Measured = Readonly<Record<'memory' | 'disk', { readonly open: number; readonly closed: number }>>;

it.each([
  { kind: 'tables', memoryMax: 280_000, diskMax: 20_000 },
  { kind: 'features', memoryMax: 400_000, diskMax: 40_000 },
])('a small store takes little room, and no memory once it is closed: $kind', ({ kind, memoryMax, diskMax }) => {
  const output = execFileSync(process.execPath, ['--expose-gc', '--import', 'tsx', SCRIPT, kind, '200']);
  const { memory, disk } = JSON.parse(output.toString()) as Measured;
  expect(memory.open).toBeLessThan(memoryMax);
  // V8 still compiles code during the first hundreds of stores.
  expect(memory.closed).toBeLessThan(15_000);
  expect(Math.max(disk.open, disk.closed)).toBeLessThan(diskMax);
});
