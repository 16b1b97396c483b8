import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { pathToFileURL } from 'node:url';

import { describe, expect, it } from 'vitest';

import manifest from '../../../package.json' with { type: 'json' };
import { entryFiles, filesIn, root } from '../../support/repository/repository.js';
import { parse } from '../../support/repository/source.js';

const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const entries = entryFiles().map((path) => parse({ path, text: read(path) }));

describe('the public API', () => {
  it.each(entries)('has the same values at run time as in the source of $path', async ({ path, exports }) => {
    const module = (await import(pathToFileURL(join(root, path)).href)) as Record<string, unknown>;
    const values = exports.filter(({ kind }) => kind === 'value').map(({ name }) => name);
    expect(Object.keys(module).toSorted()).toEqual(values.toSorted());
  });

  it('has no two types with the same name', () => {
    const types = entries.flatMap(({ exports }) => exports).filter((one) => one.kind === 'type');
    const ambiguous = types.filter((one) => types.some(({ name, from }) => name === one.name && from !== one.from));
    expect(ambiguous.map(({ name, from }) => `${name} from ${from}`)).toEqual([]);
  });

  it('has no deprecated names', () => {
    const files = ['src', 'cli/src'].flatMap((folder) => filesIn(folder));
    expect(files.filter(({ text }) => text.includes('@deprecated')).map(({ path }) => path)).toEqual([]);
  });
});

describe('the page on stability', () => {
  const page = read('docs/reference/stability.md');
  const sections = page.split(/^#+ /m);
  const namesIn = (cell: string): readonly string[] => Array.from(cell.matchAll(/`([^`]+)`/g), ([, name]) => name!);

  /** The three cells of each row of the table in a section. */
  function rowsUnder(heading: string): readonly (readonly [string, string, string])[] {
    const section = sections.find((text) => text.startsWith(`${heading}\n`))!;
    const rows = section.matchAll(/^\| (`.+?) +\| (.+?) +\|(.+)\|$/gm);
    return Array.from(rows, ([, first, second, third]) => [first!, second!, third!.trim()]);
  }

  it.each([
    ['Entries', Object.keys(manifest.exports).map((path) => posix.join('memoir', path))],
    ['Programs', Object.keys(manifest.bin)],
  ])('marks each name of package.json once under "%s"', (heading, names) => {
    const marks = rowsUnder(heading).flatMap(([cell, mark]) => namesIn(cell).map((name) => ({ name, mark })));
    expect(marks.map(({ name }) => name).toSorted()).toEqual(names.toSorted());
    for (const { name, mark } of marks)
      expect(name.startsWith('memoir/internal') ? ['internal'] : ['stable', 'experimental'], name).toContain(mark);
  });

  it('has the version of Node from `engines`, which the gate requires too', () => {
    const version = manifest.engines.node.replace('>=', '');
    expect(page).toContain(`needs Node ${version} or later`);
    expect(read('.ci/run')).toContain(`Node ${version} or later is needed`);
  });
});
