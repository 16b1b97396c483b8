import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';

import { commands, follow, tables, withLock } from '../../../examples/recipes/lock-service.js';
import { commandOn } from '../../../src/entries/commands.js';
import { openNode } from '../../../src/entries/fsm.js';
import { localCluster } from '../../../src/entries/testing.js';

const TTL_MS = 3000;

afterEach(() => void vi.useRealTimers());

async function open() {
  const node = await openNode({ tables, commands, consensus: localCluster().member('a') });
  onTestFinished(() => node.close());
  return node;
}

it('keeps a lock for longer than a session lasts without renewals, and then passes it on', async () => {
  vi.useFakeTimers();
  const node = await open();
  const steps: string[] = [];
  const hold = (who: string) =>
    withLock(node, 'job', TTL_MS, async (token, lost) => {
      steps.push(`${who} enters`);
      await new Promise((resolve) => setTimeout(resolve, 2 * TTL_MS));
      steps.push(`${who} leaves`);
      expect(lost.aborted).toBe(false);
      return token;
    });
  const tokens = Promise.all([hold('ada'), hold('bob')]);
  await vi.advanceTimersByTimeAsync(5 * TTL_MS);
  const [first, second] = await tokens;
  expect(steps).toEqual(['ada enters', 'ada leaves', 'bob enters', 'bob leaves']);
  expect(second).toBeGreaterThan(first);
  expect(await node.read((db) => [db.sessions.size, db.locks.size])).toEqual([0, 0]);
});

it('frees the lock of an expired session, which can neither be renewed nor acquire a lock', async () => {
  vi.useFakeTimers();
  const node = await open();
  await node.run('open', { id: 'ada', ttlMs: TTL_MS });
  await node.run('open', { id: 'bob', ttlMs: 10 * TTL_MS });
  const acquire = (session: string, id: string) => node.run('acquire', { name: 'job', session }, { id });
  const { value: ada } = await acquire('ada', 'first');
  expect((await acquire('bob', 'second')).value).toEqual(ada);
  vi.setSystemTime(Date.now() + TTL_MS);
  await expect(node.run('renew', 'ada')).rejects.toMatchObject({ code: 'RowNotFound' });
  await expect(acquire('ada', 'third')).rejects.toMatchObject({ code: 'RowNotFound' });
  const { value: bob } = await acquire('bob', 'fourth');
  expect(bob.token).toBeGreaterThan(ada.token);
  expect(await acquire('ada', 'first')).toMatchObject({ value: ada, repeated: true });
});

it('tells the holder at its next renewal that a live session has lost the lock', async () => {
  vi.useFakeTimers();
  const revoke = commandOn(tables)(z.string(), (tx, name) => void tx.locks.delete(name));
  const consensus = localCluster().member('a');
  const node = await openNode({ tables, commands: { ...commands, revoke }, consensus });
  onTestFinished(() => node.close());
  const reason = withLock(node, 'job', TTL_MS, async (_, lost) => {
    await node.run('revoke', 'job');
    await new Promise((resolve) => setTimeout(resolve, TTL_MS / 2));
    return lost.reason as unknown;
  });
  await vi.advanceTimersByTimeAsync(TTL_MS);
  expect(await reason).toMatchObject({ message: 'job is lost' });
});

it('sets a value only at the version that the caller has read', async () => {
  const node = await open();
  const set = (value: string, version: number) => node.run('compareAndSet', { key: 'k', value, version });
  const { value: version } = await set('one', 0);
  await expect(set('two', 0)).rejects.toMatchObject({ code: 'Changed' });
  await set('three', version);
  await expect(set('four', version)).rejects.toMatchObject({ code: 'Changed' });
});

it('follows a query through a restore by passing back the lineage', async () => {
  const node = await open();
  const { value: version } = await node.run('compareAndSet', { key: 'k', value: 'saved', version: 0 });
  const backup = await node.store.snapshot().toBytes();
  const { lineage } = node.store;
  const watch = vi.spyOn(node, 'watch');
  const stop = new AbortController();
  const values = follow(node, (db) => db.values.get('k')?.value, stop.signal);
  const next = async () => (await values.next()).value;
  expect(await next()).toBe('saved');
  const [changed] = await Promise.all([next(), node.run('compareAndSet', { key: 'k', value: 'lost', version })]);
  await node.restore(backup);
  expect([changed, await next()]).toEqual(['lost', 'saved']);
  expect(watch.mock.calls.map(([, options]) => options?.lineage)).toEqual([undefined, lineage, lineage]);
  const last = next();
  stop.abort(new Error('enough'));
  await expect(last).rejects.toThrow('enough');
});
