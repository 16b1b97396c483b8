/**
 * Continues a file such as `switched-9.json`: its entries, one with the mark of the current rules that comes too early,
 * the switch to those rules, a marked entry after it, and a snapshot.
 *
 *     npx tsx test/compatibility/golden/generators/nodes/switched-again.ts EARLIER_FILE NEW_FILE
 */
import { readFileSync, writeFileSync } from 'node:fs';

import { createFsm } from '../../../../../src/entries/fsm.js';
import { program } from './rules-e1a2723.js';

const earlier = JSON.parse(readFileSync(process.argv[2]!, 'utf8')) as { entries: { data: string }[] };
const fsm = createFsm({ ...program(), lineage: 'golden' });
const entries: object[] = [];

function propose(data: Uint8Array): void {
  const entry = { index: entries.length + 1, term: 1, data };
  fsm.apply(entry);
  entries.push({ ...entry, data: data.toBase64() });
}

const early = fsm.encode('fill', null);
for (const { data } of earlier.entries) propose(Uint8Array.fromBase64(data));
propose(early);
for (const data of fsm.setupEntries({ upgrade: true })) propose(data);
propose(fsm.encode('fill', null));
const snapshot = (await fsm.store.snapshot().toBytes()).toBase64();
const content = { entries, snapshot, stateHash: fsm.stateHash() };
writeFileSync(process.argv[3]!, `${JSON.stringify(content, undefined, 2)}\n`);
