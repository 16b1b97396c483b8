// A node in a process of its own. It serves HTTP, and its parent calls `calls` with messages.
import { appendFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';

import { effects, listTimers, projection } from 'memoir';
import { openControlSocket } from 'memoir/control';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { hashicorpRaft, type RaftOptions } from 'memoir/raft';
import { serve } from 'memoir/server';
import { nodeHandler } from 'memoir/server/node';

import { answerCalls, reporter } from './answer-calls.js';
import { events, noteCommands, settings, v1, v2, v3 } from './releases.js';

/** The argument of the process, as JSON. */
export interface Order {
  /** The newest release of the program, and the previous one, if it has one. */
  readonly releases: readonly [number, number?];
  readonly raft: Omit<RaftOptions, 'dir'>;
  readonly activation?: 'manual';
  readonly onDivergence?: 'continue' | 'stop' | undefined;
  /** Parks the timers of jobs whose ids begin with `broken`. The error of c differs. */
  readonly parksTimers?: boolean | undefined;
  readonly dir: string;
  readonly port: number;
  /** The file to which the effect appends the ids of jobs. */
  readonly inbox: string;
}

const {
  releases,
  raft,
  dir,
  port,
  inbox,
  onDivergence,
  parksTimers,
  activation = 'automatic',
} = JSON.parse(process.argv[2]!) as Order;
const on = { Due: ({ data }: { readonly data: { readonly id: string } }) => appendFileSync(inbox, `${data.id}\n`) };
function refuseBroken(_tx: unknown, { data: { id } }: { readonly data: { readonly id: string } }): void {
  if (id.startsWith('broken')) throw new Error(raft.id === 'c' ? 'new words' : 'old words');
}
const parking = () =>
  projection({ name: 'parking', events, tables: { parking: v1.tables.notes }, on: { Due: refuseBroken } });
// The releases are chosen at run time, so all get the types of one.
const [newest, previous] = releases.map((number) => ({
  ...([v1, v2, v3][number! - 1] as unknown as typeof v2),
  effects: [effects({ name: 'inbox', events, on })],
  ...((parksTimers === true && { projections: [parking()] }) as object),
}));

const onError = reporter(raft.id);
const log = fileLog({ dir: join(dir, 'store') });
const consensus = hashicorpRaft({ ...raft, dir: join(dir, 'raft') });
const optional = {
  ...(previous && { previous }),
  ...(onDivergence && { onDivergence }),
};
const node = await openNode({ ...newest!, ...optional, activation, consensus, log, environment: 'test', onError });
const handler = serve(node, {
  commands: noteCommands,
  access: { notes: { read: true, past: true } },
  authenticate: () => ({ user: { id: 'ada' } }),
  onError,
});
createServer(nodeHandler(handler)).listen(port, '127.0.0.1');

function readRows() {
  const release = node.previous ?? node;
  return release.read((db) => ({ jobs: [...db.jobs.scan()], notes: [...db.notes.scan()] }), { timeoutMs: 60_000 });
}

const calls = {
  status: () => node.status(),
  openControlSocket: async () => void (await openControlSocket(node, { dir: join(dir, 'store') })),
  raftStatus: () => node.consensus.status(),
  transferLeadership: (to?: string) => node.consensus.transferLeadership(to),
  blockHandover(isBlocked: boolean) {
    node.consensus.transferLeadershipTo = (id) =>
      isBlocked ? Promise.reject(new Error('blocked')) : node.consensus.transferLeadership(id);
  },
  miscount: (step = 100) => void (settings.step = step),
  compact: () => node.consensus.compact(node.appliedIndex),
  remove: (id: string) => node.consensus.remove(id),
  run: (name: keyof typeof noteCommands, id: string) => node.run(name, id, { timeoutMs: 60_000 }),
  add(id: string, timeoutMs: number) {
    const [release, number] = node.previous ? [node.previous, releases[1]] : [node, releases[0]];
    return release.run('add', (number === 1 ? id : { id, weight: 2 }) as never, { timeoutMs });
  },
  increment: async (id: string, timeoutMs = 60_000) => (await node.run('note', id, { timeoutMs })).value,
  count: (id: string, timeoutMs: number) => node.read((db) => db.notes.get(id)?.runs ?? 0, { timeoutMs }),
  watch: (id: string, options: { since?: number; timeoutMs: number }) =>
    node.watch((db) => db.notes.get(id)?.runs ?? 0, options),
  localCount: (id: string) => node.store.read((db) => db.notes.get(id)?.runs ?? 0),
  rows: () =>
    readRows().catch((error: unknown) => {
      if ((error as { readonly reason?: string }).reason !== 'ReleaseInactive') throw error;
      return readRows(); // the activation has overtaken the first read
    }),
  hash: () => ({ index: node.appliedIndex, hash: node.stateHash() }),
  jobsAt: async (index: number) => [...(await node.store.asOf(node.offsetOf(index))).jobs.scan()],
  deleteHistory: (before: number) => node.deleteHistory(before),
  erase: (key: string) => node.erase({ table: 'notes', key }),
  repair: () => node.repair(),
  parkedErrors: () => node.read((db) => listTimers(db, { parked: true }).map(({ parked }) => parked?.error)),
  resumeEffect: () => node.effects.resume('inbox', { from: 'latest' }),
  backUp: async (to: string) => void (await log.updateBackup(to)),
  restore: (from: string) => node.restore(fileLog({ dir: from })),
};
export type Calls = typeof calls;

process.on('SIGTERM', () => {
  handler.close();
  void node.close().then(() => process.exit(0));
});
answerCalls(calls);
