// Installs the tools of the site, unless they were installed after the last change of the lock file.
import { execSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { join } from 'node:path';

const changed = (file) => statSync(join(import.meta.dirname, file), { throwIfNoEntry: false })?.mtimeMs ?? 0;

if (changed('node_modules/.package-lock.json') < changed('package-lock.json')) {
  execSync('npm ci --prefix . --include dev --no-audit --no-fund', { cwd: import.meta.dirname, stdio: 'inherit' });
}
