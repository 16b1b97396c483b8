import { deepStrictEqual } from 'node:assert';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { FOLDER, freshFolder } from '../durable/folder.js';
import type { Order } from '../harness/launch.js';
import { collect } from '../harness/measure.js';
import { openMemoir, RELEASES, rowsInMemoir, writeMemoir } from './memoir.js';
import { buildSqlite, writeSqlite } from './sqlite.js';

const { part, rows: size } = JSON.parse(process.argv[2]!) as Order;
const original = join(process.env[FOLDER]!, 'scheduler');
/** Has the number of events, and the rows of the store that has written the log. */
const expectedFile = `${original}.json`;

const logIn = (dir: string) => join(dir, 'log');
const databaseIn = (dir: string) => join(dir, 'events.db');

async function write() {
  await using store = await writeMemoir(logIn(original), size);
  const batches = [];
  for await (const batch of store.follow({ from: 1, erasures: 'handled' })) {
    batches.push(batch);
    if (batch.offset === store.head) break;
  }
  const events = writeSqlite(databaseIn(original), batches);
  writeFileSync(expectedFile, JSON.stringify({ events, rows: rowsInMemoir(store) }));
  return {};
}

async function build() {
  const copy = freshFolder();
  cpSync(original, copy, { recursive: true });
  collect();
  const { ms, rows } =
    part === 'sqlite' ? buildSqlite(databaseIn(copy)) : await openMemoir(logIn(copy), RELEASES[part]!);
  rmSync(copy, { recursive: true });
  const expected = JSON.parse(readFileSync(expectedFile, 'utf8')) as { events: number; rows: unknown };
  deepStrictEqual(rows, expected.rows);
  return { ms, perSecond: (1000 * expected.events) / ms };
}

console.log(JSON.stringify({ figures: await (part === 'write' ? write() : build()) }));
process.exit(0);
