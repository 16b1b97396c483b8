// Runs npm with the given arguments, which must be those of an installation, in the current folder.
// npm 11.19 can stall forever while it extracts a tarball, so an attempt that exceeds its time limit starts again.
// An installation that fails is not repeated.
import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';

const TIMEOUTS_MS = [150_000, 400_000];

const args = process.argv.slice(2);
for (const timeout of TIMEOUTS_MS) {
  const { status, error } = spawnSync('npm', args, { stdio: 'inherit', timeout, killSignal: 'SIGKILL' });
  if (error === undefined) process.exit(status ?? 1);
  if (error.code !== 'ETIMEDOUT') throw error;
  console.error(`npm ${args.join(' ')} did not finish within ${timeout / 1000} s`);
  // npm would accept a package that is only partly extracted.
  rmSync('node_modules', { recursive: true, force: true });
}
process.exit(1);
