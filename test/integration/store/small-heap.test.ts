import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { beforeAll, expect, it } from 'vitest';

import { suiteFolder } from '../../support/folders/temporary-folders.js';
import { buildProgram } from '../../support/processes/build-program.js';

const folder = suiteFolder();
let script: string;

beforeAll(async () => {
  script = await buildProgram('test/support/processes/small-heap-process.ts');
});

async function run(scenario: string) {
  const flags = scenario === 'puts of the same text' ? ['--expose-gc'] : [];
  const args = ['--max-old-space-size=128', ...flags, script, scenario, join(folder, scenario)];
  return JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
}

it.each([
  ['saves without a pause', ['HeapNearlyFull', 'HistoryFull', 'no batch lost', 'recovered']],
  ['saves to memoir/core', ['HeapNearlyFull', 'HistoryFull', 'no batch lost', 'recovered']],
  ['puts of the same text', []],
  ['short parts of large texts', []],
  ['updates beside the large text of a Zod row', []],
  ['stores that are never closed', expect.any(Array)],
  ['a growing table', ['HeapNearlyFull']],
  ['two stores whose rows share a text', ['0 warnings for one', 'HeapNearlyFull']],
  ['rows that share a text beyond Latin-1', ['HeapNearlyFull']],
  ['shared rows that no start loads', []],
  ['byte arrays that are larger than the heap', []],
  ['a stream for each job', expect.arrayContaining([1])],
  ['a table of documents that waste a third of each page', ['HeapNearlyFull']],
  ['a history that is larger than the heap', expect.arrayContaining(['PastTooLarge', 200])],
  ['the limits of the starter', expect.arrayContaining(['QuotaExceeded'])],
  ['an erasure beside half a heap', expect.arrayContaining(['erased'])],
])('a process with a heap of 128 MB survives %s', async (scenario, reasons) => {
  expect(await run(scenario)).toEqual(reasons);
});

it.each(
  ['large events', 'small events', 'large rows', 'small rows', 'names'].flatMap((writes) => [
    `one body with ${writes} in memory`,
    `one body with ${writes} on a folder`,
  ]),
)('refuses %s before it fills the heap, and commits a smaller one', async (scenario) => {
  expect(await run(scenario)).toEqual(['TransactionTooLarge', 'head 0', 'head 1']);
});

it('opens and reads a bulk update in the heap that has written it', async () => {
  await run('a bulk update of half a heap');
  expect(await run('a bulk update of half a heap')).toContain(2);
});

it('verifies a projection of which the heap cannot hold two copies', async () => {
  await run('a projection of half a heap');
  expect(await run('a projection of half a heap')).toContain(14_000);
});
