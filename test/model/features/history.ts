import { feature } from '../harness/feature.js';
import { expectMatch } from '../harness/match.js';
import { difference } from '../harness/model.js';
import { attempt } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Store } from '../harness/store-types.js';
import { KEYS } from './rows.js';

export const history = feature({
  name: 'history',
  start(world, tookEffect) {
    const { model, transactions } = world;
    const offsetsFrom = (first: number): number[] => [...model.entries.keys()].slice(first);

    /** Each reads all that a store has of the past, by one of its methods. */
    const readers = {
      asOf(store: Store): void {
        for (const offset of offsetsFrom(store.floor - 1).reverse()) {
          using view = store.asOf(offset);
          world.checkView(view, offset);
        }
        if (store.floor === 1) return;
        expectMatch('a state that is dropped', attempt(() => store.asOf(store.floor - 2)).code, 'OffsetCompacted');
      },
      batch(store: Store): void {
        for (const offset of offsetsFrom(store.floor)) transactions.expectBatch(world.share(store.batch(offset)));
      },
      steps(store: Store): void {
        for (const { batch, view } of store.steps()) world.checkView(view, batch.offset);
      },
      diff(store: Store): void {
        for (const from of offsetsFrom(store.floor - 1)) {
          const found = transactions.ofTables(world.share(store.diff(from, model.head)));
          expectMatch('a diff', found, difference(model.stateAt(from), model.last.state));
        }
      },
      history(store: Store): void {
        const changes = offsetsFrom(store.floor).flatMap((offset) =>
          difference(model.stateAt(offset - 1), model.stateAt(offset)).map((change) => ({ ...change, offset })),
        );
        for (const [table, keys] of Object.entries(KEYS))
          for (const key of keys) {
            const found = world
              .share(store.history(table, key))
              .map(({ offset, before, after }) => ({ table, key, before, after, offset }))
              .filter((change) => transactions.ofTables([change]).length > 0);
            const expected = changes.filter((change) => change.table === table && change.key === key);
            expectMatch('the history of a row', found, expected);
          }
      },
    };

    function read(method: keyof typeof readers): void {
      for (const store of world.stores) readers[method](store);
      if (model.head > 0) tookEffect();
    }

    const methods = Object.keys(readers) as (keyof typeof readers)[];
    return {
      steps: { 'read the past': step({ weight: 3, draw: (random) => random.pick(methods), run: read }) },
      finish: () => methods.forEach(read),
    };
  },
});
