import { expect, it } from 'vitest';

import { runWithGc } from '../../support/processes/run-script.js';

it('minor collections free the buffers in which avsc has written or read rows', async () => {
  const left = await runWithGc('test/support/processes/measure-dead-buffers.ts');
  expect(left.written).toBeLessThan(0.1);
  expect(left.read).toBeLessThan(0.1);
});
