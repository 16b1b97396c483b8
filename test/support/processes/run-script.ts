import { execFileSync } from 'node:child_process';

import { buildProgram } from './build-program.js';

/** Runs a TypeScript file in a process that can call `gc()`, and parses the JSON that it prints. */
export async function runWithGc(script: string, ...args: readonly string[]) {
  const program = await buildProgram(script);
  return JSON.parse(execFileSync(process.execPath, ['--expose-gc', program, ...args], { encoding: 'utf8' }));
}
