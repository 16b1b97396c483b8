import { expect, it, onTestFinished } from 'vitest';

import { TestProcesses } from '../../../support/processes/test-processes.js';

it('reloads a subscriber that is killed before it acknowledges an erasure', async () => {
  const processes = await TestProcesses.open('test/support/processes/erasing-subscriber.ts');
  onTestFinished(() => processes.remove());
  async function linesUpTo(last: string): Promise<readonly string[]> {
    const subscriber = processes.start('folder', 0);
    await subscriber.until(() => subscriber.lines.includes(last));
    await subscriber.kill();
    return subscriber.lines.slice(0, subscriber.lines.indexOf(last));
  }
  expect(await linesUpTo('delete ada')).toEqual(['reset', 'insert ada', 'insert bob', 'loaded']);
  expect(await linesUpTo('loaded')).toEqual(['reset', 'insert bob']);
});
