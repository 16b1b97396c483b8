import { z } from 'zod';

import { createStore, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { serve, sessionTables } from 'memoir/server';

const Account = z.object({ id: z.number(), owner: z.string(), cents: z.number() });
const tables = { accounts: table(Account, { primaryKey: 'id', indexes: { byOwner: ['owner'] } }) };

const Transfer = z.object({ from: z.number(), to: z.number(), cents: z.number() });
export const commands = {
  transfer: commandOn(tables)(Transfer, (tx, { from, to, cents }) => {
    tx.accounts.update(from, { cents: tx.accounts.getOrThrow(from).cents - cents });
    tx.accounts.update(to, { cents: tx.accounts.getOrThrow(to).cents + cents });
  }),
};

export const OPTIONS = { tables: { ...tables, ...sessionTables() }, mode: 'production', keep: 'all' } as const;

export function createBank(accounts: number) {
  const store = createStore(OPTIONS);
  for (let first = 0; first < accounts; first += 1000) {
    store.transact((tx) => {
      for (let id = first; id < Math.min(first + 1000, accounts); id++)
        tx.accounts.insert({ id, owner: `owner-${id}`, cents: 0 });
    });
  }
  return store;
}

export interface Traffic {
  /** The number of accounts. */
  readonly rows: number;
  readonly commands: number;
  readonly perRequest: number;
  readonly record: boolean;
}

/** Prepares the requests of one client. Returns a function that passes them to a server, without a network. */
export function prepareTraffic(store: ReturnType<typeof createBank>, traffic: Traffic): () => Promise<void> {
  const { rows, perRequest, record } = traffic;
  const limits = { requestsPerSecond: 1e9, commandsPerSecond: 1e9 };
  const handler = serve(store, { commands, record, limits, authenticate: () => ({ user: { id: 'ada' } }) });
  const transfer = (sequence: number) => {
    const from = (sequence * 7919) % rows;
    return { sequence, name: 'transfer', input: { from, to: (from + 1) % rows, cents: 5 } };
  };
  const bodies: string[] = [];
  for (let confirmed = 0; confirmed < traffic.commands; confirmed += perRequest) {
    const length = Math.min(perRequest, traffic.commands - confirmed);
    const list = Array.from({ length }, (_, i) => transfer(confirmed + 1 + i));
    bodies.push(JSON.stringify({ client: 'c81d4e2e', confirmed, commands: list }));
  }
  const headers = { 'content-type': 'application/json' };
  return async () => {
    for (const body of bodies) {
      const response = await handler(new Request('http://localhost/commands', { method: 'POST', headers, body }));
      const answer = await response.text();
      if (!response.ok || answer.includes('rejected')) throw new Error(answer);
    }
  };
}
