import { describe, expect, it } from 'vitest';

import { filesIn } from '../../support/repository/repository.js';

const INDEX = 'docs/README.md';
const documents = filesIn('.', (path) => /^(?:docs\/.+|README|CHANGELOG)\.md$/.test(path));
const pages = documents.filter(({ path }) => path.startsWith('docs/') && path !== INDEX);
const textOf = (path: string): string => documents.find((one) => one.path === path)!.text;

describe('the manual', () => {
  it('lists each page once in the index', () => {
    const listed = Array.from(textOf(INDEX).matchAll(/^\| \[[^\]]+\]\((\w[^)]+)\)/gm), ([, name]) => `docs/${name}`);
    expect(listed.toSorted(), `Give each page one line in ${INDEX}`).toEqual(pages.map(({ path }) => path).toSorted());
  });

  it('has at most eight lines for each version in the changelog, besides its upgrade steps', () => {
    const versions = textOf('CHANGELOG.md').split(/^## /m).slice(1);
    expect(versions).not.toEqual([]);
    for (const version of versions) {
      const [title, ...lines] = version
        .split(/^### Upgrade from /m)[0]!
        .trim()
        .split(/\n+/);
      expect(lines.length, title).toBeLessThanOrEqual(8);
    }
  });

  it('numbers the upgrade steps in the changelog consecutively', () => {
    const steps = textOf('CHANGELOG.md')
      .split(/^### Upgrade from /m)[1]!
      .split(/^## /m)[0]!;
    const numbers = steps.match(/^\d+(?=\. )/gm)!.map(Number);
    expect(numbers).toEqual(numbers.map((_, i) => i + 1));
  });
});
