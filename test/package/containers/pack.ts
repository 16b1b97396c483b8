import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { TestProject } from 'vitest/node';

import { currentTarball } from '../cluster/install.js';

export function setup(project: TestProject): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'memoir-packed-'));
  project.provide('tarball', currentTarball(folder));
  return () => rmSync(folder, { recursive: true });
}
