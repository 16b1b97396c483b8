import { setTimeout as sleep } from 'node:timers/promises';

import { retry } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { changeConsumer, listConsumers } from '../../../../../src/entries/control.js';
import { Host } from '../../../../../src/fsm/host/host.js';
import { recoveryEntry } from '../../../../../src/fsm/host/applying/recovery.js';
import { SimulatedDisk } from '../../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../../support/logs/simulated-host.js';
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
    return messages.pipe(retry({ delay: 10 })).subscribe(({ changes, marker, ack }) => {
      if (this.isDown) return void this.held.push(ack);
      this.got.push(...(marker === undefined ? changes.map(({ key }) => `${node.consensus.id}:${key}`) : [marker]));
      ack();
    });
  }
}

async function subscribed(options: object = {}) {
  const made = testCluster({ hasFolders: true });
  const nodes = await made.openThree(shared);
  const target = new Target();
  for (const node of nodes) target.subscribe(node, options);
  await add(nodes[1], 'a');
  await soon(() => target.got).toContain('n1:a');
  await soon(() => lagOf(nodes[2])).toBe(0);
  return { ...made, nodes, target };
}

describe('a subscription of the cluster', () => {
  it('is delivered only by the leader, and the next leader resumes where the last one stopped', async () => {
    const { nodes, target, errors } = await subscribed();
    await add(nodes[0], 'b');
    await soon(() => target.got).toContain('n1:b');
    await nodes[0].close();
    await add(nodes[2], 'c');
    await soon(() => target.got).toEqual(['n1:a', 'n1:b', 'n2:c']);
    expect((await hashesOf(nodes[1], nodes[2])).size).toBe(1);
    expect(errors).toEqual([]);
  });

  it('repeats what the last leader has not acknowledged', async () => {
    const { nodes, target, cluster } = await subscribed();
    target.isDown = true;
    await add(nodes[1], 'b');
    await soon(() => target.held).toHaveLength(1);
    cluster.elect('n3');
    target.isDown = false;
    await soon(() => target.got).toEqual(['n1:a', 'n3:b']);
  });

  it('appends nothing while the cluster is idle, even with a second subscription', async () => {
    const { nodes, target } = await subscribed();
    for (const node of nodes) target.subscribe(node, { name: 'search', initial: true });
    await add(nodes[0], 'b');
    await soon(async () => [
      await lagOf(nodes[0]),
      await lagOf(nodes[0], 'search'),
      target.got.includes('loaded'),
    ]).toEqual([0, 0, true]);
    await soon(async () => -nodes[0].store.head + (await sleep(300).then(() => nodes[0].store.head))).toBe(0);
  });

  it('appends nothing while the cluster is idle, also if a save is delivered before it is answered', async () => {
    // oxlint-disable-next-line typescript/unbound-method -- it is called with its `this`
    const { propose } = Host.prototype;
    const late = vi.spyOn(Host.prototype, 'propose').mockImplementation(function (this: Host, ...args) {
      return propose.apply(this, args).then((answer) => sleep(20, answer));
    });
    onTestFinished(() => late.mockRestore());
    const [{ store }] = (await subscribed()).nodes;
    await soon(async () => -store.head + (await sleep(300).then(() => store.head))).toBe(0);
  });

  it("resends all rows after a former leader's late `ack`, but not after a mere leader change", async () => {
    const { nodes, target, cluster } = await subscribed({ initial: true });
    const loads = () => target.got.filter((one) => one === 'loaded').length;
    target.isDown = true;
    await add(nodes[1], 'b');
    await soon(() => target.held).toHaveLength(1);
    cluster.elect('n2');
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
    for (const id of ['n1', 'n2'])
      target.subscribe(await open(id, { ...shared, release: 2, previous: named }), { from: 1 });
    await soon(() => target.got).toEqual(['n2:a', 'n1:b']);
  });

  it('loses nothing if the leader subscribes later than its followers', async () => {
    const [leader, ...followers] = await testCluster({ hasFolders: true }).openThree(shared);
    const target = new Target();
    for (const node of followers) target.subscribe(node);
    await add(leader, 'a');
    target.subscribe(leader);
    await add(leader, 'b');
    await soon(() => target.got).toEqual(['n1:a', 'n1:b']);
  });

  it('gets what was written between its activation and its first subscriber', async () => {
    const node = await testCluster({ hasFolders: true }).open('n1', shared);
    const target = new Target();
    await add(node, 'a');
    target.subscribe(node);
    await soon(() => target.got).toEqual(['n1:a']);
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
    await soon(() => target.got).toEqual(['n1:a', 'n1:b']);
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

  it('warns a subscriber on a follower if the leader has none', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'], shouldAdvanceTime: true });
    onTestFinished(() => void vi.useRealTimers());
    const { open, errors } = testCluster();
    // A real disk would seem to hang while the time is advanced.
    const start = (id: string) => open(id, { ...shared, log: new SimulatedHost().plan(new SimulatedDisk()) });
    const nodes = [await start('n1'), await start('n2'), await start('n3')] as const;
    new Target().subscribe(nodes[1]);
    await vi.advanceTimersByTimeAsync(10_000);
    const warning = { node: 'n2', reason: 'SubscriptionStuck', message: expect.stringContaining('on every node') };
    await expect.poll(() => errors, { timeout: 30_000 }).toMatchObject([warning]);
  });

  it('continues locally when a release unlists it, and is new when it is listed again after its removal', async () => {
    const { open } = testCluster({ hasFolders: true });
    const target = new Target();
    const unlisted = { ...shared, release: 2, subscriptions: ['search'] };
    const first = await open('n1', shared);
    await add(first, 'a');
    await first.close();
    const second = await open('n1', { ...unlisted, previous: shared, activation: 'manual' });
    const subscription = target.subscribe(second);
    await soon(async () => [target.got, await lagOf(second)]).toEqual([['n1:a'], 0]);
    await second.activate();
    await add(second, 'b');
    await soon(() => target.got).toContain('n1:b');
    subscription.unsubscribe();
    await second.store.removeConsumer('broker');
    const { index } = await add(second, 'unwanted');
    await second.close();
    const third = await open('n1', { ...shared, release: 3, previous: unlisted });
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
    expect((await listConsumers(store))[0]!.ageMs).toBeGreaterThan(200);
  });

  it('needs a folder and a release', async () => {
    await expect(testCluster().open('n1', shared)).rejects.toMatchObject({ code: 'DefinitionInvalid', path: 'log' });
    const { open } = testCluster({ hasFolders: true });
    const node = await open('n1', shared);
    await node.waitForRelease();
    await node.close();
    await expect(open('n1', { ...named, subscriptions: ['broker'] })).rejects.toThrow(
      'the subscription search is missing',
    );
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
