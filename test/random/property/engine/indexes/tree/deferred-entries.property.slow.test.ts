/**
 * Runs small and large transactions, some of which are rolled back, and reads groups of rows during and after them.
 * One scan begins before each transaction and ends after it.
 */
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { compareKeys, type Key } from '../../../../../../src/codecs/keys/key.js';
import { createStore, table, type View } from '../../../../../../src/entries/index.js';
import { runs } from '../../../../../support/setup/runs.js';
import { TestRandom } from '../../../../../support/random/test-random.js';

const Item = t.strict({ id: t.number, group: t.union([t.string, t.number, t.null]), rank: t.number });
type Item = t.TypeOf<typeof Item>;
const tables = { items: table(Item, { primaryKey: 'id', indexes: { byGroup: ['group', 'rank'] } }) };
type Reader = Pick<View<typeof tables>['items'], 'scan'>;
type Model = ReadonlyMap<number, Item>;

const GROUPS = [null, -0, 1, 'a', 'ab', 'a long common prefix 1', 'a long common prefix 2'];

const keyOf = ({ group, rank, id }: Item): Key => [group, rank, id];

/** A range, and a function that tells which rows are in it. */
function randomRange(random: TestRandom) {
  const [group, rank] = [random.pick(GROUPS), random.below(5)];
  const inGroup = (item: Item) => item.group === group;
  if (random.bool(0.4)) return { range: { prefix: [group] as [Item['group']] }, has: inGroup };
  return random.pick([
    { range: { prefix: [group, rank] }, has: (item: Item) => inGroup(item) && item.rank === rank },
    { range: { startsWith: ['a'] }, has: (item: Item) => String(item.group).startsWith('a') },
    { range: { gte: [group, rank] }, has: (item: Item) => compareKeys(keyOf(item), [group, rank]) >= 0 },
  ] as const);
}

/** Starts to read some rows. The result reads the others, and compares all with the model. */
function readSome(reader: Reader, model: Model, random: TestRandom): () => void {
  const { range, has } = randomRange(random);
  const reverse = random.bool(0.3);
  const expected = [...model.values()].filter(has).sort((a, b) => compareKeys(keyOf(a), keyOf(b)));
  if (reverse) expected.reverse();
  const scan = reader.scan('byGroup', { ...range, reverse })[Symbol.iterator]();
  const first = scan.next();
  return () => {
    const found = first.done === true ? [] : [first.value.id];
    for (let next = scan.next(); next.done !== true; next = scan.next()) found.push(next.value.id);
    expect(found).toEqual(expected.map(({ id }) => id));
  };
}

const SEEDS = Array.from({ length: runs(40) }, (_, i) => i + 1);

it.each(SEEDS)('rows are found by a part of their key after large transactions, seed %i', (seed) => {
  const random = new TestRandom(seed);
  const store = createStore({ tables });
  let model: Model = new Map();
  for (let step = 0; step < 12; step++) {
    const before = model;
    const { head } = store;
    const next = new Map(model);
    const continued = [readSome(store.now().items, model, random)];
    const isUndone = random.bool(0.2);
    const count = random.pick([30, 6000]);
    const run = () =>
      store.transact((tx) => {
        for (let i = 0; i < count; i++) {
          const id = random.below(30_000);
          if (random.bool(0.1)) expect(tx.items.delete(id)).toBe(next.delete(id));
          else next.set(id, tx.items.put({ id, group: random.pick(GROUPS), rank: random.below(5) }));
          if (random.bool(0.0001)) readSome(tx.items, next, random)();
        }
        if (isUndone) throw new RangeError('undone');
      });
    if (isUndone) expect(run).toThrow(RangeError);
    else {
      run();
      model = next;
    }
    for (let reads = 2 + random.below(4); reads > 0; reads--) {
      continued.push(readSome(store.now().items, model, random));
      continued.push(readSome(store.asOf(head).items, before, random));
    }
    for (const readRest of continued) readRest();
  }
  store.check();
});
