import { join } from 'node:path';

import * as t from 'io-ts';
import { openStore, table, type DurableStore } from 'memoir';
import { fileLog, type FileLogOptions } from 'memoir/log/file';

import { openSqlite, type Database } from '../peers/adapters/better-sqlite3.js';

// A bank: each transaction changes the row of an account, and emits an event in its stream.

const tables = { accounts: table(t.strict({ id: t.string, cents: t.Int }), { primaryKey: 'id' }) };
const events = { Paid: t.strict({ cents: t.Int }) };

export type Bank = DurableStore<typeof tables, typeof events>;

const ACCOUNTS = 10_000;

/** The first accounts have a fixed number of transactions, spread over the whole log, however long it is. */
export const QUIET_ACCOUNTS = 100;
export const QUIET_EVENTS = 100;

/** The account of a transaction, counted from 0, in a log of a length that `QUIET_ACCOUNTS * QUIET_EVENTS` divides. */
function accountOf(n: number, length: number): string {
  const every = length / (QUIET_ACCOUNTS * QUIET_EVENTS);
  const number = n % every === 0 ? (n / every) % QUIET_ACCOUNTS : QUIET_ACCOUNTS + (n % (ACCOUNTS - QUIET_ACCOUNTS));
  return `account-${number}`;
}

export function openBank(log: FileLogOptions): Promise<Bank> {
  return openStore({ tables, events, log: fileLog(log) });
}

/** Commits transactions until the log has this length. */
export async function pay(bank: Bank, length: number, inFlight: number): Promise<void> {
  let next = bank.head;
  const client = async (): Promise<void> => {
    while (next < length) {
      const [id, cents] = [accountOf(next, length), 1 + (next++ % 1000)];
      await bank.transact((tx) => {
        tx.accounts.put({ id, cents: (tx.accounts.get(id)?.cents ?? 0) + cents });
        tx.emit('Paid', { cents }, { stream: id });
      });
    }
  };
  await Promise.all(Array.from({ length: inFlight }, client));
}

/** The events that `pay` emits, as rows of a table. */
function* eventsOf(length: number) {
  const heads = new Map<string, number>();
  for (let n = 0; n < length; n++) {
    const stream = accountOf(n, length);
    const position = (heads.get(stream) ?? 0) + 1;
    heads.set(stream, position);
    yield { offset: n + 1, at: Date.now(), stream, position, type: 'Paid', data: { cents: 1 + (n % 1000) } };
  }
}

export function openEvents(dir: string): Database {
  const database = openSqlite(join(dir, 'events.db'));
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
  database.exec('begin');
  for (const { offset, at, stream, position, type, data } of eventsOf(length))
    insert.run(offset, at, stream, position, type, JSON.stringify(data));
  database.exec('commit; create unique index byStream on events(stream, position)');
  database.close();
}
