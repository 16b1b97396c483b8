import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { expect, it, onTestFinished } from 'vitest';

const SCRIPT = join(import.meta.dirname, '../../support/processes/retained-contexts.ts');

it('neither uses nor retains the contexts of the requests that load memoir, open a store and use it', () => {
  const dir = mkdtempSync(join(tmpdir(), 'memoir-contexts-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const output = execFileSync(process.execPath, ['--expose-gc', '--import', 'tsx', SCRIPT, dir], { encoding: 'utf8' });
  expect(JSON.parse(output)).toEqual({ seen: ['none'], retained: [] });
});
