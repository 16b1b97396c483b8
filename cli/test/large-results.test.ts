import { join } from 'node:path';

import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { openDocs, save, useSmallHeap } from '../../test/support/stores/small-heap.js';
import { memoir } from './support/memoir.js';

it('refuses a diff that does not fit into the heap, and names the way to page', async () => {
  const dir = join(testFolder(), 'data');
  await save(await openDocs(dir), 3, 3);
  useSmallHeap().exhaust();
  expect(await memoir('diff', dir, '0')).toEqual({ code: 1, out: '', err: expect.stringContaining('log --from') });
});
