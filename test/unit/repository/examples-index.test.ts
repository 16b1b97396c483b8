import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { root } from '../../support/repository/repository.js';

const folder = join(root, 'examples');
const index = readFileSync(join(folder, 'README.md'), 'utf8');
const matchesOf = (pattern: RegExp): string[] => Array.from(index.matchAll(pattern), (match) => match[1]!);

it('links to every example', () => {
  const examples = readdirSync(folder).filter((name) => name !== 'README.md' && !name.startsWith('.'));
  expect(new Set(matchesOf(/\]\((?!\.\.\/)([^/)]+)/g))).toEqual(new Set(examples));
});

it('names only files and scripts that exist', () => {
  const { scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { scripts: object };
  expect(matchesOf(/npm run ([\w:]+)/g).filter((name) => !(name in scripts))).toEqual([]);
  expect(matchesOf(/(?:\]\(|node examples\/)([^)`]+)/g).filter((path) => !existsSync(join(folder, path)))).toEqual([]);
});
