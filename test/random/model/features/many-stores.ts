// One of many stores. It is evicted, does what falls due without a caller, and never touches its neighbour.
import { feature } from '../harness/feature.js';
import { expectMatch } from '../harness/match.js';
import { difference } from '../harness/model.js';
import { step } from '../harness/part.js';
import type { Row } from '../harness/store-types.js';
import { MINUTE } from '../harness/world.js';
import { KEYS, MAILS } from './rows.js';
import { dueLocks } from './stuck-rows.js';

export const manyStores = feature({
  name: 'many stores',
  kinds: ['one of many'],
  start(world, tookEffect) {
    const { model, tenants, transactions } = world;
    /** The people of the neighbour. They have keys and unique values that the store has, too. */
    const neighbours: Row[] = [];

    function dueWork(): readonly unknown[] {
      const timers = Object.values(model.last.timers).filter(({ at, isParked }) => at <= world.time && !isParked);
      if (!model.expiresByTimer) return timers;
      return [...timers, ...difference(model.last.state, model.begin(world.time).state)];
    }

    /** A store stays open for some real seconds before it gives up on a stuck row. Programs do not wait for that. */
    const isStuck = (): boolean => model.expiresByTimer && dueLocks(model.begin(world.time)).length > 0;

    async function sleep(minutes: number): Promise<void> {
      world.time += minutes * MINUTE;
      if (dueWork().length === 0 || isStuck()) return;
      const store = await tenants.woken(async (opened) => {
        for (let offset = model.head + 1; offset <= opened.head; offset++)
          transactions.appended.set(offset, await opened.batch(offset));
        opened.changes({ erasures: 'handled' }).subscribe((batch) => transactions.appended.set(batch.offset, batch));
      });
      await tenants.evicted();
      await store.close();
      transactions.adoptUpTo(store.head);
      expectMatch('what is due in a store that has closed again', dueWork(), []);
      for (const part of world.parts) part.onSlept?.();
    }

    return {
      steps: {
        'leave the store closed': step({
          weight: 6,
          draw: (random) => ({ minutes: random.below(6), restarts: random.bool(0.2) }),
          async run({ minutes, restarts }) {
            // A store opens with the definitions that `openStores` was given.
            tenants.keepsRunning = !restarts && !world.isAltered && !isStuck();
            await world.reopen(undefined, () => sleep(minutes)).finally(() => (tenants.keepsRunning = false));
            tookEffect();
          },
        }),
        'write to the neighbour': step({
          weight: 2,
          overlaps: true,
          async run() {
            const { length } = neighbours;
            if (length === 2) return;
            neighbours.push({ id: KEYS.people[length], city: 'Next Door', mail: MAILS[length] });
            await tenants.neighbour.transact((tx) => tx['people']!.insert({ ...neighbours[length] }));
          },
        }),
      },
      check() {
        const found = tenants.neighbour.read((db) => Object.keys(KEYS).map((name) => [...db[name]!.scan()]));
        expectMatch('the rows of the neighbour', found.flat(), neighbours);
      },
    };
  },
});
