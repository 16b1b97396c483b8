import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import type { TestProject } from 'vitest/node';

import { root } from '../repository/repository.js';

declare module 'vitest' {
  export interface ProvidedContext {
    /** Where `buildProgram` keeps the programs of this run. */
    readonly programsFolder: string;
  }
}

/**
 * Gives each run an empty folder for its programs, so that none is older than its sources. The folder is in the
 * repository, because `memoir/raft` finds raftd through the package.json above it.
 */
export function setup(project: TestProject): () => void {
  const parent = join(root, '.compiled/programs');
  mkdirSync(parent, { recursive: true });
  const folder = mkdtempSync(join(parent, 'run-'));
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  project.provide('programsFolder', folder);
  project.onTestsRerun(() => {
    remove();
    mkdirSync(folder);
  });
  return remove;
}
