import { deepStrictEqual } from 'node:assert';
import { join } from 'node:path';

import { FOLDER } from '../durable/folder.js';
import type { Order } from '../harness/launch.js';
import { modeOf } from '../harness/mode.js';
import { SQLITE } from '../harness/peer-titles.js';
import type { Times } from '../harness/warm-up.js';
import { replayMemoir, writeMemoir } from './memoir.js';
import { expectedRevenue } from './shop.js';
import { replaySqlite, writeSqlite } from './sqlite.js';

const { part, peer, rows: transactions } = JSON.parse(process.argv[2]!) as Order & { readonly peer: string };
const dir = join(process.env[FOLDER]!, 'shop');
const file = `${dir}.db`;

async function write(): Promise<Times> {
  writeSqlite(file, transactions);
  await writeMemoir(dir, transactions);
  return {};
}

async function replay(): Promise<Times> {
  const { ms, rows } = peer === SQLITE ? replaySqlite(file) : await replayMemoir(dir, modeOf(peer));
  deepStrictEqual(new Map(Array.from(rows, (row) => [row.customer, row])), expectedRevenue(transactions));
  return { ms, perSecond: (1000 * transactions) / ms };
}

console.log(JSON.stringify({ figures: await (part === 'write' ? write() : replay()) }));
process.exit(0);
