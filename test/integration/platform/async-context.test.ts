import { expect, it } from 'vitest';

import { testFolder } from '../../support/folders/temporary-folders.js';
import { runWithGc } from '../../support/processes/run-script.js';

it('neither uses nor retains the contexts of the requests that load memoir, open a store and use it', async () => {
  const contexts = await runWithGc('test/support/processes/retained-contexts.ts', testFolder());
  expect(contexts).toEqual({ seen: ['none'], retained: [] });
});
