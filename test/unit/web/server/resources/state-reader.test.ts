/** Reads of states that are not in the store's memory. */
import { expect, it, onTestFinished, vi } from 'vitest';

import { openStore } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { sessionTables } from '../../../../../src/entries/server.js';
import { BatchDecoder } from '../../../../../src/log/format/batch-coder.js';
import { MemoryAccount } from '../../../../../src/web/server/resources/memory-account.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import { turn, useSteppingClock, watchJobs } from '../../../../support/servers/scheduling.js';
import { deskStore, deskTables, seen, servedDesk, ticket } from '../../../../support/servers/served-desk.js';

const TICKETS = { from: 'tickets' };
const range = (length: number) => Array.from({ length }, (_, i) => i);
const limitsOf = (memoryPerUser: number) => ({ limits: { memoryPerUser, msPerQuery: Infinity } });

/** After a restart. Batch 1 has 1,000 tickets and a note; the tickets change in 200 batches, and then the note. */
async function reopened() {
  const dir = testFolder();
  const options = { tables: { ...deskTables, ...sessionTables() }, keep: { batches: 1 }, retain: 'all' } as const;
  const open = () => openStore({ ...options, log: fileLog({ dir }) });
  const writer = await open();
  await writer.transact((tx) => {
    tx.projects.insert({ id: 'a', budget: 1 });
    tx.members.insert({ project: 'a', user: 'ada' });
    for (const id of range(1000)) tx.tickets.insert(ticket(id));
    tx.notes.insert({ id: 1, ticket: 1, author: 'ada', shared: false });
  });
  const rename = (i: number) =>
    writer.transact((tx) => range(5).map((k) => tx.tickets.put(ticket(5 * i + k, 'a', ''))));
  await Promise.all(range(200).map(rename));
  await writer.transact((tx) => tx.notes.update(1, { shared: true }));
  await writer.saveSnapshot();
  await writer.close();
  const store = await open();
  onTestFinished(() => store.close());
  // The first search builds the index of the newest segment.
  await store.history('notes', 1);
  return store as never;
}

/** Only the newest state is in memory. `write` changes all tickets from the id 10. */
function forgetful(count: number, options: object = {}) {
  const store = deskStore({ history: { batches: 0 }, ...options });
  const write = (title: string) =>
    store.transact((tx) => range(count).map((i) => tx.tickets.put(ticket(10 + i, 'a', title))));
  const forget = () =>
    expect.poll(() => store.stats().history.from, { interval: 1 }).toBeGreaterThanOrEqual(store.head);
  write('old');
  return { store, write, forget };
}

it('reads only the batches of the tables of a query, and charges only for those', async () => {
  const access = { notes: { read: true, past: true }, tickets: { read: true, past: true } };
  const { as, errors } = servedDesk({ access, ...limitsOf(100_000) }, await reopened());
  const decode = vi.spyOn(BatchDecoder.prototype, 'decode');
  onTestFinished(() => decode.mockRestore());
  expect((await as('ada').ask({ from: 'notes' }, 120)).result).toMatchObject([{ id: 1, shared: false }]);
  expect(decode.mock.calls.length).toBeLessThan(5);

  const count = { ...TICKETS, where: { title: '' }, measures: { all: 'count' } };
  expect(await as('ada').ask(count, 1)).toMatchObject({ status: 413, limit: { name: 'memoryPerUser' } });
  // The store has cached that table.
  expect((await as('ada').ask({ ...TICKETS, where: { id: 7 } }, 1)).result).toEqual([ticket(7)]);
  expect(errors).toEqual([]);
});

it('answers a past query with rules and related rows, although each load restarts it', async () => {
  useSteppingClock(() => 4);
  const whenIdle = watchJobs();
  const charge = vi.spyOn(MemoryAccount.prototype, 'charge');
  onTestFinished(() => charge.mockRestore());
  const { store, write, forget } = forgetful(5);
  const { as, errors } = servedDesk(limitsOf(Infinity), store);
  const query = { ...TICKETS, with: { project: true, notes: true } };
  store.transact((tx) => tx.notes.insert({ id: 1, ticket: 2, author: 'ada', shared: false }));
  const then = await Promise.all(['ada', 'bob'].map((user) => as(user).ask(query)));
  write('new');
  store.transact((tx) => [tx.tickets.delete(2), tx.projects.update('a', { budget: 5 })]);
  await forget();
  expect(await Promise.all(['ada', 'bob'].map((user) => as(user).ask(query, 3)))).toEqual(then);
  await whenIdle();
  expect([(charge.mock.contexts.at(-1) as MemoryAccount).bytes, store.holders(), errors]).toEqual([0, [], []]);
});

it('makes no write fail while it reads', async () => {
  useSteppingClock(() => 4);
  const { store, write, forget } = forgetful(20, { keep: { batches: 2 }, pinnedBytesMax: 1 });
  write('new');
  await forget();
  const answer = servedDesk(limitsOf(Infinity), store).as('ada').ask(TICKETS, 2);
  while (store.holders().length === 0) await turn();
  for (const title of 'abcde') write(title);
  await answer;
  expect(store.head).toBe(8);
});

it('resumes a client with a delta in less memory than the whole state takes', async () => {
  const { store, forget } = forgetful(2000);
  const ada = servedDesk(limitsOf(300_000), store).as('ada');
  const queries = [{ ...TICKETS, where: { id: { lt: 3 } } }];
  const before = await ada.sync(queries);
  await before.next();
  await before.close();
  store.transact((tx) => tx.tickets.update(1, { title: 'new' }));
  await forget();
  const resumed = await ada.sync(queries, before);
  expect(await resumed.next()).toMatchObject({ type: 'delta', put: { tickets: [seen(1, 'a', 'new')] } });
});
