import { expect, it } from 'vitest';

import { filesIn } from './support/repository/repository.js';

const STATUS = /^# ADR \d{3}: .+\n\nStatus: accepted(?:\.\n|; (?:amended|partly superseded) by \[ADR \d{3}\]\()/;

const INDEX = 'docs/adr/README.md';
const records = filesIn('docs/adr', (path) => path !== INDEX);

it('gives each ADR a status under its title', () => {
  expect(records).not.toEqual([]);
  expect(records.filter(({ text }) => !STATUS.test(text)).map(({ path }) => path)).toEqual([]);
});

it('lists each ADR once in the index', () => {
  const [index] = filesIn('docs/adr', (path) => path === INDEX);
  const listed = Array.from(index!.text.matchAll(/^\| \[\d{3}\]\(([^)]+)\)/gm), ([, name]) => `docs/adr/${name}`);
  expect(listed).toEqual(records.map(({ path }) => path));
});
