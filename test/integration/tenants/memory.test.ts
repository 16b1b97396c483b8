import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { scratch } from '../../../cli/test/support/memoir.js';

const SCRIPT = join(import.meta.dirname, '../../support/processes/retained-stores.ts');

it('frees the memory of stores that close after a read', () => {
  const args = ['--expose-gc', '--import', 'tsx', SCRIPT, scratch()];
  expect(execFileSync(process.execPath, args, { encoding: 'utf8' })).toBe('0\n');
}, 120_000);
