/**
 * Writes entries of a machine that have stamps, with and without a call.
 *
 *     npx tsx test/compatibility/golden/generators/nodes/stamped.ts NEW_FILE
 */
import { writeFileSync } from 'node:fs';

import * as t from 'io-ts';

import { commandOn, sessionTables } from '../../../../../src/entries/commands.js';
import { createFsm } from '../../../../../src/entries/fsm.js';
import { table } from '../../../../../src/entries/index.js';

const tables = { orders: table(t.strict({ id: t.string, total: t.number }), { primaryKey: 'id' }), ...sessionTables() };

export function shop(total: number) {
  const order = commandOn(tables)(t.string, (tx, id) => void tx.orders.insert({ id, total }));
  return createFsm({ tables, commands: { order }, lineage: 'golden' });
}

export function written() {
  const fsm = shop(105);
  const at = Date.UTC(2027, 0, 1);
  const entries: { index: number; term: number; data: string }[] = [];
  const propose = (data: Uint8Array): void => {
    const entry = { index: 2 * entries.length + 1, term: 1, data };
    fsm.apply(entry);
    entries.push({ ...entry, data: data.toBase64() });
  };
  for (const data of fsm.setupEntries({ at })) propose(data);
  propose(fsm.encode('order', 'a', { at: at + 1 }));
  propose(fsm.encode('order', 'b', { at: at + 2, id: 'request' }));
  propose(fsm.encode('order', 'c', { at: at + 3 }));
  return { entries, stateHash: fsm.stateHash() };
}

if (process.argv[1] === import.meta.filename)
  writeFileSync(process.argv[2]!, `${JSON.stringify(written(), undefined, 2)}\n`);
