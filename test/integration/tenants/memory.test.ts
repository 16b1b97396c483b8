import { expect, it } from 'vitest';

import { scratch } from '../../../cli/test/support/memoir.js';
import { runWithGc } from '../../support/processes/run-script.js';

it('frees the memory of stores that close after a read', async () => {
  expect(await runWithGc('test/support/processes/retained-stores.ts', scratch())).toBe(0);
});
