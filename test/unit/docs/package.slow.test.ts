import { execSync } from 'node:child_process';
import { posix } from 'node:path';

import { expect, it } from 'vitest';

import { filesIn, root } from '../../support/repository/repository.js';

const run = (command: string): string => execSync(command, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 26 });

it('the package has every file that its pages link to, and no untracked example', () => {
  const [{ files }] = Object.values(JSON.parse(run('npm pack --dry-run --ignore-scripts --json'))) as [
    { files: { path: string }[] },
  ];
  const packed = new Set(files.map(({ path }) => path));
  const pages = filesIn('.', (path) => path.endsWith('.md') && packed.has(path));
  const targets = pages.flatMap(({ path, text }) =>
    Array.from(text.matchAll(/\]\(([\w./-]+)[#)]/g), ([, link]) => posix.join(posix.dirname(path), link!)),
  );
  expect(targets).toContain('examples/wallet.ts');
  expect(targets.filter((path) => !packed.has(path))).toEqual([]);
  const tracked = new Set(run('git ls-files examples').split('\n'));
  expect([...packed].filter((path) => path.startsWith('examples/') && !tracked.has(path))).toEqual([]);
});
