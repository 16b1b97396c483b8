// History that is dropped by `keep` or `compact`, or kept as checkpoints in place of rows.
import { idle } from '../../../support/async/background-work.js';
import { feature } from '../harness/feature.js';
import { ON_A_LOG, WRITABLE } from '../harness/kinds.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { attempt } from '../harness/outcome.js';
import { step } from '../harness/part.js';

export const compaction = feature({
  name: 'compaction',
  settings: (random) => ({
    keep: random.pick([3, 8, 1000]),
    ...(random.bool(0.5) && { history: { batches: 2, checkpointEvery: 4 } }),
    ...(random.bool(0.5) && { snapshotEvery: { batches: 6 } }),
  }),
  start(world, tookEffect, { keep, history, snapshotEvery }) {
    const { model } = world;
    return {
      options: () => ({
        keep: { batches: keep },
        ...(world.is(ON_A_LOG) && { retain: { batches: keep } }),
        ...(history && { history: { ...history } }),
      }),
      logOptions: () => (snapshotEvery === undefined ? {} : { snapshotEvery }),
      steps: {
        'let checkpoints be written': step({ run: idle }),
        compact: step({
          kinds: WRITABLE,
          draw: (random) => random.below(6),
          run(back) {
            const before = Math.max(1, model.head - back);
            const beyond = attempt(() => world.writer.compact(world.writer.head + 2));
            expectMatch('compacting beyond the next offset', beyond.code, 'OffsetInFuture');
            world.writer.compact(before);
            model.keptFrom = Math.max(model.keptFrom, before);
          },
        }),
      },
      check() {
        const { retainedFrom } = world.writer;
        if (retainedFrom > 1) tookEffect();
        // Then `keep` limits only what is in memory.
        if (world.features.has('history on disk')) return;
        model.keptFrom = Math.max(model.keptFrom, model.head - keep + 1);
        expectTrue(
          'batches are dropped too early',
          retainedFrom <= model.keptFrom || world.kind === 'state machine',
          retainedFrom,
        );
      },
    };
  },
});
