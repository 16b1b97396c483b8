import { strictEqual } from 'node:assert';

import { schedule, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { createFsm } from 'memoir/fsm';
import { sessionTables } from 'memoir/server';
import * as z from 'zod';

import { steps, timed, times, type SideOf } from '../side.js';

const TIMEOUT_MS = 60_000;

const jobs = table(z.object({ id: z.int(), state: z.enum(['running', 'lost']) }), { primaryKey: 'id' });
const command = commandOn({ jobs });
const timeOut = command(z.int(), (tx, id) => void tx.jobs.update(id, { state: 'lost' }));
const heartbeat = command(z.int(), (tx, id) => {
  tx.jobs.put({ id, state: 'running' });
  schedule(tx, timeOut, id, { at: tx.at + TIMEOUT_MS, key: `job-${id}` });
});

const newMachine = () =>
  createFsm({ tables: { jobs, ...sessionTables() }, commands: { heartbeat, timeOut }, lineage: 'jobs' });

/** A machine with n jobs, each of which has a timeout and the id of its first entry. */
function running(n: number) {
  const fsm = newMachine();
  const propose = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
  for (const data of fsm.setupEntries({ at: 0 })) propose(data);
  const entries = times(n, (id) => fsm.encode('heartbeat', id, { at: 0, id: `start-${id}` }));
  entries.forEach(propose);
  return { fsm, propose, entries };
}

export const timeouts: SideOf = (n) => {
  const { fsm, propose } = running(n);
  const step = (i: number) => propose(fsm.encode('heartbeat', (i * 7919) % n, { at: i + 1 }));
  return { measure: steps(500, (i) => strictEqual(step(i).status, 'accepted')) };
};

export const repeatedEntry: SideOf = (n) => {
  const { propose, entries } = running(n);
  return { measure: steps(500, (i) => strictEqual('repeated' in propose(entries[(i * 7919) % n]!), true)) };
};

export const timerEntries: SideOf = (n) => ({
  async measure() {
    const { fsm, propose } = running(n);
    const due = () => fsm.timerEntries({ at: TIMEOUT_MS });
    const time = await timed(n, () => {
      for (let entries = due(); entries.length > 0; entries = due()) entries.forEach(propose);
    });
    strictEqual(fsm.store.read((db) => [...db.jobs.scan()].filter(({ state }) => state === 'lost')).length, n);
    fsm.close();
    return time;
  },
});

export const setupEntries: SideOf = (n) => {
  const { fsm, propose } = running(n);
  return { measure: steps(100, () => Array.from(fsm.setupEntries({ at: 0 }), propose)) };
};

export const restoreBackup: SideOf = async (n) => {
  const chunks: Uint8Array[] = [];
  for await (const chunk of running(n).fsm.snapshot().persist()) chunks.push(chunk.slice());
  const backup = Buffer.concat(chunks);
  return {
    async measure() {
      const fsm = newMachine();
      const time = await timed(n, () => fsm.restoreBackup(backup, { lineage: 'restored' }));
      strictEqual(fsm.store.now().jobs.size, n);
      fsm.close();
      return time;
    },
  };
};
