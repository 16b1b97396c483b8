import { strictEqual } from 'node:assert';
import { setImmediate as nextTurn } from 'node:timers/promises';

// oxlint-disable-next-line import/no-unassigned-import -- it defines the globals of IndexedDB
import 'fake-indexeddb/auto';
import { createStore } from 'memoir';
import { connect } from 'memoir/client';
import { commandOn } from 'memoir/commands';
import { serve, sessionTables } from 'memoir/server';
import { filter, firstValueFrom } from 'rxjs';
import * as z from 'zod';

import { fill, query, retitle, tables, ticket } from '../desk.js';
import { repeat, steps, timed, times, type SideOf } from '../side.js';

const commands = { add: commandOn(tables)(z.int(), (tx, id) => void tx.tickets.insert(ticket(id)), { allow: true }) };

/** A server with some tickets. Its clients call the handler, without a socket. */
async function served(count: number) {
  const store = await fill(createStore({ tables: { ...tables, ...sessionTables() } }), count);
  const handler = serve(store, {
    commands,
    access: { tickets: { read: true }, users: { read: true } },
    limits: { requestsPerSecond: Infinity, commandsPerSecond: Infinity },
    authenticate: (request) => ({ user: { id: request.headers.get('user')! } }),
  });
  const newClient = (id: string, options: { storage?: string } = {}) => {
    const fetch = (url: string, init?: RequestInit) => {
      const request = new Request(url, init);
      request.headers.set('user', id);
      return handler(request);
    };
    return connect({ url: 'http://127.0.0.1/', fetch, tables, commands, user: { id }, ...options });
  };
  return { store, newClient };
}

/** Returns a step that changes a row, and waits until each client shows it. */
async function synced(rows: number, clients: number) {
  const { store, newClient } = await served(rows);
  const lists = times(clients, (i) => newClient(`user-${i}`).live(query('tickets')));
  lists.forEach((list) => list.subscribe());
  const shown = (id: number, title: string) =>
    Promise.all(lists.map((list) => firstValueFrom(list.pipe(filter(({ value }) => value[id]?.title === title)))));
  await shown(0, 'Ticket 0');
  return (i: number) => {
    store.transact(retitle(i % rows, i));
    return shown(i % rows, `Title ${i}`);
  };
}

export const syncedList: SideOf = async (n) => ({ measure: steps(20, await synced(n, 1)) });

export const syncedClients: SideOf = async (n) => {
  const measure = steps(5, await synced(10, n));
  return { measure: async () => (await measure()) / n };
};

/** A client that shows the 20 newest tickets, has gone offline, and has n commands waiting. */
async function offlineClient(n: number, options?: { storage: string }) {
  const { store, newClient } = await served(1);
  const client = newClient('ada', options);
  const newest = client.live(query('tickets', { orderBy: { id: 'desc' }, limit: 20 }));
  let shownId: number | undefined;
  newest.subscribe(({ value }) => (shownId = value[0]?.id));
  await firstValueFrom(newest.pipe(filter(({ isLoading }) => !isLoading)));
  client.disconnect();
  const answers: Promise<unknown>[] = [];
  const add = () => {
    answers.push(client.run('add', answers.length + 1));
    strictEqual(shownId, answers.length);
  };
  times(n, add);
  const send = async () => {
    client.reconnect();
    await Promise.all(answers);
    strictEqual(store.now().tickets.size, answers.length + 1);
    await client.close();
  };
  return { add, send };
}

export const offline: SideOf = async (n) => ({ measure: steps(20, (await offlineClient(n)).add) });

export const offlineStored: SideOf = async (n) => {
  const { add } = await offlineClient(n, { storage: `queue-${n}` });
  // The database runs each request in a turn of its own, and a client does not tell when it has stored a command.
  const turns = (count: number) => repeat(count, () => nextTurn());
  await turns(10 * n);
  const addAndStore = () => {
    add();
    return turns(30);
  };
  return { measure: steps(5, addAndStore) };
};

export const reconnect: SideOf = (n) => ({ measure: async () => timed(n, (await offlineClient(n)).send) });
