import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { testFolder } from '../support/folders/temporary-folders.js';
import { buildProgram } from '../support/processes/build-program.js';

function writeSource(code: string): string {
  const source = join(testFolder(), 'main.ts');
  writeFileSync(source, code);
  return source;
}

const outputOf = (program: string): string => execFileSync(process.execPath, [program], { encoding: 'utf8' });

it('gives concurrent and later callers the same program', async () => {
  const source = writeSource("console.log('one' as string);");
  const [first, second] = await Promise.all([buildProgram(source), buildProgram(source)]);
  expect(second).toBe(first);
  expect(outputOf(first)).toBe('one\n');
  writeFileSync(source, 'a second build would fail');
  expect(await buildProgram(source)).toBe(first);
});

it('builds different programs from files with the same name', async () => {
  const sources = ['one', 'two'].map((word) => writeSource(`console.log('${word}');`));
  const programs = await Promise.all(sources.map(buildProgram));
  expect(programs.map(outputOf)).toEqual(['one\n', 'two\n']);
});

it('fails for each caller if the program does not build', async () => {
  const source = writeSource("import './missing.js';");
  await expect(buildProgram(source)).rejects.toThrow('missing.js');
  await expect(buildProgram(source)).rejects.toThrow('missing.js');
});
