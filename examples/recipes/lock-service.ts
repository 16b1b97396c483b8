/** Locks with sessions and fencing tokens, and values with versions. See examples/recipes/locks.md. */
import { MemoirError, table, type View } from 'memoir';
import { commandOn, Rejection } from 'memoir/commands';
import type { ClusterNode } from 'memoir/fsm';
import { sessionTables } from 'memoir/server';
import * as z from 'zod';

const Session = z.object({ id: z.string(), ttlMs: z.int().positive(), until: z.number() });
const Lock = z.object({ name: z.string(), session: z.string(), token: z.number() });
const Value = z.object({ key: z.string(), value: z.string(), version: z.number() });
const sessions = table(Session, { primaryKey: 'id', expires: 'until' });
export const tables = {
  sessions,
  locks: table(Lock, {
    primaryKey: 'name',
    references: { session: { fields: ['session'], to: () => sessions, onDelete: 'cascade' } },
  }),
  values: table(Value, { primaryKey: 'key' }),
  ...sessionTables(), // for commands with an id
};

const command = commandOn(tables);
export const commands = {
  open: command(Session.omit({ until: true }), (tx, { id, ttlMs }) => {
    tx.sessions.insert({ id, ttlMs, until: tx.at + ttlMs });
  }),
  renew: command(z.string(), (tx, id) => {
    tx.sessions.update(id, { until: tx.at + tx.sessions.getOrThrow(id).ttlMs });
  }),
  close: command(z.string(), (tx, id) => void tx.sessions.delete(id)),
  // Returns the lock, whichever session holds it.
  acquire: command(Lock.omit({ token: true }), (tx, { name, session }, { index }) => {
    tx.sessions.getOrThrow(session);
    return tx.locks.get(name) ?? tx.locks.insert({ name, session, token: index });
  }),
  // Takes the version that the caller has read, or 0 for a new key, and returns the next one.
  compareAndSet: command(Value, (tx, { key, value, version }, { index }) => {
    if ((tx.values.get(key)?.version ?? 0) !== version) throw new Rejection('Changed', `${key} has changed`);
    return tx.values.put({ key, value, version: index }).version;
  }),
};

type Node = ClusterNode<typeof tables, typeof commands>;

export async function* follow<A>(node: Node, query: (db: View<typeof tables>) => A, signal: AbortSignal) {
  let last: { since: number; lineage: string } | undefined;
  for (;;) {
    try {
      const { index, lineage, value } = await node.watch(query, { ...last, timeoutMs: 30_000, signal });
      last = { since: index, lineage };
      yield value;
    } catch (error) {
      signal.throwIfAborted();
      const reason = error instanceof MemoirError ? error.reason : undefined;
      if (reason !== 'NoLeader' && reason !== 'ReleaseInactive') throw error;
    }
  }
}

type Work<A> = (token: number, lost: AbortSignal) => Promise<A>;

export async function withLock<A>(node: Node, name: string, ttlMs: number, work: Work<A>): Promise<A> {
  const session = crypto.randomUUID();
  const lost = new AbortController();
  const options = { timeoutMs: ttlMs / 3 };
  await node.run('open', { id: session, ttlMs }, options);
  let isHeld = false;
  async function renew(): Promise<void> {
    await node.run('renew', session, options);
    // An operator's command or a restore can take the lock from a live session.
    if (isHeld && node.store.read((db) => db.locks.get(name)?.session) !== session) throw new Error(`${name} is lost`);
  }
  const renewal = setInterval(() => void renew().catch((error: unknown) => lost.abort(error)), ttlMs / 3);
  try {
    for (;;) {
      const { value: lock } = await node.run('acquire', { name, session }, options);
      lost.signal.throwIfAborted();
      isHeld = lock.session === session;
      if (isHeld) return await work(lock.token, lost.signal);
      for await (const token of follow(node, (db) => db.locks.get(name)?.token, lost.signal))
        if (token !== lock.token) break;
    }
  } finally {
    clearInterval(renewal);
    await node.run('close', session, options).catch(() => undefined); // the session then expires
  }
}
