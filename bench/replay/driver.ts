import { deepStrictEqual } from 'node:assert';
import { join } from 'node:path';

import { FOLDER } from '../durable/folder.js';
import type { Order } from '../harness/launch.js';
import { EMMETT, SQLITE, UPSERTS } from '../harness/peer-titles.js';
import type { Times } from '../harness/warm-up.js';
import { rebuildWithEmmett, writeEmmett } from '../peers/adapters/emmett.js';
import { rebuildWithUpserts } from '../peers/adapters/sqlite-upserts.js';
import { replayFolder, replayMemory, writeMemoir } from './memoir.js';
import { expectedRevenue, transactionOf, type Replayed } from './shop.js';
import { replaySqlite, REVENUE, writeSqlite } from './sqlite.js';

const order = JSON.parse(process.argv[2]!) as Order & { readonly peer: string; readonly isPipeline: boolean };
const { part, peer, isPipeline, rows: transactions } = order;
const dir = join(process.env[FOLDER]!, 'shop');
const file = `${dir}.db`;
const emmettFile = `${dir}-emmett.db`;

async function write(): Promise<Times> {
  writeSqlite(file, transactions);
  await writeEmmett(emmettFile, transactions, (n) => {
    const { event, meta } = transactionOf(n);
    return { ...event, metadata: meta };
  });
  await writeMemoir(dir, transactions);
  return {};
}

function replayWithPeer(): Replayed | Promise<Replayed> {
  if (peer === SQLITE) return replaySqlite(file);
  if (peer === UPSERTS) return rebuildWithUpserts(file, REVENUE);
  if (peer === EMMETT) return rebuildWithEmmett(emmettFile, transactions, REVENUE);
  if (part === 'memory') return replayMemory(transactions, isPipeline);
  return replayFolder(dir, isPipeline);
}

async function replay(): Promise<Times> {
  const { ms, rows } = await replayWithPeer();
  deepStrictEqual(new Map(Array.from(rows, (row) => [row.customer, row])), expectedRevenue(transactions));
  return { ms, perSecond: (1000 * transactions) / ms };
}

console.log(JSON.stringify({ figures: await (part === 'write' ? write() : replay()) }));
process.exit(0);
