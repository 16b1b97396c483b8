/** Writes the folder `erased-node-3` to the path that it is given. */
import * as t from 'io-ts';

import { commandOn } from '../../../../../src/entries/commands.js';
import { openNode } from '../../../../../src/entries/fsm.js';
import { table } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { localCluster } from '../../../../../src/entries/testing.js';

const Job = t.strict({ id: t.string, name: t.string });
const tables = { jobs: table(Job, { primaryKey: 'id' }) };

export const erasing = { tables, commands: { add: commandOn(tables)(Job, (tx, job) => void tx.jobs.put(job)) } };

if (process.argv[1] === import.meta.filename) {
  const log = fileLog({ dir: process.argv[2]! });
  await using node = await openNode({ ...erasing, consensus: localCluster().member('a'), log });
  for (const id of ['a', 'b']) await node.run('add', { id, name: `${id}@example.org` });
  const rows = ['a', 'b'].map((key) => ({ table: 'jobs', key }) as const);
  await node.erase(rows, { fields: { name: 'erased' } });
}
