import { execFileSync } from 'node:child_process';
import { pathToFileURL } from 'node:url';

import { expect, it } from 'vitest';

import { buildProgram } from '../../support/processes/build-program.js';

it('backs off after two forced garbage collections that leave the heap full', async () => {
  const url = pathToFileURL(await buildProgram('src/platform/runtime/heap.ts'));
  // The heap stays full, and a full collection takes 100 ms of a simulated clock.
  const program = `import('${url.href}').then(({ heap }) => {
    const full = { ...v8.getHeapStatistics(), used_heap_size: heap.limit };
    const collections = [];
    let now = 0;
    performance.now = () => now;
    v8.getHeapStatistics = () => full;
    vm.runInNewContext = () => (options) => {
      if (options?.type === 'minor') return;
      collections.push(now);
      now += 100;
    };
    const answers = new Set();
    for (; now < 1000; now += 10) answers.add(heap.hasRoomFor(1));
    console.log(JSON.stringify({ collections, answers: [...answers] }));
  })`;
  const printed = execFileSync(process.execPath, ['-e', program], { encoding: 'utf8' });
  expect(JSON.parse(printed)).toEqual({ collections: [0, 110, 510, 910], answers: [false] });
});
