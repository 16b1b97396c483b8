// A store on PostgreSQL in a process of its own. Its parent calls `calls` with messages.
import { event, openStore, projection, readAt, table } from 'memoir';
import { count, groupBy } from 'memoir/folds';
import { postgresLog } from 'memoir/log/postgres';
import * as z from 'zod';

import { answerCalls, reporter } from '../../../package/cluster/answer-calls.js';

/** The argument of the process, as JSON. */
export interface Order {
  readonly id: string;
  readonly connectionString: string;
  readonly writers: 'one' | 'many';
}

const { id, ...logOptions } = JSON.parse(process.argv[2]!) as Order;

const users = table(z.object({ id: z.string(), email: z.string(), visits: z.int() }), { primaryKey: 'id' });
const events = {
  Visited: event(z.object({ user: z.string(), email: z.string() }), {
    personal: { table: 'users', key: 'user', fields: { email: 'erased' } },
  }),
};
const histogram = groupBy({ name: 'histogram', of: { users }, by: 'visits', measures: { users: count() } });
const totals = projection({
  name: 'totals',
  version: 1,
  events,
  tables: { totals: table(z.object({ email: z.string(), visits: z.int() }), { primaryKey: 'email' }) },
  on: {
    Visited(tx, { data: { email } }) {
      tx.totals.put({ email, visits: (tx.totals.get(email)?.visits ?? 0) + 1 });
    },
  },
});

const store = await openStore({
  tables: { users },
  events,
  projections: [histogram, totals],
  // A pause of a busy machine must not look like a failure.
  log: postgresLog({ ...logOptions, name: 'visits', takeoverMs: 120_000, timeoutMs: 60_000 }),
  onError: reporter(id),
});

const calls = {
  role: () => store.role,
  async visit(user: string) {
    const email = `${user}@example.org`;
    const { offset } = await store.transact((tx) => {
      tx.users.put({ id: user, email, visits: (tx.users.get(user)?.visits ?? 0) + 1 });
      tx.emit('Visited', { user, email });
    });
    return offset;
  },
  async rowsAfter(offset: number) {
    await store.waitFor({ lineage: store.lineage, offset });
    return store.read((db) => ({
      users: [...db.users.scan()],
      histogram: [...db.histogram.scan()],
      totals: [...db.totals.scan()],
    }));
  },
  usersAt: (offset: number) => readAt(store, offset, (db) => [...db.users.scan()]),
  saveSnapshot: () => store.saveSnapshot(),
  erase: (key: string) => store.erase({ table: 'users', key }),
};
export type Calls = typeof calls;

process.on('SIGTERM', () => void store.close().then(() => process.exit(0)));
answerCalls(calls);
