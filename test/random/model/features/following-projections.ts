// Projections that run at their own pace, by `store.project`.
import { readAt, type MemoirError, type ProjectedStore } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { anyOf, expectMatch, expectTrue } from '../harness/match.js';
import { attemptAsync } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Tables } from '../harness/store-types.js';
import { checkFold, FOLDS, type FoldName } from './folds.js';

const END_OF_TIME = new Date('9999-01-01');

export const followingProjections = feature({
  name: 'following projections',
  start(world, tookEffect) {
    const followers = new Map<FoldName, ProjectedStore<Tables>>();
    return {
      steps: {
        'start or stop a projection': step({
          weight: 1.5,
          draw: (random) => random.pick<FoldName>(['cities', 'totals']),
          async run(name) {
            const running = followers.get(name);
            if (followers.delete(name)) return running!.close();
            const { head } = world.reader;
            // oxlint-disable-next-line typescript/no-unnecessary-type-assertion -- tsc needs it
            const started = await world.reader.project(FOLDS[name].define(world.tables, 0) as never);
            followers.set(name, started as never);
            expectTrue('a projection has caught up when it starts', started.head >= head, started.head);
          },
        }),
      },
      async check() {
        for (const [name, follower] of followers) {
          // Before any wait. The read fails if the projection is rebuilt meanwhile.
          const read = await readAt(follower, END_OF_TIME, (db) => db.offset).catch((error: MemoirError) => error.code);
          expectMatch('the offset of a read at a date', read, anyOf(world.reader.head, 'LineageChanged'));
          await attemptAsync(() => follower.waitFor(world.reader.head));
          expectMatch('the failures of a projection', [follower.failure, follower.parked], [undefined, []]);
          follower.read((db) => checkFold(name, db, world.model.last.state, 0));
          tookEffect();
        }
      },
      onClosing() {
        for (const follower of followers.values()) follower.close();
        followers.clear();
      },
    };
  },
});
