import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';

import { expect, it } from 'vitest';

import { testFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';

/** The problems that oxlint finds in files with the rules of this repository: `path: rule`. */
function lint(files: Readonly<Record<string, string>>): string[] {
  // To find cycles, each file needs one path. On Windows, that of the temporary folder can be a short form.
  const folder = realpathSync.native(testFolder());
  const config = readFileSync(join(root, '.oxlintrc.json'), 'utf8');
  writeFileSync(join(folder, '.oxlintrc.json'), config.replace('"typeAware": true', '"typeAware": false'));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  const args = [join(root, 'node_modules/oxlint/bin/oxlint'), '--format', 'unix'];
  const { stdout } = spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8' });
  return [...stdout.matchAll(/^(\S+?):\d+:\d+: .*\((\S+)\)\]$/gm)]
    .map((found) => `${found[1]!.replaceAll(sep, '/')}: ${found[2]}`)
    .toSorted();
}

it('the core may have no import cycles, and use no modules or globals of a platform', () => {
  const found = lint({
    'src/log/a.ts': "import type { B } from './b.js';\nexport type A = B[];\n",
    'src/log/b.ts': "import type { A } from './a.js';\nexport type B = A[];\n",
    'src/log/disk.ts': "export { readFileSync } from 'node:fs';\n",
    'src/log/clock.ts': 'export const now = Date.now();\n',
    'src/log/timer.ts': 'setTimeout(() => {}, 1);\n',
    'src/platform/platform.ts': 'export const now = Date.now();\n',
  });
  expect(found).toEqual([
    'src/log/a.ts: no-cycle',
    'src/log/b.ts: no-cycle',
    'src/log/clock.ts: no-restricted-properties',
    'src/log/disk.ts: no-nodejs-modules',
    'src/log/timer.ts: no-restricted-globals',
  ]);
});
