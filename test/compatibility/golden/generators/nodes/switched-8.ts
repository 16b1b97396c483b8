/**
 * Writes `switched-8.json`: a machine's entries of 0.12, a marked one that comes too early, the switch of rules, a
 * marked one after it, and a snapshot in format 8.
 *
 *     npx tsx test/compatibility/golden/generators/nodes/switched-8.ts FOLDER
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { createFsm } from '../../../../../src/entries/fsm.js';
import golden from '../../rules-e1a2723.json' with { type: 'json' };
import { program } from './rules-e1a2723.js';

const fsm = createFsm({ ...program(), lineage: 'golden' });
const entries: object[] = [];

function propose(data: Uint8Array): void {
  const entry = { index: entries.length + 1, term: 1, data };
  fsm.apply(entry);
  entries.push({ ...entry, data: Buffer.from(data).toString('base64') });
}

const early = fsm.encode('fill', null);
for (const { data } of golden.machines[0]!.entries.slice(0, 2)) propose(Buffer.from(data, 'base64'));
propose(early);
for (const data of fsm.setupEntries({ upgrade: true })) propose(data);
propose(fsm.encode('fill', null));
const snapshot = Buffer.from(await fsm.store.snapshot().toBytes()).toString('base64');
const content = { entries, snapshot, stateHash: fsm.stateHash() };
writeFileSync(join(process.argv[2]!, 'switched-8.json'), `${JSON.stringify(content, undefined, 2)}\n`);
