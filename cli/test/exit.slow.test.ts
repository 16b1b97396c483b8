import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { sessionTables } from 'memoir/server';
import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { buildProgram } from '../../test/support/processes/build-program.js';

it('exits after its output, even if the process holds a timer', { timeout: 240_000 }, async () => {
  const dir = testFolder();
  await (await openStore({ tables: sessionTables(), log: fileLog({ dir }) })).close();
  const timer = join(testFolder(), 'timer.cjs');
  writeFileSync(timer, 'setInterval(() => {}, 1000);');
  const args = ['--require', timer, await buildProgram('cli/src/memoir.ts'), 'info', dir, '--json'];
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 120_000, killSignal: 'SIGKILL' });
  expect(JSON.parse(stdout)).toBeTypeOf('object');
});
