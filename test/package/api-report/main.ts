// Compares the public signatures in `dist` with report.txt. With `--update`, writes that file instead.
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { extractReport } from './extract.js';

const REPORT = join(import.meta.dirname, 'report.txt');

function compare(input: string): void {
  const args = ['--no-pager', 'diff', '--no-index', '--', REPORT, '-'];
  const { status, error } = spawnSync('git', args, { input, stdio: ['pipe', 'inherit', 'inherit'] });
  if (error !== undefined) throw error;
  if (status === 0) return;
  console.error('The public API changed. If this is intended, run `npm run api:update` and update CHANGELOG.md.');
  process.exitCode = 1;
}

const { update } = parseArgs({ options: { update: { type: 'boolean', default: false } } }).values;
if (update) writeFileSync(REPORT, extractReport());
else compare(extractReport());
