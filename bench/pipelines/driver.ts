import * as t from 'io-ts';
import { filter, groupBy, map, mergeMap, scan } from 'rxjs';

import { createStore, projection, table } from 'memoir';
import { ofType, pipeline, put, scanBy } from 'memoir/folds';

import { rotated, type Order } from '../harness/launch.js';
import { collect, Stopwatch } from '../harness/measure.js';
import { modeOf } from '../harness/mode.js';

/** `rows` is the number of events. */
interface PipelineOrder extends Order {
  readonly perBatch: number;
}

const USERS = 1000;
/** Timed builds of each projection, after one that warms up. */
const PASSES = 3;

const Total = t.strict({ user: t.string, sum: t.number });
const totals = table(Total, { primaryKey: 'user', indexes: { bySum: ['sum'] } });
const shared = { name: 'totals', events: { Paid: Total }, tables: { totals } };

const PROJECTIONS = {
  fold: projection({
    ...shared,
    on: {
      Paid(tx, { data: { user, sum } }) {
        if (sum > 0) tx.totals.put({ user, sum: (tx.totals.get(user)?.sum ?? 0) + sum });
      },
    },
  }),
  scanBy: pipeline({
    ...shared,
    pipe: ({ events, saved }) =>
      events.pipe(
        ofType('Paid'),
        map(({ data }) => data),
        filter(({ sum }) => sum > 0),
        scanBy(
          saved.totals,
          ({ user }) => user,
          (row, { user, sum }) => ({ user, sum: (row?.sum ?? 0) + sum }),
        ),
      ),
  }),
  groupBy: pipeline({
    ...shared,
    pipe: ({ events, saved }) =>
      events.pipe(
        ofType('Paid'),
        map(({ data }) => data),
        filter(({ sum }) => sum > 0),
        groupBy(({ user }) => user),
        mergeMap((group) =>
          group.pipe(
            scan((total, { sum }) => total + sum, saved.totals.get(group.key)?.sum ?? 0),
            map((sum) => put(saved.totals, { user: group.key, sum })),
          ),
        ),
      ),
  }),
};

const order = JSON.parse(process.argv[2]!) as PipelineOrder;
const sums = Array.from({ length: order.rows }, (_, i) => 1 + (i % 97));
const expected = sums.reduce((a, b) => a + b);

type Definition = typeof PROJECTIONS.fold;

function storeWithEvents(projections: readonly Definition[]) {
  const store = createStore({ events: shared.events, projections, mode: modeOf(order), keep: 'all' });
  for (let from = 0; from < order.rows; from += order.perBatch) {
    store.transact((tx) => {
      for (let i = from; i < Math.min(from + order.perBatch, order.rows); i++)
        tx.emit('Paid', { user: `user-${(i * 7919) % USERS}`, sum: sums[i]! });
    });
  }
  return store;
}

const source = order.part === 'background' ? storeWithEvents([]) : undefined;

/** Nanoseconds per event. The projections take turns, so that a busy machine slows all of them alike. */
const figures: Record<string, number> = {};
for (let pass = 0; pass <= PASSES; pass++) {
  for (const [name, definition] of rotated(Object.entries(PROJECTIONS), pass + 1)) {
    collect();
    const watch = new Stopwatch().start();
    const projected = (await source?.project(definition, { catchUp: true })) ?? storeWithEvents([definition]);
    const found = [...projected.now().totals.scan('bySum')].reduce((total, { sum }) => total + sum, 0);
    if (pass > 0) figures[name] = (figures[name] ?? 0) + (watch.stop() * 1e6) / order.rows / PASSES;
    if (found !== expected) throw new Error(`${name} has summed ${found} instead of ${expected}`);
    projected.close();
  }
}
console.log(JSON.stringify({ figures }));
process.exit(0);
