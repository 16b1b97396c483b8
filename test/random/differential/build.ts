import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { TestProject } from 'vitest/node';

const NEEDS = 'The differential tests need Go 1.27 or later, which downloads go-memdb for the first build.';

/** Builds the program that runs histories on go-memdb, and removes it after the tests. */
export function setup(project: TestProject): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'memoir-memdb-'));
  const program = join(folder, 'memdb');
  // With the flags of raftd's build, Go compiles its standard library once for both.
  const args = ['build', '-mod=readonly', '-buildvcs=false', '-trimpath', '-o', program, '.'];
  const { status, error, stderr } = spawnSync('go', args, {
    cwd: join(import.meta.dirname, 'memdb'),
    env: { ...process.env, CGO_ENABLED: '0', GOWORK: 'off' },
    encoding: 'utf8',
  });
  if (error !== undefined || status !== 0) {
    rmSync(folder, { recursive: true });
    throw new Error(`${NEEDS}\n${error?.message ?? stderr}`);
  }
  project.provide('memdb', program);
  return () => rmSync(folder, { recursive: true });
}
