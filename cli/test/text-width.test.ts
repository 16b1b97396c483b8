import { join } from 'node:path';

import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { cutToWidth, textWidth } from '../src/output/text-width.js';
import { memoir } from './support/memoir.js';
import { openTasks } from './support/task-store.js';

it.each([
  ['plain', 5],
  ['Ärger', 5],
  ['A\u0308rger', 5],
  ['日本語、カナ', 12],
  ['한국어', 6],
  ['ｶﾅ', 2],
  ['ＡＢ', 4],
  ['👍🏽', 2],
  ['👩‍👩‍👧', 2],
  ['🇫🇷', 2],
  ['❤️', 2],
  ['©', 1],
])('%s takes %i columns', (text, width) => {
  expect(textWidth(text)).toBe(width);
});

it.each([
  ['abcdef', 6, 'abcdef'],
  ['abcdefg', 6, 'abcde…'],
  ['日本語日本', 10, '日本語日本'],
  ['日本語日本', 9, '日本語日…'],
  ['日本語日本', 8, '日本語…'],
])('%s fits in %i columns as %s', (text, columns, cut) => {
  expect(cutToWidth(text, columns)).toBe(cut);
});

it('the columns of a table are aligned with wide characters', async () => {
  const dir = join(testFolder(), 'data');
  const store = await openTasks(dir);
  await store.transact((tx) => {
    for (const [id, queue] of [
      ['t1', '日本語'],
      ['t2', 'mail'],
      ['t3', '👍'],
    ] as const)
      tx.tasks.insert({ id, queue, priority: 7, done: false, due: undefined, note: id });
  });
  await store.close();
  const { out } = await memoir('rows', dir, 'tasks');
  const columns = out
    .split('\n')
    .slice(1, 4)
    .map((line) => textWidth(line.slice(0, line.indexOf('7  '))));
  expect(columns).toEqual([12, 12, 12]);
});
