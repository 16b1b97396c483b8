import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

import { root } from '../repository/repository.js';

/** Builds the page of the inspector from its present sources, once before all tests. */
export function setup(): void {
  execFileSync(process.execPath, [join(root, 'scripts/build/build-page.mjs')], { stdio: 'inherit' });
}
