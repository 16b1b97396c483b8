import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { expect, it } from 'vitest';

import { testFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';

const SOUND = {
  'package.json': JSON.stringify({ type: 'module', exports: { '.': { types: './dist/entries/index.d.ts' } } }),
  'tsconfig.json': JSON.stringify({ compilerOptions: { lib: ['ES2022'], types: [] } }),
  'src/entries/index.ts': '/** The answer. */\nexport const answer = 42;\n',
  'README.md': '# Home\n',
  'CHANGELOG.md': '# Changelog\n',
  'CONTRIBUTING.md': '# Contributing\n',
  'docs/README.md': '# Contents\n\n## Guide\n\n| page |\n| - |\n| [Keys](keys.md) |\n',
  'docs/keys.md': '# Keys\n\n## 1. `a.b` & c_d\n\n## Twice\n\n## Twice\n\n`{{ a` and {{ b\n',
};

/** Builds the site of a small repository that has some files changed. */
function build(changes: Readonly<Record<string, string>>): { status: number | null; problems: string[] } {
  const folder = testFolder();
  for (const [path, text] of Object.entries({ ...SOUND, ...changes })) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  for (const path of ['site/src', 'site/.vitepress']) cpSync(join(root, path), join(folder, path), { recursive: true });
  for (const path of ['node_modules', 'site/node_modules']) symlinkSync(join(root, path), join(folder, path));
  const { status, stderr } = spawnSync(process.execPath, ['--import', 'tsx', join(folder, 'site/src/build.ts')], {
    cwd: root,
    encoding: 'utf8',
  });
  return { status, problems: stderr.split('\n').filter((line) => /does not exist|has no row|Mend/.test(line)) };
}

it('fails for a page that is not listed, and for links to missing pages, images and source files', () => {
  const readme = '# Home\n\n[a](docs/gone.md) ![b](docs/gone.png) [c](src/gone.ts) [d](docs/keys.md)\n';
  expect(build({ 'README.md': readme, 'docs/recipes/new.md': '# New\n' })).toEqual({
    status: 1,
    problems: [
      'docs/recipes/new.md has no row in docs/README.md',
      'README.md links to docs/gone.md, which does not exist',
      'README.md links to docs/gone.png, which does not exist',
      'README.md links to src/gone.ts, which does not exist',
    ],
  });
});

it('fails for missing anchors, and accepts those of GitHub', () => {
  const sound = [
    'docs/keys.md#1-ab--c_d',
    'docs/keys.md#twice-1',
    '#home',
    'src/entries/index.ts',
    'src/entries/',
    'docs',
  ];
  const links = [...sound, 'docs/keys.md#gone', '#nowhere'].map((link) => `[link](${link})`);
  expect(build({ 'README.md': `# Home\n\n${links.join(' ')}\n` })).toEqual({
    status: 1,
    problems: [
      'index.html links to /docs/keys.html#gone, which does not exist',
      'index.html links to #nowhere, which does not exist',
    ],
  });
});

it('fails for a broken link in a comment', () => {
  expect(build({ 'src/entries/index.ts': '/** See {@link gone}. */\nexport const answer = 42;\n' })).toEqual({
    status: 1,
    problems: ['Mend the comments that TypeDoc names.'],
  });
});
