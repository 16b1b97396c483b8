import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';

import { createStore, decideOn, openStore, type Emitter } from 'memoir';
import { fileLog } from 'memoir/log/file';
import * as z from 'zod';

import { openEmmett } from '../peers/adapters/emmett.js';
import { account, type Account, type Peer } from './account.js';

const events = { Paid: z.object({ cents: z.int() }) };

/** @param dir undefined for a store in memory */
export async function memoirPeer(dir: string | undefined): Promise<Peer> {
  const options = { events };
  const store: { transact<A>(body: (tx: Emitter<typeof events>) => A): { result: A } | Promise<{ result: A }> } =
    dir === undefined
      ? createStore({ ...options, keep: 'all' })
      : await openStore({ ...options, log: fileLog({ dir, fsync: 'always' }), environment: 'bench', retain: 'all' });
  return {
    append: async (stream, all) =>
      await store.transact((tx) => all.forEach(({ type, data }) => tx.emit(type, data, { stream }))),
    pay: async (stream, cents) => (await store.transact((tx) => decideOn(tx, stream, account, cents))).result.state,
  };
}

type EventStore = Pick<ReturnType<typeof openEmmett>['store'], 'appendToStream'>;

/** The package is installed only in bench/peers, so the compiler does not find its types. */
interface Emmett {
  getInMemoryEventStore(): EventStore;
  DeciderCommandHandler(
    decider: object,
  ): (store: EventStore, id: string, command: number) => Promise<{ newState: Account }>;
}

export async function emmettPeer(dir: string | undefined): Promise<Peer> {
  const emmett = createRequire(resolve('bench/peers/package.json'))('@event-driven-io/emmett') as Emmett;
  const store = dir === undefined ? emmett.getInMemoryEventStore() : await openSynced(join(dir, 'events.db'));
  const handle = emmett.DeciderCommandHandler(account);
  return {
    append: (stream, all) => store.appendToStream(stream, all),
    pay: async (stream, cents) => (await handle(store, stream, cents)).newState,
  };
}

async function openSynced(path: string): Promise<EventStore> {
  const { connection, store } = openEmmett(path);
  await connection.query('pragma journal_mode = wal');
  await connection.query('pragma synchronous = full');
  return store;
}
