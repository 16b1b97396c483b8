import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, readAt, table } from '../../../src/entries/index.js';
import { messageWithoutHints } from '../../../src/platform/hints.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const time = Date.UTC(2027, 0, 1);

it('says that an offset looks like milliseconds, in a hint that is not stored', async () => {
  const store = createStore({ tables });
  const advice = 'looks like a time in milliseconds, but a number is an offset: to read at a time, pass a Date';
  const error = errorOf(() => store.asOf(time));
  expect(error.message).toContain(advice);
  expect(messageWithoutHints(error)).toBe(`batch ${time} does not exist yet; the newest is 0`);
  expect(() => store.diff(0, time)).toThrow(advice);
  expect(() => store.history('notes', 'a', { from: time })).toThrow(advice);
  await expect(readAt(store, time, (db) => db.notes.size)).rejects.toThrow(advice);
  await expect(store.fork({ at: time })).rejects.toThrow(advice);
  await expect(async () => store.follow({ from: time }).next()).rejects.toThrow(advice);
});

it('does not say so of a smaller offset', () => {
  expect(errorOf(() => createStore({ tables }).asOf(1e9)).message).not.toContain('milliseconds');
});
