/**
 * Writes `switched-9.json`: the entries of `switched-8.json`, one with the mark of version 2 that comes too early, the
 * switch to that version, a marked entry after it, and a snapshot in format 9.
 *
 *     npx tsx test/compatibility/golden/generators/nodes/switched-9.ts FOLDER
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { createFsm } from '../../../../../src/entries/fsm.js';
import earlier from '../../switched-8.json' with { type: 'json' };
import { program } from './rules-e1a2723.js';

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
writeFileSync(join(process.argv[2]!, 'switched-9.json'), `${JSON.stringify(content, undefined, 2)}\n`);
