/** The releases of `node-entries.json` and of the folder `node`. It writes both to a folder that it is given. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';

import { commandOn, Rejection } from '../../../../../src/entries/commands.js';
import { openNode, type ConsensusListener, type Entry } from '../../../../../src/entries/fsm.js';
import { effects, schedule, table } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { localCluster } from '../../../../../src/tools/testing/local-cluster.js';

const events = { Overdue: t.strict({ id: t.string }) };
const Job = t.strict({ id: t.string, title: t.string, until: t.number });
const Task = t.strict({ id: t.string, name: t.string, until: t.number });
const jobs = table(Job, { primaryKey: 'id', expires: 'until' });
const tasks = table(Task, {
  primaryKey: 'id',
  expires: 'until',
  aliases: ['jobs'],
  fields: { name: { aliases: ['title'] } },
  indexes: { byName: { on: ['name'], unique: true } },
});

export const first = {
  tables: { jobs },
  events,
  effects: [effects({ name: 'timeouts', events, on: { Overdue: () => undefined } })],
  commands: {
    add: commandOn({ jobs }, events)(t.tuple([t.string, t.number]), (tx, [id, ms]) => {
      if (tx.jobs.has(id)) throw new Rejection('Taken', id);
      schedule(tx, 'Overdue', { id }, { at: tx.at + 10 });
      return [tx.jobs.insert({ id, title: `job ${id}`, until: tx.at + ms }), 1n, new Date(0), Uint8Array.of(1), null];
    }),
  },
};

export const second = {
  ...first,
  release: 2,
  previous: first,
  tables: { tasks },
  commands: { remove: commandOn({ tasks }, events)(t.string, (tx, id) => void tx.tasks.delete(id)) },
};

/** A cluster of one member, which records the entries that it delivers. */
export function recordingCluster() {
  const cluster = localCluster();
  const entries = new Map<number, Entry>();
  const record = (listener: ConsensusListener): ConsensusListener => ({
    ...listener,
    apply(given) {
      for (const entry of given) entries.set(entry.index, entry);
      return listener.apply(given);
    },
  });
  const consensus = { start: (listener: ConsensusListener) => cluster.member('a').start(record(listener)) };
  const recorded = () =>
    [...entries.values()].map(({ data, ...rest }) => ({ ...rest, data: Buffer.from(data).toString('base64') }));
  return { cluster, consensus, recorded };
}

async function write(dir: string): Promise<void> {
  const { consensus, recorded } = recordingCluster();
  const options = { consensus, environment: 'golden', log: fileLog({ dir: join(dir, 'node') }) };
  const checked = () => new Promise((resolve) => setTimeout(resolve, 1500));
  const old = await openNode({ ...first, ...options });
  const { index } = await old.run('add', ['a', 1e14]);
  await Promise.allSettled([old.run('add', ['a', 0]), old.run('add', ['b', 1e14]), old.run('add', ['brief', 50])]);
  await old.deleteHistory(index);
  await checked();
  await old.close();
  const node = await openNode({ ...second, ...options });
  await node.run('remove', 'a');
  await checked();
  const golden = { hash: node.stateHash(), oldest: index, entries: recorded() };
  writeFileSync(join(dir, 'node-entries.json'), `${JSON.stringify(golden, undefined, 2)}\n`);
  await node.close();
}

if (process.argv[1] === import.meta.filename) await write(process.argv[2]!);
