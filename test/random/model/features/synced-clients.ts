import type { Subscription } from 'rxjs';

import { connect, type Client } from '../../../../src/entries/client.js';
import { equalPlain } from '../../../../src/entries/internal.js';
import { queryOn, type Query } from '../../../../src/entries/query.js';
import { serve, type ServedHandler } from '../../../../src/entries/server.js';
import { feature } from '../harness/feature.js';
import { expectMatch } from '../harness/match.js';
import { rowsOf, type State } from '../harness/model.js';
import { until } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Tables } from '../harness/store-types.js';
import { drawKey } from './rows.js';
import { checkServedPast, type PastGrant } from './served-past.js';

const PAST = { granted: () => true, denied: false, absent: undefined };

/** The user sees the people outside Rom without their addresses, and the orders of these people. */
const optionsWith = (grant: PastGrant) => ({
  authenticate: () => ({ user: { id: 'ada' } }),
  secret: 'the same in each process that serves this store',
  relations: { orders: { buyer: { table: 'people', on: { person: 'id' }, one: true } } },
  access: {
    people: { read: () => ({ city: { ne: 'Rom' } }), hide: ['mail'] },
    orders: { read: () => ({ $has: { buyer: { city: { ne: 'Rom' } } } }), past: PAST[grant] },
  },
  limits: { requestsPerSecond: Infinity, msPerQuery: Infinity },
});

function visibleIn(state: State) {
  const people = rowsOf(state, 'people').filter(({ city }) => city !== 'Rom');
  const orders = rowsOf(state, 'orders').filter(({ person }) => people.some(({ id }) => id === person));
  return [people.map(({ id, city }) => ({ id, city })), orders.map(({ id, person }) => ({ id, person }))];
}

export const syncedClients = feature({
  name: 'synced clients',
  settings: (random) => ({ past: random.pick<PastGrant>(['granted', 'granted', 'granted', 'denied', 'absent']) }),
  start(world, tookEffect, { past }) {
    let handler: ServedHandler | undefined;
    let running:
      | {
          client: Client<Tables, object>;
          queries: Query[];
          isOnline: boolean;
          migrations: number;
          isAhead?: boolean;
          extra?: Subscription;
        }
      | undefined;
    const errors: unknown[] = [];
    const onError = (error: unknown): unknown => errors.push(error);

    function start(): NonNullable<typeof running> {
      const { people, orders, sessions } = world.tables as Required<
        Record<'people' | 'orders' | 'sessions', Tables[string]>
      >;
      const tables: Tables = { people, orders, sessions };
      const fetch = (url: string, init: RequestInit) => handler!(new Request(url, init));
      const client = connect({ url: 'http://model.test', tables, user: { id: 'ada' }, fetch, onError, lingerMs: 0 });
      const queries = [
        { from: 'people', select: ['id', 'city'] },
        { from: 'orders', select: ['id', 'person'] },
      ].map((data) => queryOn(tables).parse(data) as Query);
      for (const query of queries) client.live(query).subscribe({ error: onError });
      return { client, queries, isOnline: true, migrations: world.migrations.length };
    }

    /** After a migration step, a client keeps its rows and needs a reload. `test/random/model/releases` checks that. */
    async function reload({ client }: NonNullable<typeof running>): Promise<void> {
      await client.close();
      running = start();
    }

    return {
      steps: {
        'take a client online or offline': step({
          weight: 3,
          run() {
            if (running === undefined) return void (running = start());
            running.isOnline = !running.isOnline;
            running.client[running.isOnline ? 'reconnect' : 'disconnect']();
          },
        }),
        'let a client add or drop a query': step({
          weight: 3,
          run() {
            if (running === undefined) return;
            if (running.extra?.closed === false) return running.extra.unsubscribe();
            // It shares its rows with the other queries, which must keep them when it is dropped.
            const query = queryOn(world.tables).parse({ from: 'people', select: ['id'], limit: 2 }) as Query;
            running.extra = running.client.live(query).subscribe({ error: onError });
          },
        }),
        'read the past as a user': step({
          weight: 3,
          draw: (random) => ({ key: drawKey(random, world, 'orders'), moment: random.below(11) / 10 }),
          run: ({ key, moment }) => checkServedPast(world, handler!, past, key, moment),
        }),
      },
      // The client outlives the store, and resumes at the next one.
      onOpened() {
        handler = serve(world.reader as never, { ...optionsWith(past), onError } as never);
        if (running?.isOnline === true) running.client.reconnect();
      },
      // A state machine keeps its lineage when it is restored, so a client takes it for a node that lags, and waits.
      onRestored() {
        if (running !== undefined && world.kind === 'state machine') running.isAhead = true;
      },
      onClosing() {
        running?.client.disconnect();
        handler?.close();
      },
      async check() {
        if (running?.isOnline !== true) return;
        if (running.isAhead === true || running.migrations < world.migrations.length) await reload(running);
        const { client, queries } = running;
        const expected = visibleIn(world.model.last.state).map((value) => ({ value, isLoading: false }));
        const shown = () => queries.map((query) => client.peek(query));
        await until('the client catches up', () => errors.length > 0 || equalPlain(shown(), expected));
        expectMatch('what a client shows', errors[0] ?? shown(), expected);
        const count = queryOn(world.tables).parse({ from: 'people', measures: { n: 'count' } }) as Query;
        const counted = { value: { n: expected[0]!.value.length }, isLoading: false };
        expectMatch('a count that only the synced rows answer', client.peek(count), counted);
        const read = await Promise.all(queries.map((query) => handler!.readAs({ id: 'ada' }, query)));
        expectMatch('what the server reads as the user', read, visibleIn(world.model.last.state));
        tookEffect();
      },
      finish: () => running?.client.close(),
    };
  },
});
