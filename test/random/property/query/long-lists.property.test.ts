import * as fc from 'fast-check';
import * as t from 'io-ts';
import { createStore, table, type Transaction, type View } from 'memoir';
import { applyChanges, changesOf, queryOn, type Query, type ResultChanges } from 'memoir/query';
import { afterEach, expect, it } from 'vitest';

import { expectNoErrors, onError, resultsOf } from '../../../support/assertions/live-results.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { runs } from '../../../support/setup/runs.js';

const users = table(t.strict({ id: t.number, name: t.number }), { primaryKey: 'id' });
const cards = table(t.strict({ id: t.number, rank: t.number, text: t.number, unused: t.number, user: t.number }), {
  primaryKey: 'id',
  references: { owner: { fields: ['user'], to: () => users } },
});
const tables = { users, cards };
type List = Query<readonly unknown[], View<typeof tables>>;
const query = queryOn(tables) as unknown as (from: 'cards', options: object) => List;

const IDS = 130;
const USERS = 40;

/** It is the first row, and the first group, of each shape. */
const HEADER = { id: -1, rank: -1000, text: -1, unused: 0, user: -1 };

const SHAPES = [
  {},
  { select: ['text'], orderBy: { rank: 'asc' } },
  { select: ['id', 'text'], orderBy: { rank: 'asc' }, with: { owner: true } },
  { select: ['id'], orderBy: { 'owner.name': 'asc' } },
  { groupBy: ['rank'], measures: { sum: { sum: 'text' } }, orderBy: { sum: 'asc' } },
];

function write(tx: Transaction<typeof tables>, random: TestRandom): void {
  const id = random.below(IDS);
  const card = tx.cards.get(id);
  const rank = random.below(300);
  if (card === undefined) return void tx.cards.insert({ id, rank, text: 0, unused: 0, user: id % USERS });
  random.pick<() => unknown>([
    () => tx.cards.delete(id),
    () => tx.cards.update(id, { rank }),
    () => tx.cards.update(id, { rank: card.rank + random.below(9) - 4 }),
    () => tx.cards.update(id, { text: random.below(3) }),
    () => tx.cards.update(id, { unused: rank }),
    () => tx.users.update(card.user, { name: rank }),
  ])();
}

afterEach(expectNoErrors);

it('a long list that is edited in place emits the same as one that is compared as a whole', async () => {
  const seen = { added: 0, removed: 0, moved: 0, changed: 0 };
  const property = fc.property(fc.noShrink(fc.noBias(fc.nat())), (seed) => {
    const random = new TestRandom(seed);
    const store = createStore({ tables, onError });
    store.transact((tx) => {
      for (let id = -1; id < USERS; id++) tx.users.insert({ id, name: id });
      tx.cards.insert(HEADER);
      for (let i = 0; i < 3 * IDS; i++) write(tx, random);
    });
    const followed = SHAPES.map((shape) => {
      const options = { ...shape, ...random.pick([{}, { limit: 70 }, { limit: 105 }, { limit: 110 }]) };
      const edited = query('cards', { ...options, where: { id: { gte: 0 } } });
      // A result with an offset is never edited in place.
      const whole = query('cards', { ...options, offset: 1 });
      const [changes, expected] = [edited, whole].map(
        (one) => resultsOf(store.live(changesOf(one))) as ResultChanges<unknown>[],
      );
      const [lists, expectedLists] = [edited, whole].map((one) => resultsOf(store.live(one)));
      return { edited, changes: changes!, expected: expected!, lists: lists!, expectedLists: expectedLists! };
    });
    for (let step = 0; step < 30; step++) {
      const count = random.pick([1, 1, 1, 2, 2, 5, 20, 60, 400]);
      store.transact((tx) => Array.from({ length: count }, () => write(tx, random)));
    }
    for (const { edited, changes, expected, lists, expectedLists } of followed) {
      expect(JSON.stringify(changes), edited.key).toBe(JSON.stringify(expected));
      expect(JSON.stringify(lists), edited.key).toBe(JSON.stringify(expectedLists));
      expect(changes.reduce<unknown[]>(applyChanges, [])).toEqual(store.read(edited));
      for (const kind of Object.keys(seen) as (keyof typeof seen)[])
        seen[kind] += changes.slice(1).filter((one) => one[kind].length > 0).length;
    }
  });
  await fc.assert(property, { numRuns: runs(20) });
  expect(Math.min(...Object.values(seen))).toBeGreaterThan(20);
});
