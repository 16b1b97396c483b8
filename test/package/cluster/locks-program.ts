// A node whose worker takes the lock of the recipe again and again, and increments a value while it holds it.
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import type { MemoirError } from 'memoir';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { hashicorpRaft, type RaftOptions } from 'memoir/raft';

import { commands, tables, withLock } from '../../../examples/recipes/lock-service.js';
import { answerCalls, reporter } from './answer-calls.js';

/** The argument of the process, as JSON. */
export interface LocksOrder {
  readonly raft: RaftOptions;
  /** The file to which all workers append their steps. */
  readonly journal: string;
}

/** What a worker does with the lock. All processes read the same clock. */
export type Step = { readonly node: string; readonly token: number; readonly at: number } & (
  | { readonly kind: 'enter'; /** When its session expires, unless it is renewed. */ readonly until: number }
  | { readonly kind: 'leave'; readonly written: number | 'Changed' | 'unknown' }
);

const TTL_MS = 2400;
const TRANSIENT: readonly string[] = ['LogRefused', 'OutcomeUnknown', 'RowNotFound'];

const { raft, journal } = JSON.parse(process.argv[2]!) as LocksOrder;
const onError = reporter(raft.id);
const consensus = hashicorpRaft({ ...raft, dir: join(raft.dir, 'raft') });
const log = fileLog({ dir: join(raft.dir, 'store') });
const node = await openNode({ tables, commands, consensus, log, onError });

/** The id of the worker's session, which `withLock` keeps to itself. */
let session = '';
const run = node.run.bind(node);
node.run = (name, input, options) => {
  if (name === 'open') session = (input as { readonly id: string }).id;
  return run(name, input, options);
};

/** Set while the test wants the worker to keep the lock until it has lost it. */
let onHolding: ((token: number) => void) | undefined;

async function work(token: number, lost: AbortSignal): Promise<void> {
  const note = (step: object) =>
    appendFileSync(journal, `${JSON.stringify({ node: raft.id, token, at: Date.now(), ...step })}\n`);
  const { until, counter } = await node.read((db) => {
    // The session is not looked up through the lock, which another holder could have overwritten.
    return { until: db.sessions.get(session)?.until ?? 0, counter: db.values.get('counter') };
  });
  note({ kind: 'enter', until });
  const keepsLock = onHolding !== undefined;
  onHolding?.(token);
  onHolding = undefined;
  await sleep(keepsLock ? 600_000 : 20, undefined, { signal: lost }).catch(() => undefined);
  const written = Number(counter?.value ?? 0) + 1;
  const input = { key: 'counter', value: String(written), version: counter?.version ?? 0 };
  const outcome = await node.run('compareAndSet', input).then(
    () => written,
    ({ code }: { readonly code: string }) => (code === 'Changed' ? code : 'unknown'),
  );
  note({ kind: 'leave', written: outcome });
}

const calls = {
  leader: () => node.status().leader,
  counter: () => node.read((db) => Number(db.values.get('counter')?.value), { timeoutMs: 60_000 }),
  /** Resolves with the token when the worker holds the lock. */
  keepLock: () => new Promise<number>((resolve) => (onHolding = resolve)),
};
export type LocksCalls = typeof calls;
answerCalls(calls);

for (; ; await sleep(Math.random() * 100))
  await withLock(node, 'counter', TTL_MS, work).catch((error: MemoirError) => {
    if (!TRANSIENT.includes(error.code)) onError(error);
  });
