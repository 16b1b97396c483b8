import { existsSync } from 'node:fs';
import { join, posix } from 'node:path';

import { describe, expect, it } from 'vitest';

import { filesIn, root } from '../../support/repository/repository.js';

// The page of the differential tests names the API of go-memdb.
const documents = filesIn('.', (path) => path.endsWith('.md') && !path.startsWith('test/random/differential/'));
const code = ['src', 'test', 'examples', 'scripts', 'bench']
  .flatMap((folder) => filesIn(folder, (path) => !path.endsWith('.md')))
  .map(({ text }) => text)
  .join('\n');

const ARCHITECTURE = 'docs/design/architecture.md';

/** The path of a page from the root, and the anchor of a heading, which is required for the design of a subject. */
const CITATION = /\b((?:docs|src|raftd|examples|test)\/[\w/-]+\.md)(?:#([\w-]+))?/g;

/** A document without its code blocks, which `test/unit/repository/docs.slow.test.ts` checks. */
const proseOf = (text: string): string => text.replaceAll(/^(`{3,})[^\n]*\n[\s\S]*?^\1\s*$/gm, '');

/** The anchors that GitHub creates for the headings of a document. */
const anchorsOf = (text: string): readonly string[] =>
  [...proseOf(text).matchAll(/^#+ (.+)$/gm)].map(([, title]) =>
    title!
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}\s_-]/gu, '')
      .replaceAll(' ', '-'),
  );

it('finds the page and the heading that each comment cites', () => {
  // These files name the pages of a fixture, or of the previous release.
  const isAboutOtherPages = (path: string) => /^test\/(package\/site|compatibility\/previous-release)\//.test(path);
  const sources = ['src', 'cli/src', 'raftd', 'scripts', 'bench', 'examples', 'test', '.ci'].flatMap((folder) =>
    filesIn(folder, (path) => !isAboutOtherPages(path), /\.(tsx?|mjs|go)$/),
  );
  const citations = sources.flatMap(({ path, text }) =>
    Array.from(text.matchAll(CITATION), ([cited, page, anchor]) => ({ where: `${path}: ${cited}`, page, anchor })),
  );
  const broken = citations.filter(({ page, anchor }) => {
    const cited = documents.find(({ path }) => path === page);
    if (cited === undefined) return true;
    return anchor === undefined
      ? page!.startsWith('docs/design/') && page !== ARCHITECTURE
      : !anchorsOf(cited.text).includes(anchor);
  });
  expect(citations.length).toBeGreaterThan(100);
  expect(broken.map(({ where }) => where)).toEqual([]);
});

describe.each(documents.map((one) => [one.path, one.text] as const))('%s', (path, text) => {
  const prose = proseOf(text);
  // The upgrade steps in the changelog name what was removed.
  const current = path === 'CHANGELOG.md' ? prose.replaceAll(/^### Upgrade from [\s\S]*?(?=^## )/gm, '') : prose;

  it('has no broken links', () => {
    const broken = [...prose.matchAll(/\]\(([^)\s]+)\)/g)].flatMap(([, target]) => {
      if (/^https?:/.test(target!)) return [];
      const [file = '', anchor] = target!.split('#');
      const to = file === '' ? path : posix.join(posix.dirname(path), file);
      const linked = documents.find((one) => one.path === to);
      if (anchor === undefined) return existsSync(join(root, to)) ? [] : [target];
      return linked !== undefined && anchorsOf(linked.text).includes(anchor) ? [] : [target];
    });
    expect(broken).toEqual([]);
  });

  it('names only existing files', () => {
    const named = [...current.matchAll(/`((?:src|test|docs|examples|scripts|bench)\/[\w./-]*)`/g)].map(
      ([, name]) => name!,
    );
    expect(named.filter((name) => !existsSync(join(root, name)))).toEqual([]);
  });

  it('names only existing classes, types and error codes', () => {
    const named = [...current.matchAll(/`([A-Z][a-z]+(?:[A-Z][a-z]+)+)`/g)].map(([, name]) => name!);
    expect(named.filter((name) => !new RegExp(`\\b${name}\\b`).test(code))).toEqual([]);
  });
});
