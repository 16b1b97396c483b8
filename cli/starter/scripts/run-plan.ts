import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

/** Returns the exit code of `memoir plan`. It runs with tsx, which loads the schema on every platform. */
export function runPlan(dir: string, flags: readonly string[]): number {
  const require = createRequire(import.meta.url);
  const manifest = require.resolve('memoir/package.json');
  const memoir = join(dirname(manifest), (require(manifest) as { bin: { memoir: string } }).bin.memoir);
  const schema = join(import.meta.dirname, '../schema.ts');
  console.error(`Checking the schema against ${dir}`);
  const args = ['--import', 'tsx', memoir, 'plan', dir, '--definitions', schema, ...flags];
  // The plan gets a pipe of its own. If this process's output is closed, it would exit early and without its verdict.
  const plan = spawnSync(process.execPath, args, { stdio: ['inherit', 'pipe', 'inherit'], maxBuffer: Infinity });
  if (plan.error) throw plan.error;
  process.stdout.write(plan.stdout);
  return plan.status ?? 1;
}
