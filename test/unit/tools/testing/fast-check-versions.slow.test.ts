import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { build } from 'esbuild';
import { expect, it } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { root } from '../../../support/repository/repository.js';

it.for([
  ['4', 'fast-check-4'],
  ['5', 'fast-check'],
] as const)('fsmContract passes and fails machines with fast-check %s', async ([major, name]) => {
  const outfile = join(testFolder(), 'program.mjs');
  await build({
    absWorkingDir: root,
    entryPoints: ['test/support/processes/fast-check-process.ts'],
    alias: { 'fast-check': name },
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node26',
    banner: { js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);" },
    outfile,
  });
  const { stdout } = await promisify(execFile)(process.execPath, [outfile]);
  const { version, good, bad } = JSON.parse(stdout) as { version: string; good: string[]; bad: string[] };
  expect(version.split('.')[0]).toBe(major);
  expect(good).toEqual([]);
  expect(bad[0]).toMatch(/seed: 7.*Counterexample/s);
});
