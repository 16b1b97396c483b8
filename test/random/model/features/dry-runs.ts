// Transactions and erasures that say what they would do. The check after the step finds that they have done nothing.
import { feature } from '../harness/feature.js';
import { ERASABLE, WRITABLE } from '../harness/kinds.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { difference } from '../harness/model.js';
import { attempt, attemptAsync, until } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import { drawErasure } from './erasure.js';
import { eraseKeeping } from '../../../support/stores/erase-as-advised.js';

export const dryRuns = feature({
  name: 'dry runs',
  kinds: WRITABLE,
  start(world, tookEffect) {
    const { model, transactions } = world;
    return {
      steps: {
        'try a transaction': step({
          draw: (random) => ({ calls: transactions.drawCalls(random) }),
          async run(script) {
            // A dry run sees pending batches, such as the expiry with which an async transaction begins.
            await until('all batches are written', () => world.writer.stats().writes.pendingBytes === 0);
            await world.settle();
            const tried = world.share(world.writer.with((tx) => transactions.runCalls(tx as never, script)));
            const draft = model.begin(world.time);
            const result = transactions.runCalls(draft.tx, script);
            const { code } = attempt(() => draft.check('commit'));
            tookEffect();
            if (code !== undefined)
              return expectTrue('a dry run finds no violation', tried.violations.length > 0, code);
            expectMatch('the result of a dry run', tried.result, result);
            const changes = difference(model.last.state, draft.state);
            const isVoid = tried.changes.length === 0 && difference(draft.found, draft.state).length === 0;
            if (!isVoid) expectMatch('the changes of a dry run', transactions.ofTables(tried.changes), changes);
          },
        }),
        'try an erasure': step({
          kinds: ERASABLE,
          draw: (random) => drawErasure(random, world),
          async run({ table, key, fields }) {
            const outcome = await attemptAsync(() =>
              eraseKeeping(world.writer, { table, key }, { fields, dryRun: true }),
            );
            if (outcome.value === undefined)
              return expectTrue('a dry run fails', outcome.code.startsWith('Row'), outcome);
            for (const { before } of world.share(outcome.value).preview!) transactions.expectBatch(before as never);
            tookEffect();
          },
        }),
      },
    };
  },
});
