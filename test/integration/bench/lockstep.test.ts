import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import { expect, it } from 'vitest';

import { runInLockstep } from '../../../bench/harness/lockstep.js';
import { buildProgram } from '../../support/processes/build-program.js';

const ROOT = join(import.meta.dirname, '../../..');
const lockstep = pathToFileURL(await buildProgram('bench/harness/lockstep.ts'));

/** A process whose result has the times at which each section began and ended. */
function processWith(name: string, sections: readonly string[], end = '') {
  const code = `
    import { waitForTurn } from ${JSON.stringify(lockstep.href)};
    const times = [];
    for (const section of ${JSON.stringify(sections)}) {
      waitForTurn(section);
      times.push(Number(process.hrtime.bigint()));
      await new Promise((resolve) => setTimeout(resolve, 20));
      times.push(Number(process.hrtime.bigint()));
      waitForTurn(section);
    }
    ${end}
    console.log(JSON.stringify({ times }));`;
  return { name, program: process.execPath, args: ['--input-type=module', '-e', code] };
}

it('processes run each section one after the other', async () => {
  const commands = ['a', 'b'].map((name) => processWith(name, ['first', 'second']));
  const [a, b] = ((await runInLockstep(commands, ROOT)) as { times: number[] }[]).map(({ times }) => times);
  const expected = [a!.slice(0, 2), b!.slice(0, 2), a!.slice(2), b!.slice(2)].flat();
  expect(expected).toHaveLength(8);
  expect(expected.toSorted((x, y) => x - y)).toEqual(expected);
});

it.each([
  ['fails', processWith('b', ['first'], 'process.exit(3);'), 'b exited with 3'],
  ['has other sections', processWith('b', ['first', 'third']), 'different sections: second, third'],
  ['cannot be started', { name: 'b', program: join(ROOT, 'no-such-program'), args: [] }, 'ENOENT'],
])('all processes end if one %s', async (_, other, message) => {
  await expect(runInLockstep([processWith('a', ['first', 'second']), other], ROOT)).rejects.toThrow(message);
});

it('a process that hangs is ended', async () => {
  const hanging = processWith('a', [], 'for (;;);');
  await expect(runInLockstep([hanging], ROOT, 300)).rejects.toThrow('a exited with SIGKILL');
});
