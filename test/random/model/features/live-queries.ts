import type { Subscription } from 'rxjs';

import { feature } from '../harness/feature.js';
import { expectMatch } from '../harness/match.js';
import { rowsOf, type State } from '../harness/model.js';
import { step } from '../harness/part.js';
import type { Db, Row } from '../harness/store-types.js';

const QUERIES = {
  keys: (db: Db) => [...db['people']!.scan()].map(({ id }) => id),
  rows: (db: Db) => [...db['orders']!.scan()],
  city: (db: Db) => ({ city: db['people']!.get('anna')?.['city'] }),
  /** Has cycles. */
  tree(db: Db) {
    const root = { sessions: [] as Row[] };
    for (const { id } of db['sessions']!.scan()) root.sessions.push({ id, root });
    return root;
  },
};

type Name = keyof typeof QUERIES;

const asDb = (state: State): Db =>
  new Proxy(
    {},
    { get: (_, name: string) => ({ get: (key: string) => state[name]?.[key], scan: () => rowsOf(state, name) }) },
  );

const withoutCycles = (result: unknown): unknown =>
  JSON.parse(JSON.stringify(result, (name, value: unknown) => (name === 'root' ? undefined : value)));

export const liveQueries = feature({
  name: 'live queries',
  start(world, tookEffect) {
    const running = new Map<Name, { subscription?: Subscription; shown?: unknown; error?: unknown }>();
    return {
      steps: {
        'start or stop a live query': step({
          weight: 2,
          draw: (random) => random.pick(Object.keys(QUERIES) as Name[]),
          run(name) {
            running.get(name)?.subscription?.unsubscribe();
            if (running.delete(name)) return;
            const one = running.set(name, {}).get(name)!;
            one.subscription = world.reader.live<unknown>(QUERIES[name]).subscribe({
              next: (result) => void (one.shown = withoutCycles(world.share(result))),
              error: (error) => void (one.error = error),
            });
          },
        }),
      },
      check() {
        for (const [name, { shown, error }] of running) {
          expectMatch('a live query', error ?? shown, withoutCycles(QUERIES[name](asDb(world.model.last.state))));
          tookEffect();
        }
      },
      onClosed: () => running.clear(),
    };
  },
});
