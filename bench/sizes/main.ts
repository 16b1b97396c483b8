// Prints the bytes that a transaction adds to the log of a folder. They depend neither on the machine nor on its load.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { fileLog } from 'memoir/log/file';

import { rough, table } from '../harness/markdown.js';
import { WORKLOADS, type Workload } from './workloads.js';

const { values } = parseArgs({ options: { smoke: { type: 'boolean', default: false } } });
const TRANSACTIONS = values.smoke ? 20 : 1000;

/** The size of the log after a number of transactions, without snapshots and index files. */
async function logBytes(workload: Workload, transactions: number): Promise<number> {
  const dir = mkdtempSync(join(tmpdir(), 'memoir-sizes-'));
  try {
    const log = fileLog({ dir, fsync: 'never' });
    await workload(log, transactions);
    const { files } = await log.inspect();
    return files.reduce((sum, { kind, bytes }) => sum + (kind === 'segment' ? bytes : 0), 0);
  } finally {
    rmSync(dir, { recursive: true });
  }
}

const rows: string[][] = [];
for (const [title, workload] of Object.entries(WORKLOADS)) {
  const added = (await logBytes(workload, TRANSACTIONS)) - (await logBytes(workload, 0));
  rows.push([title, rough(added / TRANSACTIONS)]);
}
console.log(table(['a transaction that', 'adds bytes'], rows));
