import { mkdirSync } from 'node:fs';
import { join } from 'node:path';

import { openStore, table } from 'memoir';
import { fileLog } from 'memoir/log/file';

import { requirePeer } from '../durable/peer.js';
import { filled, FOLDER } from '../durable/places.js';
import type { Order } from '../harness/launch.js';
import type { Measured } from '../harness/measure.js';
import type { Database, Sqlite } from '../peers/adapters/better-sqlite3.js';
import type { Row } from '../peers/rows.js';
import { rowOf } from '../scale/rows.js';
import { Task } from '../scale/tasks.js';

interface ReopenOrder extends Order {
  readonly part: 'fill' | 'open';
  readonly peer: 'memoir' | 'memoir-default' | 'better-sqlite3';
}

/** Rows per transaction while a store is filled. */
const GROUP = 10_000;

const order = JSON.parse(process.argv[2]!) as ReopenOrder;
const isMemoir = order.peer !== 'better-sqlite3';
const mode = order.peer === 'memoir' ? 'production' : 'development';
// Both modes open the same folder.
const dir = filled(process.env[FOLDER]!, isMemoir ? 'memoir' : order.peer, 0);

const openMemoir = () => {
  const tasks = table(Task, { primaryKey: 'id', indexes: { byStatus: ['status'], byPriority: ['priority'] } });
  return openStore({ tables: { tasks }, mode, log: fileLog({ dir }) });
};

function openSqlite(): Database {
  const Class = requirePeer('better-sqlite3') as Sqlite['default'];
  const database = new Class(join(dir, 'data.db'));
  for (const setting of ['journal_mode=WAL', 'cache_size=-1000000']) database.pragma(setting);
  return database;
}

/** The rows in groups of one transaction each. */
function* groups(): Iterable<readonly Row[]> {
  for (let i = 0; i < order.rows; i += GROUP)
    yield Array.from({ length: Math.min(GROUP, order.rows - i) }, (_, k) => rowOf(i + k));
}

/** Fills a store and saves a snapshot, as a program does from time to time. */
async function fillMemoir(): Promise<void> {
  const store = await openMemoir();
  for (const rows of groups()) {
    await store.transact((tx) => {
      for (const row of rows) tx.tasks.insert(row);
    });
  }
  await store.saveSnapshot();
  await store.close();
}

function fillSqlite(): void {
  const database = openSqlite();
  database.pragma('synchronous=OFF');
  database.exec(`create table tasks(
    id text primary key, namespace text, name text, status text, priority int, createdAt int, tags text
  )`);
  const insert = database.prepare('insert into tasks values(?, ?, ?, ?, ?, ?, ?)');
  for (const rows of groups()) {
    database.exec('begin');
    for (const { id, namespace, name, status, priority, createdAt, tags } of rows)
      insert.run(id, namespace, name, status, priority, createdAt, JSON.stringify(tags));
    database.exec('commit');
  }
  database.exec('create index byStatus on tasks(status); create index byPriority on tasks(priority)');
  database.close();
}

/** Opens the store, until the first answer of each index. */
async function readMemoir(): Promise<Measured> {
  const begin = performance.now();
  const store = await openMemoir();
  const view = store.now();
  const found = view.tasks.first() && view.tasks.first('byStatus') && view.tasks.first('byPriority');
  const ms = performance.now() - begin;
  if (found === undefined) throw new Error('an index is empty');
  const content = contentOf(view.tasks.scan());
  // Or the next process would find a folder that was not closed.
  await store.close();
  return { figures: { ms, ...content } };
}

/** Reads all rows into a `Map`, with the same values as in memoir. */
function readSqlite(): Measured {
  const begin = performance.now();
  const rows = new Map<string, Row>();
  for (const row of openSqlite().prepare('select * from tasks').iterate() as Iterable<Row & { tags: unknown }>) {
    row.tags = JSON.parse(row.tags as unknown as string);
    rows.set(row.id, row);
  }
  const ms = performance.now() - begin;
  return { figures: { ms, ...contentOf(rows.values()) } };
}

/** The number of rows, and a sum over their fields. */
function contentOf(rows: Iterable<Row>): { readonly count: number; readonly sum: number } {
  let [count, sum] = [0, 0];
  for (const { id, name, priority, createdAt, tags } of rows) {
    sum = (sum + id.charCodeAt(5) + name.charCodeAt(5) + priority + (createdAt % 1000) + tags.length) | 0;
    count++;
  }
  return { count, sum };
}

async function fill(): Promise<Measured> {
  mkdirSync(dir);
  await (isMemoir ? fillMemoir() : fillSqlite());
  return { figures: {} };
}

const measured = await (order.part === 'fill' ? fill() : isMemoir ? readMemoir() : readSqlite());
console.log(JSON.stringify(measured));
process.exit(0);
