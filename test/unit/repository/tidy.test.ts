import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import { entryFiles, filesIn, root } from '../../support/repository/repository.js';
import { parse, type Parsed } from '../../support/repository/source.js';
import { documentationProblems, exportProblems, wordProblems } from '../../support/tidy/entries.js';
import {
  dateProblems,
  drawerProblems,
  headingProblems,
  markProblems,
  privateProblems,
  testNameProblems,
  tupleProblems,
  widthProblems,
} from '../../support/tidy/tokens.js';

/** A parsed file that exists only here. */
const file = (path: string, text: string): Parsed => parse({ path, text });

describe('the repository', () => {
  const isTypeScript = (path: string) => path.endsWith('.ts');
  const all = filesIn('.');
  const src = filesIn('src', isTypeScript).map(parse);
  const tests = ['cli', 'test', 'bench', 'examples', 'site']
    .flatMap((folder) => filesIn(folder, isTypeScript))
    .map(parse);
  const entries = entryFiles();
  const isEntry = (path: string) => entries.includes(path);
  const expectNone = (problems: readonly string[], instead: string) => expect(problems, instead).toEqual([]);

  it('has short lines', () => {
    const code = [...src, ...tests, ...filesIn('scripts')];
    expectNone(widthProblems(code), 'Wrap the line.');
  });

  it('has no files or folders named utils, helpers or common', () => {
    const paths = all.map((one) => one.path);
    expectNone(drawerProblems(paths), 'Name the file for its subject.');
  });

  it('exports by name, from the declaring file, an entry or a facade', () => {
    const facades = ['core', 'query', 'store'].map((layer) => `src/${layer}/facade.ts`);
    expectNone(
      exportProblems(src, [...entries, ...facades]),
      'Export by name, and import from the file that declares it; only entries and facades re-export.',
    );
  });

  it('has no TODO comments and no type any', () => {
    expectNone(
      markProblems([...src, ...tests]),
      'Do it now or open an issue; use unknown instead of any, and narrow it.',
    );
  });

  it('declares one variable in a statement', () => {
    const cli = tests.filter(({ path }) => path.startsWith('cli/src/'));
    expectNone(tupleProblems([...src, ...cli]), 'Write `const a = x;` and `const b = y;`.');
  });

  it('declares each key for other copies of memoir once, and keeps those of 0.4', () => {
    const code = [...src, ...tests.filter(({ path }) => path.startsWith('cli/src/'))];
    const keys = code.flatMap(({ text }) => text.match(/(?<=Symbol\.for\('memoir\.)\w+/g) ?? []);
    const released = `commandStacks compact deferConstraints definitionOf encodeCall forkLink histograms hosting isAsync
      machine maintainer oldEvents respond setup storedLastBatch timerStatements withPrimaryKey writtenBatches`;
    expect(keys).toEqual([...new Set(keys)]);
    expect(keys).toEqual(expect.arrayContaining(released.split(/\s+/)));
  });

  it('reads no clock with new Date()', () => {
    expectNone(dateProblems(src), 'Use a Clock parameter.');
  });

  it('uses the terms of the glossary in its API', () => {
    const problems = src.filter((one) => isEntry(one.path)).flatMap(wordProblems);
    expectNone(problems, 'See docs/reference/glossary.md: batch, offset, row, change, view.');
  });

  it('documents its exports', () => {
    const problems = src.filter((one) => isEntry(one.path)).flatMap((entry) => documentationProblems(entry, src));
    expectNone(problems, 'Write a TSDoc comment: one sentence, and for functions and classes an @example that runs.');
  });

  it('has one title per document', () => {
    const documents = all.filter((one) => one.path.endsWith('.md'));
    expectNone(headingProblems(documents), 'A document has one title, `# …`; its sections begin with `##`.');
  });

  it('names releases by their numbers, except where their commits are listed', () => {
    const list = 'src/log/format/format.md';
    const pages = all.filter(({ path }) => /^(docs\/.*|\w+)\.md$/.test(path) && path !== list);
    const problems = pages.filter(({ text }) => /(`|commit )(?=[a-f]*\d)(?=\d*[a-f])[\da-f]{7,12}\b/.test(text));
    expectNone(
      problems.map(({ path }) => `${path} names a commit`),
      'Write the version, such as 0.3.',
    );
  });

  it('names the tarball of the present version in its documents', () => {
    const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string };
    const documents = all.filter(({ path }) => path.endsWith('.md') && path !== 'CHANGELOG.md');
    const names = documents.flatMap(({ text }) => text.match(/memoir-[\d.]+tgz/g) ?? []);
    expect(new Set(names)).toEqual(new Set([`memoir-${version}.tgz`]));
  });

  it('has test titles in the present tense', () => {
    expectNone(testNameProblems(tests), 'Write "returns the row", not "should return".');
  });

  it('takes the temporary folders of its tests from one fixture', () => {
    const fixture = 'test/support/folders/temporary-folders.ts';
    const problems = tests
      .filter(({ path }) => /^(cli\/)?test\//.test(path) && path !== fixture)
      .filter(({ path, text }) => path.endsWith('.test.ts') || text.includes("from 'vitest';"))
      .filter(({ text }) => /\bmkdtemp\w*\(/.test(text))
      .map(({ path }) => `${path} calls mkdtemp`);
    expectNone(problems, `Use ${fixture}.`);
  });

  it("mentions no paths or tools of a developer's machine", () => {
    expectNone(privateProblems(all), 'Use paths relative to the repository, and tools that every reader has.');
  });

  it('lists every entry of package.json in the paths of tsconfig.json', () => {
    const { compilerOptions } = JSON.parse(readFileSync(join(root, 'tsconfig.json'), 'utf8')) as {
      compilerOptions: { paths: Record<string, string[]> };
    };
    const mapped = Object.values(compilerOptions.paths).map(([path]) => path!.replace('./', ''));
    expect(mapped.toSorted(), 'Add the entry to paths in tsconfig.json').toEqual(entries.toSorted());
  });
});

describe('a check', () => {
  it('finds long lines', () => {
    expect(widthProblems([{ path: 'a.ts', text: 'x'.repeat(120) }])).toEqual([]);
    expect(widthProblems([{ path: 'a.ts', text: 'x'.repeat(121) }])).toEqual([
      'a.ts:1 has 121 columns; 120 is the limit',
    ]);
  });

  it('finds names such as utils', () => {
    expect(drawerProblems(['src/utils/a.ts', 'src/helper.ts', 'test/misc/a.ts', 'src/common.ts'])).toHaveLength(4);
    expect(drawerProblems(['src/shared-prefix.ts', 'src/log/a.ts'])).toEqual([]);
  });

  it('finds TODO comments and the type any', () => {
    const text = ['// TODO: later', 'let a: any;', 'f(a as any);', 'g(<any>a);', 'let b: any[];'].join('\n');
    expect(markProblems([file('src/a.ts', text)])).toHaveLength(5);
    expect(markProblems([file('src/a.ts', "// any row will do\nconst s = 'as any';")])).toEqual([]);
  });

  it('finds several variables in one declaration', () => {
    const text = 'const [a, b] = [1, 2]; const [c] = [...set]; const [d, e] = pair; [x, y] = [y, x];';
    expect(tupleProblems([file('src/a.ts', text)])).toHaveLength(1);
  });

  it('finds new Date() without an argument', () => {
    const text = 'new Date(); new Date; Date(); new Date(5); clock.now(); // new Date()';
    expect(dateProblems([file('src/log/a.ts', text)])).toHaveLength(3);
  });

  it('finds export *, default exports and re-exports', () => {
    const problems = (path: string, text: string) => exportProblems([file(path, text)], ['src/entries/index.ts']);
    expect(problems('src/entries/index.ts', "export * from './store.js';")).toHaveLength(1);
    expect(problems('src/entries/index.ts', "export * as store from './store.js';")).toHaveLength(1);
    expect(problems('src/store/create-store.ts', 'export default 1;')).toHaveLength(1);
    expect(problems('src/log/index.ts', "export { a } from './a.js';")).toHaveLength(1);
    expect(problems('src/entries/index.ts', "export { a } from './a.js';")).toEqual([]);
  });

  it('finds banned words in exported names', () => {
    const names = (...list: string[]) =>
      wordProblems(file('src/entries/index.ts', `export { ${list.join(', ')} } from './a.js';`));
    expect(names('Revision', 'CommitInfo', 'currentVersion', 'rowRecord', 'DocumentStore', 'keyUtils')).toHaveLength(6);
    expect(names('schemaVersion', 'FoldVersion', 'recorder', 'conversion', 'MemoirError')).toEqual([]);
  });

  it('finds exports without a description or an example', () => {
    const entry = file('src/entries/index.ts', "export { a, B, c, D } from '../a.js';");
    const a = `
      /** Adds one.
       * @example x */
      export function a() {}
      /** no sentence */
      export interface B {}
      /** Has no example. */
      export function c() {}
      export const D = 1;
    `;
    expect(documentationProblems(entry, [entry, file('src/a.ts', a)])).toEqual([
      'src/a.ts:6 exports B without a sentence that says what it is',
      'src/a.ts:8 exports c without an @example',
      'src/a.ts:9 exports D without a sentence that says what it is',
    ]);
    expect(documentationProblems(entry, [entry])).toHaveLength(4);
  });

  it('finds a second title, except in code blocks', () => {
    expect(headingProblems([{ path: 'a.md', text: '# A\n\n```sh\n# not a title\n```\n\n## B\n' }])).toEqual([]);
    expect(headingProblems([{ path: 'a.md', text: '# A\n\n# B\n' }])).toHaveLength(1);
    expect(headingProblems([{ path: 'a.md', text: 'A\n' }])).toHaveLength(1);
  });

  it('finds test titles in other tenses', () => {
    const text = "it('should work', () => {}); it.each([1])('%i should be', f); it('works', f);";
    expect(testNameProblems([file('test/a.test.ts', text)])).toHaveLength(2);
  });

  it('finds private paths', () => {
    expect(privateProblems([{ path: 'a.md', text: `see\n${['/wo', 'rk/main'].join('')}` }])).toHaveLength(1);
  });
});
