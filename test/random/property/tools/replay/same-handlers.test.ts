import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { count, groupBy } from '../../../../../src/entries/folds.js';
import { schedule, unschedule } from '../../../../../src/entries/index.js';
import { replay } from '../../../../../src/entries/replay.js';
import { commands, recordedShop, tables } from '../../../../support/servers/recorded-shop.js';
import { runs } from '../../../../support/setup/runs.js';

type Step = (shop: ReturnType<typeof recordedShop>, id: string, n: number) => unknown;

const sending = (name: string) => [name, (({ send }, id) => send(name, id)) satisfies Step] as const;

const STEPS: Record<string, Step> = {
  ...Object.fromEntries(['open', 'rename', 'statement', 'order', 'hold', 'remind', 'subscribe', 'signUp'].map(sending)),
  add: ({ send }, id, n) => send('add', { id, amount: n - 2 }),
  pay: ({ send }, _id, n) => send('pay', n),
  invalid: ({ send }) => send('pay', 'nothing'),
  undo: ({ send }) => send('memoir.undo'),
  wait: ({ wait }, _id, n) => wait(n * 40),
  edit: ({ store }, id) => store.transact((tx) => tx.accounts.put({ id, owner: 'job', balance: tx.nextId('orders') })),
  emit: ({ store }, id, amount) => store.transact((tx) => tx.emit('Added', { id, amount }, { stream: id })),
  truncate: ({ store }) => store.transact((tx) => tx.stream('a').delete()),
  schedule: ({ store }, key, n) =>
    store.transact((tx) => schedule(tx, 'Reminded', { text: key }, { key, at: tx.at + n })),
  unschedule: ({ store }, key) => store.transact((tx) => unschedule(tx, key)),
};

const step = fc.tuple(fc.constantFrom(...Object.keys(STEPS)), fc.constantFrom('a', 'b'), fc.nat(5));
const projections = [
  groupBy({ name: 'owners', of: { accounts: tables.accounts }, by: 'owner', measures: { accounts: count() } }),
];

it('a replay with the same handlers reports nothing and reaches the same state, also in two parts', async () => {
  const property = fc.property(fc.array(step, { minLength: 12 }), fc.nat(), fc.nat(), async (steps, i, j) => {
    const shop = recordedShop({ projections, stateHash: true, streamsAsState: ['a'] });
    using store = shop.store;
    for (const [name, id, n] of steps) await STEPS[name]!(shop, id, n);
    const [at, middle] = [i, j].map((n) => n % (store.head + 1)).sort((a, b) => a - b);
    using onto = await store.fork({ at: at! });
    for (const to of [middle!, store.head]) {
      expect(await replay(store, { onto, commands, to })).toMatchObject({ differences: [], rows: [] });
      expect(onto.stateHash()).toBe(store.stateHash(to));
    }
  });
  await fc.assert(property, { numRuns: runs(15) });
});
