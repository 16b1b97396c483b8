// The log retains everything, and memory next to nothing, so that the past is read from the log.
import { decideOn } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { ON_A_LOG } from '../harness/kinds.js';
import { expectTrue } from '../harness/match.js';
import { statement } from '../harness/part.js';
import { listing } from './streams-as-state.js';

export const retention = feature({
  name: 'history on disk',
  kinds: ON_A_LOG,
  settings: (random) => ({
    keep: random.pick([1, 4]),
    snapshotEvery: random.pick([3, 10]),
  }),
  start: (world, tookEffect, { keep, snapshotEvery }) => ({
    options: () => ({ keep: { batches: keep }, retain: 'all' }),
    logOptions: () => ({ snapshotEvery: { batches: snapshotEvery } }),
    statements: {
      'read old events': statement({
        isSyncOnly: true,
        mayLoad: true,
        run(tx) {
          if (world.model.keptFrom > 1) return undefined;
          return Array.from(tx.stream('north').read(), ({ data }) => data['no']);
        },
      }),
      'decide on old events': statement({
        isSyncOnly: true,
        mayLoad: true,
        run(tx) {
          if (world.model.keptFrom > 1) return undefined;
          return decideOn(tx as never, 'north', listing as never, undefined).state;
        },
      }),
    },
    check() {
      for (const { retainedFrom, head } of world.stores) {
        expectTrue('batches are deleted unasked', retainedFrom <= world.model.keptFrom, retainedFrom);
        if (head - retainedFrom > keep) tookEffect();
      }
    },
  }),
});
