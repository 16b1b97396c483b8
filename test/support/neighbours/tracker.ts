import { openStore, table, type Table } from 'memoir';
import { commandOn, Rejection } from 'memoir/commands';
import { fileLog } from 'memoir/log/file';
import { serve, sessionTables } from 'memoir/server';
import { z } from 'zod';

const PROJECTS = 20;

/** A batch is decoded and replayed without a pause. */
const BATCH_ROWS = 500;

/** The ticket that the quiet user works on. It has the longest history. */
export const QUIET_TICKET = 0;

const projects = table(z.object({ id: z.int(), text: z.string() }), { primaryKey: 'id' });
const members = table(z.object({ project: z.int(), user: z.string() }), {
  primaryKey: ['project', 'user'],
  indexes: { byUser: ['user'] },
  references: { project: { fields: ['project'], to: (): Table => projects } },
});
const Ticket = z.object({
  id: z.int(),
  project: z.int(),
  text: z.string(),
  n: z.int(),
  labels: z.record(z.string(), z.string()),
});
const tickets = table(Ticket, {
  primaryKey: 'id',
  references: { project: { fields: ['project'], to: (): Table => projects } },
});
const tables = { projects, members, tickets };
const events = { Counted: z.object({ n: z.int() }) };

const command = commandOn(tables, events).forUser<{ id: string }>();
const commands = {
  count: command(
    z.int(),
    (tx, n) => {
      tx.tickets.update(QUIET_TICKET, { n });
      tx.emit('Counted', { n });
    },
    { allow: true },
  ),
  refuse: command(
    z.array(z.object({ a: z.string(), b: z.string() })),
    () => {
      throw new Rejection('Refused', 'always');
    },
    { allow: true },
  ),
  label: command(z.int(), (tx, n) => void tx.tickets.update(1, { labels: { n: String(n) } }), {
    allow: true,
    canUndo: () => true,
  }),
};

const isMember = (user: { id: string }) => ({ $has: { members: { user: user.id } } });

/**
 * A served store in a folder, with the default limits. It has projects of 20 kB, some tickets, and a fifth as many
 * batches, of which few are in memory.
 */
export async function serveTracker(dir: string, ticketCount: number) {
  const options = { events, keep: { batches: 100 }, retain: 'all' } as const;
  const store = await openStore({ tables: { ...tables, ...sessionTables() }, log: fileLog({ dir }), ...options });
  await store.transact((tx) => {
    for (let id = 0; id < PROJECTS; id++) {
      tx.projects.insert({ id, text: 'ä€'.repeat(5000) });
      for (const user of ['quiet', 'noisy']) tx.members.insert({ project: id, user });
    }
  });
  for (let first = 0; first < ticketCount; first += BATCH_ROWS) {
    await store.transact((tx) => {
      for (let id = first; id < first + BATCH_ROWS; id++)
        tx.tickets.insert({
          id,
          project: id % PROJECTS,
          text: `ticket ${(id * 7919) % ticketCount}`,
          n: 0,
          labels: {},
        });
    });
  }
  const count = (n: number) => store.transact((tx) => void tx.tickets.update(QUIET_TICKET, { n: -n }));
  await Promise.all(Array.from({ length: ticketCount / 5 }, (_, n) => count(n + 1)));
  const handler = serve(store, {
    commands,
    authenticate: ({ headers }) => ({ user: { id: headers.get('authorization')! } }),
    reconnectMs: Infinity, // the quiet user keeps one stream for all tests
    access: {
      projects: { read: isMember, past: true },
      tickets: { read: (user: { id: string }) => ({ $has: { project: isMember(user) } }), past: true },
    },
    events: { Counted: (user) => user.id === 'quiet' },
  });

  /** Changes many tickets in one transaction. Returns the ms that it took. */
  async function writeMany(rows: number): Promise<number> {
    const start = performance.now();
    await store.transact((tx) => {
      for (let id = 1; id <= rows; id++) tx.tickets.update(id, { n: tx.tickets.getOrThrow(id).n + 1 });
    });
    return performance.now() - start;
  }
  return { handler, writeMany };
}
