import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it, vi } from 'vitest';

import { commandOn } from '../../../../../src/entries/commands.js';
import type { ConsensusPlan } from '../../../../../src/entries/fsm.js';
import { readAt } from '../../../../../src/entries/index.js';
import { ANNOUNCEMENTS } from '../../../../../src/fsm/host/consensus.js';
import { toJson } from '../../../../../src/fsm/host/envelope.js';
import { hashesOf, idsOf, Job, testCluster, v1, type TestNode } from '../../../../support/state-machines/nodes.js';

const add = commandOn(v1.tables)(Job, (tx, { id }) => tx.jobs.insert({ id, name: 'rerun' }).id);
const changed = { ...v1, commands: { ...v1.commands, add } };
const namesOf = (node: TestNode) => node.read((db) => [...db.jobs.scan()].map(({ name }) => name).join());

async function withJobs({ hasOldSnapshot = false, options = {} } = {}) {
  const made = testCluster({ hasFolders: true });
  const n1 = await made.open('n1', { ...v1, ...options });
  const n2 = await made.open('n2', { ...v1, ...options });
  const first = await n1.run('add', { id: 'a', name: 'first' });
  if (hasOldSnapshot) await n1.consensus.compact(first.index);
  await n2.run('add', { id: 'b', name: 'second' });
  // The clock has a resolution of 1 ms.
  made.skews.set('new', 2);
  return { ...made, n1, n2, first };
}

/** A member as in another process, whose leader refuses some requests until `lift` is called. */
function refusing(plan: ConsensusPlan, text: string) {
  let isLifted = false;
  const refuse = vi.fn(() => Promise.resolve(toJson({ error: { code: 'LogRefused', message: 'later' } })));
  const start: ConsensusPlan['start'] = async (listener) => {
    const consensus = await plan.start(listener);
    const requestLeader = (request: Uint8Array) =>
      !isLifted && Buffer.from(request).includes(text) ? refuse() : consensus.requestLeader(request);
    return { ...consensus, requestLeader, [ANNOUNCEMENTS]: undefined };
  };
  const whenRefused = () => expect.poll(() => refuse.mock.calls.length, { timeout: 10_000 }).toBeGreaterThan(0);
  return { start, whenRefused, lift: () => void (isLifted = true) };
}

describe.each([false, true])('a new node (the log begins with a snapshot: %s)', (hasOldSnapshot) => {
  it('copies state and history instead of rerunning old commands, and keeps both on restart', async () => {
    const { open, n1, first, errors } = await withJobs({ hasOldSnapshot });
    const compact = vi.spyOn(n1.consensus, 'compact');
    const node = await open('new', changed);
    if (hasOldSnapshot) await node.waitForRelease();
    expect(node.store.now().jobs.get('b')?.name).toBe('second');
    await node.run('count', null);
    await node.close();
    const again = await open('new', changed);
    expect(await readAt(again.store, first.offset, (db) => db.jobs.size)).toBe(1);
    expect([(await hashesOf(n1, again)).size, errors, compact.mock.calls]).toEqual([1, [], []]);
  });

  it('copies at its next start if it stops during the copy', async () => {
    const { open, cluster, root } = await withJobs({ hasOldSnapshot });
    const plan = refusing(cluster.member('new'), '"from"');
    const stuck = await open('new', changed, plan);
    await plan.whenRefused();
    expect([stuck.status().state, existsSync(join(root, 'new/history.tmp'))]).toEqual(['starting', true]);
    await stuck.close();
    expect(await namesOf(await open('new', changed))).toBe('first,second');
  });
});

it.each([
  ['n2', '"snapshot"'],
  ['n2', '"from"'],
  ['new', 'find-head'],
])('a new node still copies the state if %s is elected before its %s request', async (leader, text) => {
  const { open, cluster, errors } = await withJobs();
  const plan = refusing(cluster.member('new'), text);
  const node = await open('new', changed, plan);
  await plan.whenRefused();
  cluster.elect(leader);
  plan.lift();
  expect([await namesOf(node), errors]).toEqual(['first,second', []]);
});

it('applies no old entry to a backup that is restored while it joins', async () => {
  const { open, cluster, n1 } = await withJobs();
  const backup = await n1.store.snapshot().toBytes();
  await n1.run('remove', 'a');
  const plan = refusing(cluster.member('new'), 'find-head');
  const node = await open('new', v1, plan);
  await n1.restore(backup);
  await n1.run('count', null);
  plan.lift();
  expect([await idsOf(node), (await hashesOf(n1, node)).size]).toEqual([['a', 'b'], 1]);
});

it('applies the log if the leader has no folder', async () => {
  const { open, cluster, errors } = await withJobs({ options: { ...v1, log: undefined } });
  const plan = refusing(cluster.member('new'), 'find-head');
  plan.lift();
  const node = await open('new', v1, plan);
  expect([await namesOf(node), node.store.retainedFrom, errors]).toEqual(['first,second', 1, []]);
});

it('applies the log if all folders are empty', async () => {
  const { open, n1, n2, errors } = await withJobs({ options: { ...v1, log: undefined } });
  await Promise.all([n1.close(), n2.close()]);
  const nodes = await Promise.all([open('n1'), open('n2')]);
  expect([await Promise.all(nodes.map(namesOf)), errors]).toEqual([['first,second', 'first,second'], []]);
});
