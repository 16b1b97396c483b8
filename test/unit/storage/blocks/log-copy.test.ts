import { expect, it } from 'vitest';

import { hasMoved, nextLocation } from '../../../../src/storage/blocks/log-copy.js';

const at = (timeline: string, id: string, readOn = timeline) => ({ timeline, database: { id, timeline: readOn } });

it('detects another database on the same timeline, and keeps the old location in the next block', () => {
  expect([hasMoved(at('a', '1'), at('a', '2')), hasMoved(at('a', '1'), at('a', '1'))]).toEqual([true, false]);
  expect(nextLocation(at('a', '1'), at('a', '2'))).toEqual(at('a', '1'));
});

it.each([
  ['without a database', { timeline: 'b' }],
  ['with that from before a move', at('b', '1', 'a')],
])('does not treat a block of version 0.4 %s as a copy', (_, block) => {
  expect(hasMoved(block, at('b', '2'))).toBe(false);
  expect(nextLocation(block, at('b', '2'))).toEqual(at('b', '2'));
});
