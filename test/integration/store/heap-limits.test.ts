import { execFileSync } from 'node:child_process';
import { totalmem } from 'node:os';
import { pathToFileURL } from 'node:url';

import { beforeAll, expect, it } from 'vitest';

import { buildProgram } from '../../support/processes/build-program.js';

let print: string;

beforeAll(async () => {
  const url = pathToFileURL(await buildProgram('src/platform/runtime/heap-limits.ts'));
  print = `import('${url.href}').then(({ readHeapLimits }) => console.log(String(readHeapLimits().heap / 2 ** 20)))`;
});

function limitOf(flags: readonly string[], NODE_OPTIONS = '', code = print): number {
  return Number(execFileSync(process.execPath, [...flags, '-e', code], { env: { ...process.env, NODE_OPTIONS } }));
}

function inWorker(resourceLimits: object): string {
  const options = { eval: true, execArgv: [], resourceLimits };
  return `new worker_threads.Worker(${JSON.stringify(print)}, ${JSON.stringify(options)})`;
}

it('takes the heap limit from the last --max-old-space-size, even with a large young generation', () => {
  expect(limitOf([], '--max_old_space_size="200"')).toBe(200);
  expect(limitOf(['--max-old-space-size=300', '--max-semi-space-size=100'], '--max-old-space-size=200')).toBe(300);
});

it('ignores NODE_OPTIONS that were set after the start', () => {
  expect(limitOf([], '', `process.env.NODE_OPTIONS = '--max-old-space-size=50'; ${print}`)).toBe(limitOf([]));
});

it('takes the limits of a worker, unless a flag of the process overrides them', () => {
  expect(limitOf([], '', inWorker({ maxOldGenerationSizeMb: 100 }))).toBe(100);
  expect(limitOf([], '', inWorker({ maxOldGenerationSizeMb: 100, maxYoungGenerationSizeMb: 30 }))).toBe(100);
  expect(limitOf(['--max-old-space-size=300'], '', inWorker({ maxOldGenerationSizeMb: 100 }))).toBe(300);
});

it('takes the memory of the container on Bun, whatever the heap statistics say', () => {
  const asBun = "process.versions.bun = '1.5.0'; process.constrainedMemory = () => 1000 * 2 ** 20";
  expect(limitOf(['--max-old-space-size=100'], '', `${asBun}; ${print}`)).toBe(800);
});

const PERCENTAGE = '--max-old-space-size-percentage';

it.runIf(process.allowedNodeEnvironmentFlags.has(PERCENTAGE))('prefers a percentage to a size', () => {
  const share = (100 * 200 * 2 ** 20) / Math.min(totalmem(), process.constrainedMemory() || Infinity);
  expect(limitOf([`${PERCENTAGE}=${share}`])).toBe(200);
  expect(limitOf(['--max-old-space-size=250'], `${PERCENTAGE} ${share}`)).toBe(200);
});
