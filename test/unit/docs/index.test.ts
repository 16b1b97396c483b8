import { expect, it } from 'vitest';

import { filesIn } from '../../support/repository/repository.js';

const INDEX = 'docs/README.md';
const pages = filesIn('docs', (path) => /^docs\/[^/]+\.md$/.test(path));

it('lists each page of the documentation once in the index', () => {
  const { text } = pages.find(({ path }) => path === INDEX)!;
  const listed = [...text.matchAll(/^\| \[[^\]]+\]\(([^/)]+)\)/gm)].map(([, name]) => `docs/${name}`);
  const others = pages.map(({ path }) => path).filter((path) => path !== INDEX);
  expect(listed.toSorted(), `Give each page one line in ${INDEX}`).toEqual(others.toSorted());
});
