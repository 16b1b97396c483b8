import { join } from 'node:path';

import * as t from 'io-ts';
import { openStore, table, type DurableStore, type OpenOptions } from 'memoir';
import { fileLog, type FileLogOptions } from 'memoir/log/file';

import { requirePeer } from '../durable/peer.js';
import type { Database, Sqlite } from '../peers/adapters/better-sqlite3.js';

// A bank: each transaction changes the row of an account, and emits an event in its stream.

const tables = { accounts: table(t.strict({ id: t.string, cents: t.Int }), { primaryKey: 'id' }) };
const events = { Paid: t.strict({ cents: t.Int }) };

export type Bank = DurableStore<typeof tables, typeof events>;

const ACCOUNTS = 10_000;

/** The first accounts have a fixed number of transactions, spread over the whole log, however long it is. */
export const QUIET_ACCOUNTS = 100;
export const QUIET_EVENTS = 100;

/** The account of a transaction, counted from 0, in a log of a length that `QUIET_ACCOUNTS * QUIET_EVENTS` divides. */
export function accountOf(n: number, length: number): string {
  const every = length / (QUIET_ACCOUNTS * QUIET_EVENTS);
  const number = n % every === 0 ? (n / every) % QUIET_ACCOUNTS : QUIET_ACCOUNTS + (n % (ACCOUNTS - QUIET_ACCOUNTS));
  return `account-${number}`;
}

export function openBank(log: FileLogOptions, options: Pick<OpenOptions<typeof tables>, 'keep'> = {}): Promise<Bank> {
  return openStore({ ...options, tables, events, log: fileLog(log), mode: 'production' });
}

/** Commits the transactions from the head up to a number. */
export async function pay(bank: Bank, to: number, length: number, inFlight: number): Promise<void> {
  let next = bank.head;
  const client = async (): Promise<void> => {
    while (next < to) {
      const [id, cents] = [accountOf(next, length), 1 + (next++ % 1000)];
      await bank.transact((tx) => {
        tx.accounts.put({ id, cents: (tx.accounts.get(id)?.cents ?? 0) + cents });
        tx.emit('Paid', { cents }, { stream: id });
      });
    }
  };
  await Promise.all(Array.from({ length: inFlight }, client));
}

export function openEvents(dir: string): Database {
  const database = new (requirePeer('better-sqlite3') as Sqlite['default'])(join(dir, 'events.db'));
  database.pragma('journal_mode=WAL');
  return database;
}

/** The same events in SQLite, indexed by stream and position. */
export function writeEvents(dir: string, length: number): void {
  const database = openEvents(dir);
  for (const setting of ['synchronous=OFF', 'cache_size=-1000000']) database.pragma(setting);
  database.exec(
    'create table events(offset integer primary key, at int, stream text, position int, type text, data text)',
  );
  const insert = database.prepare('insert into events values(?, ?, ?, ?, ?, ?)');
  const heads = new Map<string, number>();
  database.exec('begin');
  for (let n = 0; n < length; n++) {
    const stream = accountOf(n, length);
    const position = (heads.get(stream) ?? 0) + 1;
    heads.set(stream, position);
    insert.run(n + 1, Date.now(), stream, position, 'Paid', JSON.stringify({ cents: 1 + (n % 1000) }));
  }
  database.exec('commit; create unique index byStream on events(stream, position)');
  database.close();
}
