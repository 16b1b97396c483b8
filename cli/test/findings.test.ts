import { expect, it } from 'vitest';

import { Findings } from '../src/stores/findings.js';

it('groups messages that differ only in a count', () => {
  const findings = new Findings();
  findings.add('a', ['2 rows of invites have expired', 'version 2 is missing']);
  findings.add('b', ['31 rows of invites have expired', 'version 3 is missing']);
  expect(findings.all).toEqual([
    { message: 'N rows of invites have expired', count: 2, stores: ['a', 'b'] },
    { message: 'version 2 is missing', count: 1, stores: ['a'] },
    { message: 'version 3 is missing', count: 1, stores: ['b'] },
  ]);
});

it('groups the messages beyond the limit into one finding, which counts each store once', () => {
  const findings = new Findings();
  for (let i = 0; i < 100; i++) findings.add(`s${i}`, [`the key a${i}`, `the key b${i}`]);
  expect(findings.all).toHaveLength(51);
  expect(findings.all.at(-1)).toMatchObject({ count: 75, stores: ['s25', 's26', 's27'] });
});
