import type { Subscription } from 'rxjs';

import { applyChanges, changesOf, queryOn, type Query } from '../../../../src/entries/query.js';
import { feature } from '../harness/feature.js';
import { expectMatch } from '../harness/match.js';
import { rowsOf, sortBy, type State } from '../harness/model.js';
import { step } from '../harness/part.js';
import type { Row, Tables } from '../harness/store-types.js';

/** Stated, since a program may have no references. */
const relations = {
  people: { bought: { table: 'orders', on: { id: 'person' } } },
  orders: { buyer: { table: 'people', on: { person: 'id' }, one: true } },
  sessions: { used: { table: 'orders', on: { id: 'session' } } },
};

const pricesOf = (orders: readonly Row[]) => orders.flatMap(({ price }) => (price as number | null) ?? []);

/** Each query with what the model expects of it. */
export const DECLARED = {
  window: {
    from: 'people',
    options: {
      select: ['id', 'city'],
      limit: 2,
      with: { bought: { select: ['id'], orderBy: { due: 'asc' }, limit: 1 } },
    },
    expected: (state: State) =>
      rowsOf(state, 'people')
        .slice(0, 2)
        .map(({ id, city }) => {
          const own = rowsOf(state, 'orders').filter(({ person }) => person === id);
          const [first] = sortBy(own, 'due', 'id');
          return { id, city, bought: first === undefined ? [] : [{ id: first['id'] }] };
        }),
  },
  unused: {
    from: 'sessions',
    options: { select: ['id'], where: { $hasNo: { used: true } } },
    expected: (state: State) =>
      rowsOf(state, 'sessions')
        .filter(({ id }) => !rowsOf(state, 'orders').some(({ session }) => session === id))
        .map(({ id }) => ({ id })),
  },
  counts: {
    from: 'people',
    options: { select: ['id'], with: { bought: { measures: { n: 'count' } } } },
    expected: (state: State) =>
      rowsOf(state, 'people').map(({ id }) => {
        return { id, bought: { n: rowsOf(state, 'orders').filter(({ person }) => person === id).length } };
      }),
  },
  ranked: {
    from: 'people',
    options: { select: ['id'], orderBy: { 'bought.$count': 'asc' }, offset: 1, limit: 2 },
    expected(state: State) {
      const countOf = (id: unknown) => rowsOf(state, 'orders').filter(({ person }) => person === id).length;
      const counted = rowsOf(state, 'people').map(({ id }) => ({ id, n: countOf(id) }));
      return sortBy(counted, 'n', 'id')
        .slice(1, 3)
        .map(({ id }) => ({ id }));
    },
  },
  groups: {
    from: 'orders',
    options: { groupBy: { city: 'buyer.city' }, measures: { orders: 'count', top: { max: 'price' } } },
    expected(state: State) {
      const cityOf = ({ person }: Row) => state['people']?.[person as string]?.['city'] ?? null;
      const groups = [...new Set(rowsOf(state, 'orders').map(cityOf))].map((city) => {
        const own = rowsOf(state, 'orders').filter((order) => cityOf(order) === city);
        return { city, orders: own.length, top: pricesOf(own).length === 0 ? null : Math.max(...pricesOf(own)) };
      });
      return sortBy(groups, 'city');
    },
  },
};

type Name = keyof typeof DECLARED;

export function declare(tables: Tables, name: Name): Query<readonly unknown[]> {
  const { from, options } = DECLARED[name];
  return queryOn(tables, { relations: relations as never }).parse({ from, ...options }) as Query<readonly unknown[]>;
}

interface Running {
  subscription?: Subscription;
  shown?: unknown;
  patched: readonly unknown[];
  error?: unknown;
}

export const liveDeltas = feature({
  name: 'live queries by deltas',
  start(world, tookEffect) {
    const running = new Map<Name, Running>();
    let tables: Tables;

    function start(name: Name): void {
      const one: Running = { patched: [] };
      running.set(name, one);
      const query = declare(tables, name);
      const error = (thrown: unknown) => void (one.error = thrown);
      one.subscription = world.reader.live(query).subscribe({
        next(result) {
          one.shown = structuredClone(result);
          world.share(result);
        },
        error,
      });
      const changes = world.reader.live(changesOf(query));
      one.subscription.add(
        changes.subscribe({ next: (next) => void (one.patched = applyChanges(one.patched, next)), error }),
      );
    }

    return {
      tables: (_, defined) => void (tables = defined),
      steps: {
        'start or stop a live query by deltas': step({
          weight: 3,
          draw: (random) => random.pick(Object.keys(DECLARED) as Name[]),
          run(name) {
            running.get(name)?.subscription?.unsubscribe();
            if (!running.delete(name)) start(name);
          },
        }),
      },
      check() {
        for (const [name, { shown, patched, error }] of running) {
          const expected = DECLARED[name].expected(world.model.last.state);
          expectMatch('a live query by deltas', error ?? shown, expected);
          expectMatch('the sum of its changes', patched, expected);
          tookEffect();
        }
      },
      onClosed: () => running.clear(),
    };
  },
});
