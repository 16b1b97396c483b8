// The log retains everything, and memory next to nothing, so that the past is read from the log.
import { MemoirError } from '../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { IN_FILES, ON_A_LOG } from '../harness/kinds.js';
import { expectTrue } from '../harness/match.js';
import { statement } from '../harness/part.js';

/** A read-only store with `keep` alone reads only its window, and many stores open again with their first options. */
const NEED_RETAIN = ['read-only', 'one of many'] as const;

export const retention = feature({
  name: 'history on disk',
  kinds: ON_A_LOG,
  settings: (random) => ({
    keep: random.pick([1, 4]),
    snapshotEvery: random.pick([3, 10]),
    dropsRetain: random.bool(0.5),
  }),
  start: (world, tookEffect, { keep, snapshotEvery, dropsRetain }) => ({
    options() {
      // Once a log has batches, it has recorded `retain`.
      const hasRecord = world.model.head > 0 && world.model.keptFrom === 1;
      const isLeftOut = dropsRetain && hasRecord && !world.is(NEED_RETAIN);
      return { keep: { batches: keep }, ...(!isLeftOut && { retain: 'all' }) };
    },
    expectsError: (error) => dropsRetain && error instanceof MemoirError && error.reason === 'RetentionUnstated',
    logOptions: () => ({ snapshotEvery: { batches: snapshotEvery } }),
    statements: {
      'read old events': statement({
        kinds: IN_FILES,
        isSyncOnly: true,
        run(tx) {
          if (world.model.keptFrom > 1) return undefined;
          return Array.from(tx.stream('north').read(), ({ data }) => data['no']);
        },
      }),
    },
    check() {
      for (const { floor, retainedFrom, head } of world.stores) {
        const oldest = world.is(IN_FILES) ? floor : retainedFrom;
        expectTrue('batches are deleted unasked', oldest <= world.model.keptFrom, { floor, retainedFrom });
        if (head - oldest > keep) tookEffect();
      }
    },
  }),
});
