// Queries that touch different parts of a past state, each with what the model expects of it.
import type { PageToken, View } from '../../../../src/entries/index.js';
import type { TestRandom } from '../../../support/random/test-random.js';
import { rowsOf, sortBy, type State } from '../harness/model.js';
import type { Row, Store, Tables } from '../harness/store-types.js';
import type { World } from '../harness/world.js';
import { declare, DECLARED } from './live-deltas.js';
import { drawKey } from './rows.js';

/** @param key that of an order */
interface PastQuery {
  run(db: View<Tables>, key: string, tables: Tables): unknown;
  expected(state: State, key: string): unknown;
}

const hasBuyer = ({ person }: Row): boolean => person !== null;

const declared = (name: keyof typeof DECLARED): PastQuery => ({
  run: (db, _, tables) => declare(tables, name)(db),
  expected: DECLARED[name].expected,
});

const QUERIES = {
  row: { run: (db, key) => db['orders']!.get(key), expected: (state, key) => state['orders']?.[key] },
  size: { run: (db) => db['orders']!.size, expected: (state) => rowsOf(state, 'orders').length },
  range: {
    run: (db) => [...db['orders']!.scan('byPrice', { gte: [1], reverse: true, limit: 2, filter: hasBuyer } as never)],
    expected: (state) =>
      sortBy(rowsOf(state, 'orders'), 'price', 'id')
        .filter((row) => Number(row['price']) >= 1 && hasBuyer(row))
        .toReversed()
        .slice(0, 2),
  },
  pages: {
    run(db) {
      const rows: Row[] = [];
      let after: PageToken | undefined;
      do {
        const page = db['people']!.page({ limit: 2, ...(after && { after }) });
        rows.push(...page.rows);
        after = page.next;
      } while (after !== undefined);
      return rows;
    },
    expected: (state) => rowsOf(state, 'people'),
  },
  /** Whether it reads the second table, and which row, depends on the first. */
  buyer: {
    run(db, key) {
      const person = db['orders']!.get(key)?.['person'];
      return typeof person === 'string' ? db['people']!.get(person) : undefined;
    },
    expected: (state, key) => state['people']?.[state['orders']?.[key]?.['person'] as string],
  },
  catching: {
    run: (db, key) =>
      [() => db['sessions']!.count(), () => db['orders']!.getOrThrow(key)].map((read) => {
        try {
          return read();
        } catch {
          return 'failed';
        }
      }),
    expected: (state, key) => [rowsOf(state, 'sessions').length, state['orders']?.[key] ?? 'failed'],
  },
  window: declared('window'),
  unused: declared('unused'),
  counts: declared('counts'),
  ranked: declared('ranked'),
  groups: declared('groups'),
} satisfies Record<string, PastQuery>;

/** A query, and where and when it is asked. */
export interface Question {
  readonly name: keyof typeof QUERIES;
  readonly key: string;
  readonly store: number;
  /** From 0 for the oldest state to 1 for the newest. */
  readonly moment: number;
}

export const drawQuestion = (random: TestRandom, world: World): Question => ({
  name: random.pick(Object.keys(QUERIES) as Question['name'][]),
  key: drawKey(random, world, 'orders'),
  store: random.pick([0, -1]),
  moment: random.below(11) / 10,
});

export interface Asked {
  readonly store: Store;
  readonly offset: number;
  /** The time of its batch; undefined if that is not retained. */
  readonly time: Date | undefined;
  readonly query: (db: View<Tables>) => unknown;
  readonly expected: (state: State) => unknown;
  /** Whether retention, or a change of the indexes, explains an error. */
  readonly mayFailWith: (code: string) => boolean;
}

export function ask(world: World, { name, key, moment, store: which }: Question): Asked {
  const { model, tables } = world;
  const store = world.stores.at(which)!;
  const oldest = world.oldestRetained(store);
  const offset = oldest - 1 + Math.round(moment * (model.head - oldest + 1));
  const { run, expected }: PastQuery = QUERIES[name];
  return {
    store,
    offset,
    time: offset < oldest ? undefined : new Date(model.entries[offset]!.at),
    // Concurrent reads can get the same row object, which a modifying caller changes.
    query: (db) => world.share(run(db, key, tables)),
    expected: (state) => expected(state, key),
    mayFailWith(code) {
      if (code === 'OffsetCompacted') return world.oldestRetained(store) > Math.max(oldest, offset);
      if (name !== 'range' || !world.features.has('indexes')) return false;
      // A store that was opened after the index was dropped does not know its name.
      return code === 'RangeInvalid' ? !('byPrice' in tables['orders']!.indexes) : code.startsWith('Index');
    },
  };
}
