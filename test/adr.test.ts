import { expect, it } from 'vitest';

import { filesIn } from './support/repository/repository.js';

const STATUS = /^# ADR \d{3}: .+\n\nStatus: accepted(?:\.\n|; (?:amended|partly superseded) by \[ADR \d{3}\]\()/;

it('gives each ADR a status under its title', () => {
  const records = filesIn('docs/adr');
  expect(records).not.toEqual([]);
  expect(records.filter(({ text }) => !STATUS.test(text)).map(({ path }) => path)).toEqual([]);
});
