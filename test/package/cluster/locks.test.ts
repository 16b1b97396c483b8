// The recipe examples/recipes/locks.md on real Raft.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, inject, it, onTestFinished } from 'vitest';

import { freePorts } from '../../support/databases/database-cluster.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { FOUNDERS, until } from './cluster.js';
import type { LocksCalls, LocksOrder, Step } from './locks-program.js';
import { RemoteNode, type Report } from './remote-node.js';

async function startWorkers() {
  const root = testFolder();
  const journal = join(root, 'journal');
  writeFileSync(journal, '');
  const ports = await freePorts(FOUNDERS.length);
  const bootstrap = Object.fromEntries(FOUNDERS.map((id, i) => [id, `127.0.0.1:${ports[i]}`]));
  const nodes = new Map<string, RemoteNode<LocksCalls>>();
  const reports: Report[] = [];
  onTestFinished(async () => {
    await Promise.all(Array.from(nodes.values(), (node) => node.stop('a crash')));
  });
  async function start(id: string): Promise<void> {
    const order: LocksOrder = { raft: { id, dir: join(root, id), address: bootstrap[id]!, bootstrap }, journal };
    const program = join(inject('installed'), 'locks-program.js');
    const node = new RemoteNode<LocksCalls>(program, order, (report) => reports.push(report));
    nodes.set(id, node);
    await node.opened;
  }
  const steps = () =>
    readFileSync(journal, 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as Step);
  /** Waits until each of the workers has incremented the counter under a higher token. */
  const untilWritten = (ids: readonly string[], after = steps().at(-1)?.token ?? 0) =>
    until(() => {
      const writers = writesIn(steps()).flatMap(({ node, token }) => (token > after ? node : []));
      expect(writers).toEqual(expect.arrayContaining([...ids]));
    });
  await Promise.all(FOUNDERS.map(start));
  return { nodes, reports, start, steps, untilWritten };
}

function writesIn(steps: readonly Step[]) {
  return steps.filter((step) => step.kind === 'leave').filter(({ written }) => typeof written === 'number');
}

/** The times for which workers could rely on the lock: until they left, or their session could have expired. */
function holdsIn(steps: readonly Step[]) {
  const left = new Map(steps.flatMap(({ kind, node, token, at }) => (kind === 'leave' ? [[node + token, at]] : [])));
  return steps
    .filter((step) => step.kind === 'enter')
    .map(({ node, token, at, until: expiry }) => ({
      token,
      from: at,
      to: Math.min(expiry, left.get(node + token) ?? expiry),
    }))
    .filter(({ from, to }) => from < to)
    .sort((a, b) => a.from - b.from);
}

it('has one holder at a time, with increasing tokens, while holders are killed and paused', async () => {
  const { nodes, reports, start, steps, untilWritten } = await startWorkers();
  for (const fault of ['a kill', 'a pause'])
    for (const isLeader of [true, false]) {
      await untilWritten(FOUNDERS);
      const leader = await nodes.get('a')!.call('leader');
      const id = FOUNDERS.find((one) => (one === leader) === isLeader) ?? 'a';
      const holder = nodes.get(id)!;
      const token = await holder.call('keepLock');
      if (fault === 'a kill') await holder.stop('a crash');
      else holder.signalWithRaftd('SIGSTOP');
      await untilWritten(
        FOUNDERS.filter((other) => other !== id),
        token,
      );
      if (fault === 'a kill') await start(id);
      else {
        // The former holder learns of its loss, and still tries to write.
        holder.signalWithRaftd('SIGCONT');
        await until(() => expect(steps()).toContainEqual(expect.objectContaining({ kind: 'leave', token })));
      }
    }
  await untilWritten(FOUNDERS);

  const all = steps();
  const tokens = all.filter(({ kind }) => kind === 'enter').map(({ token }) => token);
  expect(new Set(tokens).size, 'each token is granted once').toBe(tokens.length);
  const holds = holdsIn(all);
  console.log(`${holds.length} holds`);
  expect(holds.length).toBeGreaterThan(4 * FOUNDERS.length);
  for (const [i, next] of holds.slice(1).entries()) {
    expect(next.from, 'one holder at a time').toBeGreaterThanOrEqual(holds[i]!.to);
    expect(next.token, 'tokens increase').toBeGreaterThan(holds[i]!.token);
  }
  const written = writesIn(all).map((step) => step.written);
  expect(new Set(written).size, 'no increment is lost').toBe(written.length);
  expect(await nodes.get('a')!.call('counter')).toBeGreaterThanOrEqual(written.length);
  for (const { reason } of reports) expect(reason).toBe('NodeStale');
});
