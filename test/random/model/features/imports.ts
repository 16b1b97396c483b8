// Transactions with a given time, and Dates as the bounds of reads.
import { feature } from '../harness/feature.js';
import { WRITABLE } from '../harness/kinds.js';
import { expectMatch } from '../harness/match.js';
import { difference } from '../harness/model.js';
import { step } from '../harness/part.js';
import type { Store } from '../harness/store-types.js';
import { MINUTE } from '../harness/world.js';
import { drawScript } from './rows.js';
import { readDiff } from './history.js';

/** A store with one of these may refuse `at`, since it is not opened for an import. */
const WRITING_BY_THEMSELVES = [
  'effects',
  'expiry',
  'recorded commands',
  'served commands',
  'stuck expired rows',
  'timers',
];

export const imports = feature({
  name: 'imports',
  start(world, tookEffect) {
    const { model, transactions } = world;
    const mayRefuse = WRITING_BY_THEMSELVES.some((name) => world.features.has(name));

    async function readBetween(store: Store, [early, late]: readonly [number, number]): Promise<void> {
      const oldest = world.oldestCertain(store);
      // A store may not know the time of the batch before its oldest.
      if (oldest > model.head || (oldest > 1 && early <= model.entries[oldest]!.at)) return;
      const until = (time: number): number => model.entries.findLastIndex(({ at }) => at <= time);
      const offsets = [...model.entries.keys()].slice(until(early - 1) + 1, until(late) + 1);
      const [from, to] = [new Date(early), new Date(late)];
      const stepped = [];
      for await (const { batch } of store.steps({ from, to })) stepped.push(batch.offset);
      expectMatch('the steps between two Dates', stepped, offsets);
      const changes = await readDiff(world, (options) => store.diff(from, to, options));
      const found = transactions.ofTables(world.share(changes));
      expectMatch('a diff of two Dates', found, difference(model.stateAt(until(early)), model.stateAt(until(late))));
      if (offsets.length === 0) return;
      const follower = store.follow({ from, erasures: 'handled' });
      expectMatch('the first batch from a Date', (await follower.next()).value.offset, offsets[0]);
      await follower.return?.();
      tookEffect();
    }

    return {
      steps: {
        'write at a time': step({
          weight: 2,
          kinds: WRITABLE,
          draw: (random) => ({ wait: random.between(0, 2), ago: random.between(-1, 2), ...drawScript(random, world) }),
          run({ wait, ago, ...script }) {
            world.time += wait * MINUTE;
            const at = world.time - ago * MINUTE;
            transactions.send(script, { at }, (outcome, prediction) => {
              const isInOrder = at >= model.last.at && at <= Math.max(world.time, model.last.at);
              if (!isInOrder) expectMatch('a time out of order', outcome.code, 'OptionInvalid');
              else if (!mayRefuse || outcome.code !== 'OptionInvalid')
                transactions.expectCommit(outcome, { ...prediction, now: at });
              tookEffect();
            });
          },
        }),
        'read between two times': step({
          weight: 2,
          draw: (random) => ({ ago: random.between(0, 4), length: random.between(0, 3) }),
          async run({ ago, length }) {
            const early = world.time - ago * MINUTE;
            for (const store of world.stores) await readBetween(store, [early, early + length * MINUTE]);
          },
        }),
      },
    };
  },
});
