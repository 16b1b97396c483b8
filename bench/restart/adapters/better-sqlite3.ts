import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';

import { openSqlite, SCHEMA, type Database } from '../../peers/adapters/better-sqlite3.js';
import type { Row } from '../../peers/rows.js';
import type { Peer } from '../cases.js';
import { addTo, checksumOfTasks, checksumOfTotals, pathOf, readLines, type Payment } from '../data.js';

const INDEXES = ['id', 'namespace, name', 'status, id', 'priority, id'];
/** The last updates have a transaction each. They fill the WAL, which SQLite checkpoints at 1,000 pages. */
const SINGLE_UPDATES = 1000;

/** Keeps the connection from being collected, which would close it before the kill. */
const unclosed: Database[] = [];

const connect = (folder: string): Database => openSqlite(join(pathOf(folder), 'data.db'));

function beginWriting(folder: string): Database {
  mkdirSync(pathOf(folder), { recursive: true });
  const database = connect(folder);
  for (const setting of ['journal_mode=WAL', 'synchronous=OFF', 'cache_size=-1000000']) database.pragma(setting);
  database.exec('begin');
  return database;
}

function writeEvents(): void {
  const database = beginWriting('sqlite-events');
  database.exec('create table events(offset integer primary key, at int, type text, data text)');
  const insert = database.prepare('insert into events values(?, ?, ?, ?)');
  readLines('events', ({ offset, at, type, data }) => insert.run(offset, at, type, JSON.stringify(data)));
  database.exec('commit');
  database.close();
}

function writeRows(): void {
  const database = beginWriting('sqlite-snapshot');
  database.exec(SCHEMA);
  const insert = database.prepare(
    'insert into tasks values(:id, :namespace, :name, :status, :priority, :createdAt, :tags)',
  );
  readLines('rows', (row) => insert.run({ ...row, tags: JSON.stringify(row.tags) }));
  database.exec('commit');
  database.close();
}

function writeUpdates(): void {
  cpSync(pathOf('sqlite-snapshot'), pathOf('sqlite-killed'), { recursive: true });
  const database = beginWriting('sqlite-killed');
  unclosed.push(database);
  const update = database.prepare(
    'update tasks set status = :status, priority = :priority, createdAt = :createdAt where id = :id',
  );
  const updates: Row[] = [];
  readLines('updates', (row) => updates.push(row));
  for (const row of updates.slice(0, -SINGLE_UPDATES)) update.run(row);
  database.exec('commit');
  database.pragma('wal_checkpoint(truncate)');
  for (const row of updates.slice(-SINGLE_UPDATES)) update.run(row);
}

/** SQLite with the items of the JSON lines. It loads no rows when it opens. */
export const sqlite: Peer = {
  write() {
    writeEvents();
    writeRows();
    writeUpdates();
  },
  open() {
    // The first connection loads the native code, and no peer's time includes its imports.
    openSqlite(':memory:').close();
    const begin = performance.now();
    const database = connect('copy');
    const firsts = INDEXES.map((key) => database.prepare(`select * from tasks order by ${key} limit 1`).get() as Row);
    const ms = performance.now() - begin;
    const rows = database.prepare('select priority, createdAt from tasks').iterate() as Iterable<Row>;
    return { ms, answer: [...firsts.map(({ id }) => id), checksumOfTasks(rows)] };
  },
  replay() {
    const database = connect('copy');
    const begin = performance.now();
    const totals = new Map<string, Payment>();
    const events = database.prepare('select * from events order by offset').iterate() as Iterable<{ data: string }>;
    for (const { data } of events) addTo(totals, JSON.parse(data) as Payment);
    const ms = performance.now() - begin;
    return { ms, answer: [checksumOfTotals(totals.values())] };
  },
};
