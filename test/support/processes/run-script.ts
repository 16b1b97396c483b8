import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { bundleScript } from './bundle-script.js';

/** Runs a TypeScript file in a process that can call `gc()`, and parses the JSON that it prints. */
export async function runWithGc(script: string, ...args: readonly string[]) {
  const dir = mkdtempSync(join(tmpdir(), 'memoir-script-'));
  try {
    const bundle = await bundleScript(script, dir);
    return JSON.parse(execFileSync(process.execPath, ['--expose-gc', bundle, ...args], { encoding: 'utf8' }));
  } finally {
    rmSync(dir, { recursive: true });
  }
}
