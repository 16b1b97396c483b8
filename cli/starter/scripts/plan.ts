import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

import { developmentConfig } from '../config.ts';
import { hasData } from './development-store.ts';

const dir = process.env['DATA_DIR'] ?? developmentConfig().dir;
if (process.env['DATA_DIR'] === undefined && !hasData(dir)) {
  console.error('There is no data to check. Set DATA_DIR, or fill the development store with "npm run seed".');
  process.exit(1);
}

const require = createRequire(import.meta.url);
const manifest = require.resolve('memoir/package.json');
const memoir = join(dirname(manifest), (require(manifest) as { bin: { memoir: string } }).bin.memoir);
const schema = join(import.meta.dirname, '../schema.ts');
console.error(`Checking the schema against ${dir}`);
const args = [memoir, 'plan', dir, '--definitions', schema, ...process.argv.slice(2)];
// The plan gets a pipe of its own. If this process's output is closed, it would exit early and without its verdict.
const plan = spawnSync(process.execPath, args, { stdio: ['inherit', 'pipe', 'inherit'], maxBuffer: Infinity });
if (plan.error) throw plan.error;
process.stdout.write(plan.stdout);
process.exitCode = plan.status ?? 1;
