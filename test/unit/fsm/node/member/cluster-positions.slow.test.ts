import { setTimeout as sleep } from 'node:timers/promises';

import { retry } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';

import { changeConsumer, listConsumers } from '../../../../../src/entries/control.js';
import type { ConsensusListener, ConsensusPlan } from '../../../../../src/entries/fsm.js';
import { recoveryEntry } from '../../../../../src/fsm/node/replication/messages.js';
import { hashesOf, testCluster, v1, type TestNode } from '../../../../support/state-machines/nodes.js';

const named = { ...v1, environment: 'test' };
const shared = { ...named, subscriptions: ['broker', 'search'] };
const add = (node: TestNode, id: string) => node.run('add', { id, name: id });
const soon = <A>(read: () => A) => expect.poll(read, { timeout: 10_000 });
const lagOf = async (node: TestNode, name = 'broker') =>
  (await listConsumers(node.store)).find((one) => one.name === name)?.lag;

/** Records `node:key`, and markers. While it is down, it leaves messages unacknowledged. */
class Target {
  readonly got: string[] = [];
  readonly held: (() => void)[] = [];
  isDown = false;

  subscribe(node: TestNode, options: object = {}) {
    const messages = node.store.changes({ name: 'broker', from: 'now', tables: ['jobs'], ...options });
    const subscription = messages.pipe(retry({ delay: 10 })).subscribe(({ changes, marker, ack }) => {
      if (this.isDown) return void this.held.push(ack);
      this.got.push(...(marker === undefined ? changes.map(({ key }) => `${node.consensus.id}:${key}`) : [marker]));
      ack();
    });
    onTestFinished(() => subscription.unsubscribe());
    return subscription;
  }
}

/** n1 delivers, and n2 waits for the name. */
async function subscribed(options: object = {}) {
  const made = testCluster({ hasFolders: true });
  const nodes = await made.openThree(shared);
  const target = new Target();
  const first = target.subscribe(nodes[0], options);
  await add(nodes[1], 'a');
  await soon(() => target.got).toContain('n1:a');
  target.subscribe(nodes[1], options);
  await soon(() => lagOf(nodes[2])).toBe(0);
  return { ...made, nodes, target, first };
}

