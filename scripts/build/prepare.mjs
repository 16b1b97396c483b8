// Builds `dist` when npm installs this package from git: npm then runs `prepare` in a clone, but not `prepack`.
// `npm ci` in the repository itself also runs `prepare`, and needs no build.
import { execSync } from 'node:child_process';

if (process.env['INIT_CWD'] !== process.cwd()) execSync('npm run -s build', { stdio: 'inherit' });
