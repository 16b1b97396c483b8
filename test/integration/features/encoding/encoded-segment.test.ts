import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { root } from '../../../support/repository/repository.js';

const SCRIPT = join(root, 'test/support/processes/measure-batch-memory.ts');

it.each(['memory', 'log'])('a retained batch with an id takes at most 1.5 times its Avro size: %s', (where) => {
  const output = execFileSync(process.execPath, ['--expose-gc', '--import', 'tsx', SCRIPT, where], {
    encoding: 'utf8',
  });
  const { heapBytes, avroBytes } = JSON.parse(output) as { readonly heapBytes: number; readonly avroBytes: number };
  expect(heapBytes).toBeGreaterThan(avroBytes);
  expect(heapBytes).toBeLessThan(1.5 * avroBytes);
});
