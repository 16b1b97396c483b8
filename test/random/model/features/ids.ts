// Numbers from a sequence, and transactions that are repeated with the same id.
import { feature } from '../harness/feature.js';
import { WRITABLE } from '../harness/kinds.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { statement, step } from '../harness/part.js';
import { drawScript } from './rows.js';

export const ids = feature({
  name: 'ids',
  start: (world, tookEffect) => ({
    statements: {
      'next id': statement({
        isSyncOnly: true,
        run(tx) {
          tookEffect();
          return tx.nextId('number');
        },
      }),
    },
    steps: {
      'write once': step({
        weight: 2,
        kinds: WRITABLE,
        overlaps: true,
        draw: (random) => ({
          id: random.pick(['r1', 'r11', 'r2']),
          ...drawScript(random, world),
          ...(random.bool(0.3) && { calls: [] }),
        }),
        run({ id, ...script }) {
          world.transactions.send(script, { id }, (outcome, prediction) => {
            const first = world.model.entries.findIndex((entry) => entry.id === id);
            expectTrue(
              'a transaction with an id is not recorded',
              first >= 0 || outcome.value?.appended !== false,
              outcome,
            );
            if (first < 0) return world.transactions.expectCommit(outcome, { ...prediction, id });
            expectMatch('a repeated transaction', [outcome.value?.repeated, outcome.value?.offset], [true, first]);
            tookEffect();
          });
        },
      }),
    },
  }),
});
