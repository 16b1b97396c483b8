import { expect, it } from 'vitest';

import { WorkLimit } from '../../../../src/tools/inspector/work-limit.js';

it('lets a search go on for a limited time, and the program run in between', async () => {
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
