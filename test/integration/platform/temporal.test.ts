import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import { describe, expect, it } from 'vitest';

import { buildProgram } from '../../support/processes/build-program.js';

const node = async (...args: string[]) => (await promisify(execFile)(process.execPath, args)).stdout;

async function run(): Promise<{ outcomes: unknown[]; refusal: string; bare: string; warnings: string[] }> {
  return JSON.parse(await node(await buildProgram('test/support/processes/temporal-program.ts'))) as never;
}

// Some builds of Node 26 have no Temporal: see src/features/past-states/timeline/time-zone.ts.
describe.runIf('Temporal' in globalThis)('Temporal.Now', () => {
  it('gets a warning in a fold and in a command, and changes no outcome', async () => {
    const { outcomes, warnings } = await run();
    expect(outcomes).toEqual([true, true, true, true, true]);
    expect(warnings.filter((one) => one.includes('Temporal')).map((one) => one.split(' used Temporal.Now')[0])).toEqual(
      ['ImpureFunction: a fold of days', 'ImpureCommand: the command put'],
    );
  });

  it('halts createFsm, and a node refuses it in a step', async () => {
    expect(await run()).toMatchObject({ bare: 'ImpureFold', refusal: 'ImpureFold' });
  });
});
