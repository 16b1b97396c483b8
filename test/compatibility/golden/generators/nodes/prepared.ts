/** The releases of `prepared-entries.json`. It writes that file to an empty folder that it is given. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';

import { commandOn } from '../../../../../src/entries/commands.js';
import { openNode } from '../../../../../src/entries/fsm.js';
import { projection, table } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { recordingCluster } from './node.js';

const Job = t.strict({ id: t.string });
const tables = { jobs: table(Job, { primaryKey: 'id' }) };
const events = { Cancelled: Job };
const first = { tables, events, commands: { add: commandOn(tables, events)(Job, (tx, job) => void tx.jobs.put(job)) } };
const cancelled = projection({
  name: 'cancelled',
  events,
  tables: { cancelled: table(Job, { primaryKey: 'id' }) },
  on: { Cancelled: (tx, { data }) => void tx.cancelled.put(data) },
});

export const rebuilt = { ...first, release: 2, previous: first, projections: [cancelled], rebuild: 'online' } as const;

async function write(dir: string): Promise<void> {
  const { consensus, recorded } = recordingCluster();
  const options = { consensus, environment: 'golden', log: fileLog({ dir: join(dir, 'node') }) };
  const old = await openNode({ ...first, ...options });
  const { offset } = await old.run('add', { id: 'a' });
  await old.undo(offset, { compensate: (tx) => tx.emit('Cancelled', { id: 'a' }, { stream: 'job-a' }) });
  await old.close();
  await using node = await openNode({ ...rebuilt, ...options });
  await node.waitForRebuilds();
  const golden = { hash: node.stateHash(), entries: recorded() };
  writeFileSync(join(dir, 'prepared-entries.json'), `${JSON.stringify(golden, undefined, 2)}\n`);
}

if (process.argv[1] === import.meta.filename) await write(process.argv[2]!);