describe('a subscription of the cluster', () => {
  it('is delivered by one node, and the next one resumes where the last one stopped', async () => {
    const { nodes, target, errors } = await subscribed();
    await add(nodes[0], 'b');
    await soon(() => target.got).toContain('n1:b');
    await nodes[0].close();
    await add(nodes[2], 'c');
    await soon(() => target.got).toEqual(['n1:a', 'n1:b', 'n2:c']);
    expect((await hashesOf(nodes[1], nodes[2])).size).toBe(1);
    expect(errors).toEqual([]);
  });

  it('repeats what the last owner has not acknowledged', async () => {
    const { nodes, target, first } = await subscribed();
    target.isDown = true;
    await add(nodes[1], 'b');
    await soon(() => target.held).toHaveLength(1);
    first.unsubscribe();
    target.isDown = false;
    await soon(() => target.got).toEqual(['n1:a', 'n2:b']);
  });

  it('stays with its owner through a change of leader, and appends no batch', async () => {
    const { nodes, target, cluster } = await subscribed({ initial: true });
    const before = target.got.length;
    cluster.elect('n3');
    const { offset } = await add(nodes[1], 'b');
    await soon(() => nodes[2].store.consumers()[0]?.offset).toBe(offset);
    expect([target.got.slice(before), nodes[2].store.head]).toEqual([['n1:b'], offset]);
  });

  it('is taken over from a node that is cut off, which stops delivering before that', async () => {
    const { open } = testCluster({ hasFolders: true });
    const [leader, owner] = [await open('n1', shared), await open('n2', shared)];
    const target = new Target();
    target.subscribe(owner);
    await add(leader, 'a');
    await soon(() => lagOf(leader)).toBe(0);
    target.subscribe(leader);
    owner.consensus.requestLeader = () => Promise.reject(new Error('cut off'));
    await sleep(4000);
    await add(leader, 'b');
    await soon(() => target.got).toEqual(['n2:a', 'n1:b']);
  });

  it("resends all rows after a former owner's late `ack`, but not after a mere change of owner", async () => {
    const { nodes, target, first } = await subscribed({ initial: true });
    const loads = () => target.got.filter((one) => one === 'loaded').length;
    target.isDown = true;
    await add(nodes[1], 'b');
    await soon(() => target.held).toHaveLength(1);
    first.unsubscribe();
    target.isDown = false;
    await soon(() => target.got).toContain('n2:b');
    expect(loads()).toBe(1);
    target.held[0]!();
    await soon(loads).toBe(2);
  });

  it('begins where a local subscription of its name has stopped', async () => {
    const { open } = testCluster({ hasFolders: true });
    const target = new Target();
    const old = [await open('n1', named), await open('n2', named)] as const;
    target.subscribe(old[1]);
    await add(old[1], 'a');
    await soon(() => target.got).toEqual(['n2:a']);
    await old[1].close();
    await add(old[0], 'b');
    await old[0].close();
    target.subscribe(await open('n1', shared), { from: 1 });
    await sleep(50);
    await open('n2', shared);
    await soon(() => target.got).toEqual(['n2:a', 'n1:b']);
  });

  it('loses nothing if it is delivered by a follower', async () => {
    const [leader, ...followers] = await testCluster({ hasFolders: true }).openThree(shared);
    const target = new Target();
    target.subscribe(followers[0]);
    await add(leader, 'a');
    await add(leader, 'b');
    await soon(() => target.got).toEqual(['n2:a', 'n2:b']);
  });

  it('gets what was written between its listing and its first subscriber', async () => {
    const node = await testCluster({ hasFolders: true }).open('n1', shared);
    const target = new Target();
    await add(node, 'a');
    target.subscribe(node);
    await soon(() => target.got).toEqual(['n1:a']);
  });

  it('does not get the old batches with `from: now` on a node that has yet to catch up', async () => {
    const { open, cluster } = testCluster({ hasFolders: true });
    const old = await open('n1', named);
    await add(old, 'old');
    await old.close();
    const target = new Target();
    const start: ConsensusPlan['start'] = (listener) =>
      cluster.member('n2').start({ ...listener, apply: (entries) => applying(listener, entries) });
    let applied: Promise<unknown> = sleep(50);
    const applying = (listener: ConsensusListener, entries: Parameters<ConsensusListener['apply']>[0]) =>
      Promise.resolve(void (applied = applied.then(() => listener.apply(entries))));
    const leader = await open('n1', shared);
    await leader.waitForRelease();
    target.subscribe(await open('n2', shared, { start }));
    await add(leader, 'a');
    await soon(() => target.got).toEqual(['n2:a']);
  });

  it.each(['broker', 'local'])('can be moved by an operator (%s)', async (name) => {
    const nodes = await testCluster({ hasFolders: true }).openThree(shared);
    const target = new Target();
    target.subscribe(nodes[0], { name });
    const { offset } = await add(nodes[0], 'a');
    const asked = nodes[name === 'local' ? 0 : 2];
    await soon(async () => [target.got.length, await lagOf(asked, name)]).toEqual([1, 0]);
    await changeConsumer(asked.store, { name, action: 'seek', after: offset - 1 });
    await soon(() => target.got).toEqual(['n1:a', 'n1:a']);
  });

  it('delivers nothing after a restore until an operator moves it', async () => {
    const { nodes, target, errors } = await subscribed();
    await nodes[0].restore(await nodes[0].store.snapshot().toBytes());
    const { offset } = await add(nodes[0], 'b');
    await soon(() => errors.map(({ reason }) => reason)).toContain('SubscriptionStuck');
    expect(target.got).toEqual(['n1:a']);
    await changeConsumer(nodes[0].store, { name: 'broker', action: 'seek', after: offset - 1 });
    // A restore ends the lease, so either subscriber may get the name.
    await soon(() => target.got).toEqual(['n1:a', expect.stringMatching(/^n[12]:b$/)]);
  });

  it.each(['broker', 'local'])('continues after a recovery, which keeps the history (%s)', async (name) => {
    const { open, cluster, errors } = testCluster({ hasFolders: true });
    const target = new Target();
    const before = await open('n1', shared);
    const first = target.subscribe(before, { name });
    await add(before, 'a');
    await soon(() => target.got).toEqual(['n1:a']);
    first.unsubscribe();
    await before.consensus.compact(0);
    await add(before, 'b');
    const { lineage } = before.store;
    await before.close();
    cluster.append(recoveryEntry());
    await (await open('n1', shared)).close();
    const node = await open('n1', shared);
    target.subscribe(node, { name });
    await soon(() => target.got).toEqual(['n1:a', 'n1:b']);
    const joined = await open('n2', shared);
    await joined.waitForRelease();
    expect([node.store.retainedFrom, joined.store.retainedFrom]).toEqual([1, 1]);
    expect(joined.store.lineage).not.toBe(lineage);
    expect(errors.filter(({ isWarning }) => isWarning !== true)).toEqual([]);
  });

  it('continues locally when a release unlists it, and is new when it is listed again after its removal', async () => {
    const { open } = testCluster({ hasFolders: true });
    const target = new Target();
    const unlisted = { ...shared, release: 2, subscriptions: ['search'] };
    const first = await open('n1', shared);
    const early = target.subscribe(first);
    await add(first, 'a');
    await soon(() => target.got).toEqual(['n1:a']);
    early.unsubscribe();
    await add(first, 'b');
    await first.close();
    const second = await open('n1', unlisted);
    const subscription = target.subscribe(second);
    await soon(() => target.got).toEqual(['n1:a', 'n1:b']);
    subscription.unsubscribe();
    await second.store.removeConsumer('broker');
    const { index } = await add(second, 'unwanted');
    await second.close();
    const third = await open('n1', { ...shared, release: 3 });
    await third.waitForRelease();
    await expect(third.deleteHistory(index, { waitForSubscribers: true, timeoutMs: 1000 })).rejects.toThrow('"broker"');
    target.subscribe(third);
    await add(third, 'c');
    await soon(() => target.got).toContain('n1:c');
    expect(target.got).not.toContain('n1:unwanted');
  });

  it('reports a growing `ageMs` while it is stuck, even in an idle cluster', async () => {
    const { nodes, target } = await subscribed();
    const { store } = nodes[1];
    target.isDown = true;
    await add(nodes[1], 'b');
    await soon(() => store.stats().consumers![0]!.ageMs).toBeGreaterThan(200);
    await soon(async () => (await listConsumers(store))[0]!.ageMs).toBeGreaterThan(200);
  });

  it('needs a folder', async () => {
    await expect(testCluster().open('n1', shared)).rejects.toMatchObject({ code: 'DefinitionInvalid', path: 'log' });
  });
});

describe('deleteHistory with waitForSubscribers', () => {
  it('deletes nothing until all named subscriptions on all members have acknowledged the batches', async () => {
    const nodes = await testCluster({ hasFolders: true }).openThree({ ...named, subscriptions: ['broker'] });
    const target = new Target();
    await nodes[2].waitForRelease();
    target.isDown = true;
    target.subscribe(nodes[0]);
    target.subscribe(nodes[2], { name: 'local' });
    const { index, offset } = await add(nodes[1], 'a');
    await soon(() => [
      target.held.length,
      nodes[1].status().members[2]?.appliedIndex === nodes[2].appliedIndex,
    ]).toEqual([2, true]);
    await expect(nodes[1].deleteHistory(index, { waitForSubscribers: true, timeoutMs: 600 })).rejects.toThrow(
      /"broker" of the cluster .* "local" on n3/,
    );
    expect(nodes[1].store.retainedFrom).toBe(1);
    const deleted = nodes[1].deleteHistory(index, { waitForSubscribers: true });
    for (const ack of target.held) ack();
    await deleted;
    expect(nodes.map(({ store }) => store.retainedFrom)).toEqual(nodes.map(() => offset + 1));
  });
});
