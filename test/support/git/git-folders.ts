import { join } from 'node:path';

import { afterAll, beforeAll, vi } from 'vitest';

import { suiteFolder } from '../folders/temporary-folders.js';
import { cleanEnvironment } from './git-fast-import.js';

/**
 * Creates a temporary folder for the tests of a file, and removes the configuration of git from their environment. Call
 * it at the top of the file.
 *
 * @returns a function that returns the path of a name in the folder
 */
export function gitFolders(): (name: string) => string {
  const folder = suiteFolder();
  beforeAll(() => {
    const clean = cleanEnvironment();
    for (const name of Object.keys(process.env)) if (!(name in clean)) vi.stubEnv(name, undefined);
    for (const [name, value] of Object.entries(clean)) vi.stubEnv(name, value);
  });
  afterAll(() => {
    vi.unstubAllEnvs();
  });
  return (name) => join(folder, name);
}
