import { execSync } from 'node:child_process';

import { root } from '../../support/repository/repository.js';

export function setup(): void {
  // Vitest sets NODE_ENV to `test`, with which VitePress builds no search index.
  execSync('npm run -s docs', { cwd: root, stdio: 'inherit', env: { ...process.env, NODE_ENV: 'production' } });
}
