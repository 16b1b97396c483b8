import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, MemoirError, messageOf, table } from '../../../src/entries/index.js';
import { storedMessage } from '../../../src/commands/timers/fire-timer.js';

const Nullable = t.union([t.string, t.null]);
const users = table(t.strict({ id: Nullable, email: Nullable }), {
  primaryKey: 'id',
  indexes: { byEmail: { on: ['email'], unique: true } },
});

function violationOf(ids: readonly (string | null)[], email: string | null) {
  using store = createStore({ tables: { users } });
  return store.with((tx) => ids.forEach((id) => tx.users.insert({ id, email }))).violations[0]!;
}

it('names the option sparse only for a second null in a secondary index', () => {
  expect(violationOf(['a', 'b'], null).message).toContain("sparse: 'null'");
  expect(violationOf(['a', 'b'], 'x').message).not.toContain('sparse');
  expect(violationOf([null, null], 'x').message).not.toContain('sparse');
});

it('leaves a hint out of the text that a parked timer stores', () => {
  const cause = new Error('no user', { cause: violationOf(['a', 'b'], null) });
  const error = new MemoirError('ProjectionFailed', `cannot fold: ${messageOf(cause)}`, { cause });
  expect(error.message).toContain('sparse');
  expect(storedMessage(error)).toBe(
    'cannot fold: no user: users already has a row with byEmail null: update that row, or use another key',
  );
});
