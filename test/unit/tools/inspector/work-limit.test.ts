import { expect, it } from 'vitest';

import { WorkLimit } from '../../../../src/tools/inspector/work-limit.js';

it('stops a search at its time limit, and yields to the event loop while it runs', async () => {
  let now = 0;
  const work = new WorkLimit(() => now);
  let turns = 0;
  setImmediate(() => turns++);
  expect(await work.goOn()).toBe(true);
  expect(turns).toBe(0);
  now = 10;
  expect(await work.goOn()).toBe(true);
  expect(turns).toBe(1);
  now = 1000;
  expect(await work.goOn()).toBe(false);
  expect(await work.takeTurns()).toBe(true);
});
