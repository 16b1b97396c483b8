// A projection of events, which can only be built from the log, and whose version changes while the store runs.
import * as t from 'io-ts';
import { map, scan } from 'rxjs';

import { pipeline, put } from '../../../../src/entries/folds.js';
import { valueProjection, type Projection } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { ALONE } from '../harness/kinds.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { attemptAsync } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import { eventTypes } from './events.js';

const folded = (version: number) =>
  valueProjection({
    name: 'revenue',
    version,
    events: eventTypes,
    value: t.number,
    initial: 0,
    on: { Noted: (total, { data }) => total + version * data.amount },
  });

const piped = (version: number) =>
  pipeline({
    name: 'revenue',
    version,
    events: eventTypes,
    tables: folded(version).tables,
    pipe: ({ events, saved }) =>
      events.pipe(
        scan((total, { data }) => total + version * data.amount, saved.revenue.get('value')?.value ?? 0),
        map((value) => put(saved.revenue, { id: 'value', value })),
      ),
  });

/** Folds and a pipeline replace each other. */
const revenue = (version: number): Projection => (version % 2 === 1 ? folded : piped)(version);

export const rebuilds = feature({
  name: 'rebuilds',
  kinds: ALONE,
  start(world, tookEffect) {
    const { model } = world;
    let [version, since] = [1, 0];
    /** An erasure could not fold it again, so that it may still count erased amounts. */
    let isInexact = false;
    return {
      options: () => ({ events: eventTypes, projections: [revenue(version)] }),
      steps: {
        rebuild: step({
          overlaps: true,
          async run() {
            const outcome = await attemptAsync(() => world.writer.rebuild(revenue(version + 1)));
            if (outcome.value === undefined)
              return expectTrue(
                'a rebuild fails',
                outcome.code === 'OffsetCompacted' && world.writer.retainedFrom > 1,
                outcome,
              );
            [version, since] = [version + 1, outcome.value.offset];
            world.redefinitions++;
            world.isAltered = true;
            tookEffect();
          },
        }),
      },
      onErased({ searched }) {
        if (!searched.includes('revenue')) return;
        expectTrue('a projection is searched although the log is complete', world.oldestCertain() > 1, searched);
        isInexact = true;
      },
      onRestored: () => void (since = Math.min(since, model.head)),
      checkView(db, offset) {
        if (offset < since || isInexact) return;
        const total = model.events(offset).reduce((sum, { data }) => sum + version * (data['amount'] as number), 0);
        world.unlessStale(offset, () => expectMatch('the revenue', db['revenue']!.get('value')?.['value'] ?? 0, total));
      },
    };
  },
});
