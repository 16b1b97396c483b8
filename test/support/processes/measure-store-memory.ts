/**
 * Prints, as JSON, the bytes that a small store in a folder takes: in memory and on disk, open and closed. The first
 * argument is `tables`, or `features` for a store that also has an effect, a timer and an expiring table. The second
 * one is the number of stores that are opened and closed.
 */
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import * as t from 'io-ts';

import { openStore, schedule, table } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { sessionTables } from '../../../src/entries/server.js';
import { events, mailsTo } from '../effects/mail-effects.js';

const OPEN_STORES = 100;
const DAY_MS = 86_400_000;

const Item = t.strict({ id: t.string, parent: t.string, title: t.string, rank: t.number, done: t.boolean });
const items = () => table(Item, { primaryKey: 'id', indexes: { byParent: ['parent', 'rank'], byTitle: ['title'] } });
const filled = { boards: items(), cards: items(), comments: items(), labels: items() };
const tables = { ...filled, members: items(), lists: items(), files: items(), notes: items(), ...sessionTables() };
const locks = table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' });
const features = { tables: { ...tables, locks }, events, effects: [mailsTo(() => undefined)], environment: 'test' };
const hasFeatures = process.argv[2] === 'features';
const root = mkdtempSync(join(tmpdir(), 'memoir-'));

async function open(name: string) {
  const definitions = (hasFeatures ? features : { tables }) as typeof features;
  const log = fileLog({ dir: join(root, name), fsync: 'never' });
  const store = await openStore({ ...definitions, log });
  await store.transact((tx) => {
    for (const rows of [tx.boards, tx.cards, tx.comments, tx.labels])
      for (let i = 0; i < 25; i++)
        rows.put({ id: `r${i}`, parent: `p${i % 5}`, title: `t ${i}`, rank: i, done: false });
    if (!hasFeatures) return;
    tx.locks.put({ id: 'a', until: tx.at + DAY_MS });
    tx.emit('Opened', { id: 'a' });
    schedule(tx, 'Closed', { id: 'a' }, { at: tx.at + DAY_MS });
  });
  await store.transact((tx) => tx.cards.update('r1', { rank: tx.cards.count('byParent', { prefix: ['p1'] }) }));
  return store;
}

/** Creates folders, and opens each of them a second time. */
async function openAndClose(prefix: string, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await (await open(`${prefix}${i >> 1}`)).close();
}

async function liveBytes(): Promise<number> {
  for (let i = 0; i < 4; i++) {
    await setTimeout(100);
    globalThis.gc!();
  }
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

function diskBytes(name: string): number {
  return readdirSync(join(root, name)).reduce((sum, file) => sum + statSync(join(root, name, file)).size, 0);
}

const count = Number(process.argv[3]);
await openAndClose('warm', 100);
const atStart = await liveBytes();
await openAndClose('closed', count);
const afterClosing = await liveBytes();
const stores = [];
for (let i = 0; i < OPEN_STORES; i++) stores.push(await open(`open${i}`));
const memory = { open: ((await liveBytes()) - afterClosing) / OPEN_STORES, closed: (afterClosing - atStart) / count };
const whileOpen = diskBytes('open0');
await Promise.all(stores.map((store) => store.close()));
console.log(JSON.stringify({ memory, disk: { open: whileOpen, closed: diskBytes('open0') } }));
rmSync(root, { recursive: true });
