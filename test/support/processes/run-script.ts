import { execFileSync } from 'node:child_process';

import { testFolder } from '../folders/temporary-folders.js';
import { bundleScript } from './bundle-script.js';

/** Runs a TypeScript file in a process that can call `gc()`, and parses the JSON that it prints. */
export async function runWithGc(script: string, ...args: readonly string[]) {
  const bundle = await bundleScript(script, testFolder());
  return JSON.parse(execFileSync(process.execPath, ['--expose-gc', bundle, ...args], { encoding: 'utf8' }));
}
