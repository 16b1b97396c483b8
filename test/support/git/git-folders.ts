import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { afterAll, beforeAll, vi } from 'vitest';

import { cleanEnvironment } from './git-fast-import.js';

/**
 * Creates a temporary folder for the tests of a file, and removes the configuration of git from their environment. Call
 * it at the top of the file.
 *
 * @returns a function that returns the path of a name in the folder
 */
export function temporaryFolder(): (name: string) => string {
  let folder = '';
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'memoir-git-'));
    const clean = cleanEnvironment();
    for (const name of Object.keys(process.env)) if (!(name in clean)) vi.stubEnv(name, undefined);
    for (const [name, value] of Object.entries(clean)) vi.stubEnv(name, value);
  });
  afterAll(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true, force: true });
  });
  return (name) => join(folder, name);
}
