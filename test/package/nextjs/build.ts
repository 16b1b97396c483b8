import { execFileSync } from 'node:child_process';

import { root } from '../../support/repository/repository.js';

/** Builds memoir and the Next.js example before its tests. */
export function setup(): void {
  // Vitest sets NODE_ENV to "test", which is not what a build of Next.js expects.
  const env = { ...process.env, NODE_ENV: 'production', NEXT_TELEMETRY_DISABLED: '1' };
  execFileSync('npm', ['run', '-s', 'example:nextjs:build'], { cwd: root, env, stdio: 'inherit' });
}
