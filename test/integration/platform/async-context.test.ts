import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { testFolder } from '../../support/folders/temporary-folders.js';

const SCRIPT = join(import.meta.dirname, '../../support/processes/retained-contexts.ts');

it('neither uses nor retains the contexts of the requests that load memoir, open a store and use it', () => {
  const dir = testFolder();
  const output = execFileSync(process.execPath, ['--expose-gc', '--import', 'tsx', SCRIPT, dir], { encoding: 'utf8' });
  expect(JSON.parse(output)).toEqual({ seen: ['none'], retained: [] });
});
