import { expect, it } from 'vitest';

import { testFolder } from '../../support/folders/temporary-folders.js';
import { runWithGc } from '../../support/processes/run-script.js';

it('frees the memory of stores that close after a read', async () => {
  expect(await runWithGc('test/support/processes/retained-stores.ts', testFolder())).toBe(0);
});
