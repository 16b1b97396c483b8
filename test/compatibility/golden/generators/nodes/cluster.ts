/** The releases of `cluster-entries.json`. It writes that file to an empty folder that it is given. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import * as t from 'io-ts';

import { commandOn } from '../../../../../src/entries/commands.js';
import { openNode } from '../../../../../src/entries/fsm.js';
import { table } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { recoveryEntry } from '../../../../../src/fsm/node/replication/messages.js';
import { recordingCluster } from './node.js';

const tables = { jobs: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const command = commandOn(tables);
const recurse = (): number => 1 + recurse();
const local = {
  tables,
  commands: { add: command(t.string, (tx, id) => void tx.jobs.put({ id })), recurse: command(t.null, recurse) },
};

export const shared = { ...local, release: 2, previous: local, subscriptions: ['broker', 'search'] };

async function write(dir: string): Promise<void> {
  const { cluster, consensus, recorded } = recordingCluster();
  const options = { consensus, environment: 'golden', log: fileLog({ dir: join(dir, 'node') }) };
  /** Adds a job, and leaves time for the entries with positions and digests. */
  const openAndAdd = async (release: typeof local, id: string, rejectEntries = '') => {
    const node = await openNode({ ...release, ...options, ...({ rejectEntries } as object) });
    await node.waitForRelease();
    node.store.changes({ name: 'broker', from: 'now' }).subscribe(({ ack }) => ack());
    if (release === shared) node.store.changes({ name: 'search', initial: true }).subscribe(({ ack }) => ack());
    await node.run('add', id);
    await sleep(2500);
    return node;
  };
  await (await openAndAdd(local, 'a')).close();
  const halted = await openAndAdd(shared, 'b');
  await halted.run('recurse', null).catch(() => halted.close());
  const rejectEntries = /MEMOIR_REJECT_ENTRIES=(\S+)/.exec(halted.status().halted!)![1]!;
  await (await openAndAdd(shared, 'c', rejectEntries)).close();
  cluster.append(recoveryEntry());
  const node = await openAndAdd(shared, 'd');
  const golden = { hash: node.stateHash(), lineage: node.store.lineage, rejectEntries, entries: recorded() };
  writeFileSync(join(dir, 'cluster-entries.json'), `${JSON.stringify(golden, undefined, 2)}\n`);
  await node.close();
}

if (process.argv[1] === import.meta.filename) await write(process.argv[2]!);
