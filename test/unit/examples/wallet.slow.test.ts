import { spawnSync } from 'node:child_process';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import { testFolder } from '../../support/folders/temporary-folders.js';
import { buildProgram } from '../../support/processes/build-program.js';
import { blocksIn } from '../../support/repository/doc-blocks.js';
import { filesIn, root } from '../../support/repository/repository.js';

const [example] = filesIn('examples', (path) => path === 'examples/wallet.ts');
const [tutorial] = filesIn('docs/start', (path) => path === 'docs/start/tutorial.md');

/** The example gathers its imports at the top, and has a comment in place of each heading. */
function linesIn(code: string): readonly string[] {
  const lines = code.replaceAll(/^import [^;]+;$/gm, '').split('\n');
  return lines.filter((line) => line !== '' && !line.startsWith('//'));
}

describe('the wallet', () => {
  // `docs.slow.test.ts` checks the output of each step.
  it('is the program of the tutorial', () => {
    const programs = blocksIn(tutorial!).map(({ code }) => linesIn(code));
    expect(programs).toEqual([linesIn(example!.text)]);
  });

  it('runs to its end without a warning, and prints the same in a second run', async () => {
    const program = await buildProgram(join(root, example!.path));
    const cwd = testFolder();
    const run = () => {
      const { status, stdout, stderr } = spawnSync(process.execPath, [program], { cwd, encoding: 'utf8' });
      return { status, stdout, stderr };
    };
    const first = run();
    expect(first).toEqual({ status: 0, stdout: expect.stringContaining("[ 'florist' ]"), stderr: '' });
    expect(run()).toEqual(first);
  });

  it('fails with the error that the tutorial names if the reader makes a payment invalid', async () => {
    const [, valid, invalid, code] = /change\s`(.+?)`\sto\s`(.+?)`.+?stops\swith\s`(.+?)`/s.exec(tutorial!.text)!;
    const cwd = testFolder();
    symlinkSync(join(root, 'node_modules'), join(cwd, 'node_modules'), 'junction');
    writeFileSync(join(cwd, 'wallet.ts'), example!.text.replace(valid!, invalid!));
    const program = await buildProgram(join(cwd, 'wallet.ts'));
    const { status, stderr } = spawnSync(process.execPath, [program], { cwd, encoding: 'utf8' });
    expect({ status, stderr }).toEqual({ status: 1, stderr: expect.stringContaining(`code: '${code!}'`) });
  });
});
