import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import { describe, expect, it } from 'vitest';

import { buildProgram } from '../../support/processes/build-program.js';

const node = async (...args: string[]) => (await promisify(execFile)(process.execPath, args)).stdout;

async function run(): Promise<{ outcomes: unknown[]; refusal: string; bare: string; warnings: string[] }> {
  return JSON.parse(await node(await buildProgram('test/support/processes/temporal-program.ts'))) as never;
}

// Some builds of Node 26 have no Temporal: see src/history/timeline/time-zone.ts.
describe.runIf('Temporal' in globalThis)('Temporal.Now', () => {
  it("works in folds and commands, gets a warning only in a store's command, and is refused in a step", async () => {
    const { warnings, ...results } = await run();
    expect(results).toEqual({ outcomes: [true, true, true, true], bare: 'accepted', refusal: 'ImpureFold' });
    const subjects = warnings.filter((one) => one.includes('Temporal')).map((one) => one.split(' used Temporal')[0]);
    expect(new Set(subjects)).toEqual(new Set(['ImpureCommand: the command put']));
  });
});
