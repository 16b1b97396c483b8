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

  it('numbers the upgrade steps in the changelog consecutively', () => {
    const steps = textOf('CHANGELOG.md')
      .split(/^### Upgrade from /m)[1]!
      .split(/^## /m)[0]!;
    const numbers = steps.match(/^\d+(?=\. )/gm)!.map(Number);
    expect(numbers).toEqual(numbers.map((_, i) => i + 1));
  });
});
