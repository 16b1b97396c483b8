// A node in a process of its own. It serves HTTP, and its parent calls `calls` with messages.
import { appendFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';

import { effects } from 'memoir';
import { openControlSocket } from 'memoir/control';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { hashicorpRaft, type RaftOptions } from 'memoir/raft';
import { serve } from 'memoir/server';
import { nodeHandler } from 'memoir/server/node';

import { answerCalls, reporter } from './answer-calls.js';
import { events, noteCommands, v1, v2, v3 } from './releases.js';

/** The argument of the process, as JSON. */
export interface Order {
  readonly release: number;
  readonly raft: Omit<RaftOptions, 'dir'>;
  readonly dir: string;
  readonly port: number;
  /** The file to which the effect appends the ids of jobs. */
  readonly inbox: string;
}

const { release, raft, dir, port, inbox } = JSON.parse(process.argv[2]!) as Order;
const on = { Due: ({ data }: { readonly data: { readonly id: string } }) => appendFileSync(inbox, `${data.id}\n`) };
// The release is chosen at run time, so all get the types of one.
const definitions = [v1, v2, v3][release - 1] as unknown as typeof v2;

const onError = reporter(raft.id);
const log = fileLog({ dir: join(dir, 'store') });
const consensus = hashicorpRaft({ ...raft, dir: join(dir, 'raft') });
const node = await openNode({
  ...definitions,
  effects: [effects({ name: 'inbox', events, on })],
  consensus,
  log,
  stateHash: true,
  environment: 'test',
  onError,
});
const handler = serve(node, {
  commands: noteCommands,
  access: { notes: { read: true, past: true } },
  authenticate: () => ({ user: { id: 'ada' } }),
  onError,
});
createServer(nodeHandler(handler)).listen(port, '127.0.0.1');

const calls = {
  status: () => node.status(),
  openControlSocket: async () => void (await openControlSocket(node, { dir: join(dir, 'store') })),
  raftStatus: () => node.consensus.status(),
  transferLeadership: (to?: string) => node.consensus.transferLeadership(to),
  remove: (id: string) => node.consensus.remove(id),
  run: (name: keyof typeof noteCommands, id: string) => node.run(name, id, { timeoutMs: 60_000 }),
  add: (id: string, timeoutMs: number) =>
    node.run('add', (release === 1 ? id : { id, weight: 2 }) as never, { timeoutMs }),
  increment: async (id: string, timeoutMs = 60_000) => (await node.run('note', id, { timeoutMs })).value,
  count: (id: string, timeoutMs: number) => node.read((db) => db.notes.get(id)?.runs ?? 0, { timeoutMs }),
  watch: (id: string, options: { since?: number; timeoutMs: number }) =>
    node.watch((db) => db.notes.get(id)?.runs ?? 0, options),
  localCount: (id: string) => node.store.read((db) => db.notes.get(id)?.runs ?? 0),
  rows: () => node.read((db) => ({ jobs: [...db.jobs.scan()], notes: [...db.notes.scan()] }), { timeoutMs: 60_000 }),
  hash: () => ({ index: node.appliedIndex, hash: node.stateHash() }),
  jobsAt: async (offset: number) => [...(await node.store.asOf(offset)).jobs.scan()],
  deleteHistory: (before: number) => node.deleteHistory(before),
  erase: (key: string) => node.erase({ table: 'notes', key }),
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
