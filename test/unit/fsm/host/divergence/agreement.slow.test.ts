import { join } from 'node:path';

import { describe, expect, it, onTestFinished } from 'vitest';

import { effects, projection, readAt } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { metrics } from '../../../../../src/entries/metrics.js';
import { serve } from '../../../../../src/entries/server.js';
import {
  divergingCluster,
  events,
  namesOf,
  programWith,
  REFUSED,
  until,
  untilListed,
} from '../../../../support/state-machines/diverging-nodes.js';
import { hashesOf, testCluster, v1, type TestNode } from '../../../../support/state-machines/nodes.js';

const STOP = { onDivergence: 'stop' };
const CONTINUE = { onDivergence: 'continue' };
const erase = (node: TestNode) => node.erase({ table: 'jobs', key: 'a' });
const compact = (node: TestNode) => node.consensus.compact(node.appliedIndex);
const nameAt = (node: TestNode, offset: number) => readAt(node.store, offset, (db) => db.jobs.get('b')?.name);

describe('a follower that differs from the majority', () => {
  it('keeps its verdict for an event through restarts of all nodes, until it is replaced', async () => {
    const { nodes, start, replace } = await divergingCluster(['right', 'right', 'wrong'], CONTINUE);
    const { index } = await nodes[0].run('announce', null);
    await untilListed(nodes, 'agrees', 'agrees', 'diverged');
    expect((await hashesOf(...nodes)).size).toBe(1);
    for (const node of nodes) await node.close();
    const healthy = [await start('n1'), await start('n2')];
    await untilListed(healthy, 'agrees', 'agrees', 'diverged');
    const n3 = await start('n3');
    expect(n3.status()).toMatchObject({ agreement: 'diverged', divergedAt: index });
    await untilListed([...healthy, await replace(n3)], 'agrees', 'agrees', 'agrees');
  });

  it('stops answering, and answers again after an erasure has replaced its state', async () => {
    const { nodes } = await divergingCluster(['right', 'right', 'wrong']);
    const [n1, , n3] = nodes;
    const handler = serve(n3, {
      access: { jobs: { read: true, past: true } },
      authenticate: () => ({ user: { id: 'ada' } }),
    });
    onTestFinished(() => handler.close());
    const served = async () => (await handler(new Request('http://localhost/tables/jobs/history?key=a'))).status;
    expect(await served()).toBe(200);
    const seen: unknown[] = [];
    n3.store.changes({ name: 'local', from: 'now', events: ['Named'] as never }).subscribe((message) => {
      seen.push(...message.events.map(({ data }) => data));
      message.ack();
    });
    const watched = n3.watch((db) => db.jobs.has('c'), { since: n3.appliedIndex, timeoutMs: 60_000 });
    const isWatchRefused = expect(watched).rejects.toMatchObject(REFUSED);
    await n1.run('name', 'b');
    await untilListed(nodes, 'agrees', 'agrees', 'diverged');

    expect(n3.status()).toMatchObject({ state: 'stale', problem: expect.stringContaining('has diverged') });
    await expect(n3.run('name', 'refused')).rejects.toMatchObject(REFUSED);
    await expect(namesOf(n3)).rejects.toMatchObject(REFUSED);
    expect(await served()).toBe(503);
    expect(metrics(n3).text()).toContain('member="n3",agreement="diverged"} 1');
    await n1.run('announce', null);
    await n1.run('name', 'c');
    await isWatchRefused;

    await erase(n1);
    await untilListed(nodes, 'agrees', 'agrees', 'agrees');
    expect([await namesOf(n3), await served()]).toEqual([['right', 'right'], 200]);
    await until(() => expect(seen).toEqual([{ name: 'right' }]));
  });

  it('marks its backups, and deletes no history', async () => {
    const { nodes, root, errors } = await divergingCluster(['right', 'right', 'wrong']);
    const [n1, , n3] = nodes;
    const folder = (name: string) => fileLog({ dir: join(root, name) });
    expect(await folder('n3').updateBackup(join(root, 'updated'))).not.toHaveProperty('divergedAt');
    const { index: divergedAt } = await n1.run('name', 'b');
    await untilListed(nodes, 'agrees', 'agrees', 'diverged');
    await expect(n3.deleteHistory(divergedAt)).rejects.toMatchObject(REFUSED);
    await n3.close();
    expect(await folder('n3').updateBackup(join(root, 'updated'))).toMatchObject({ divergedAt });
    expect(await folder('n3').backup(join(root, 'whole'))).toMatchObject({ divergedAt });
    expect(await folder('whole').verify()).toMatchObject({ isWhole: true, divergedAt });
    expect(await folder('n1').backup(join(root, 'healthy'))).not.toHaveProperty('divergedAt');
    await n1.restore(folder('updated'));
    expect(errors).toContainEqual(expect.objectContaining({ reason: 'NodeDiverged', isWarning: true }));
  });

  it('gets the whole history of the leader with a snapshot, which ends its verdict', async () => {
    const { nodes, start } = await divergingCluster(['right', 'right', 'wrong'], STOP);
    const { offset } = await nodes[0].run('name', 'b');
    await untilListed(nodes, 'agrees', 'agrees', 'diverged');
    await nodes[2].close();
    await nodes[0].run('name', 'c');
    await compact(nodes[0]);
    const n3 = await start('n3');
    await untilListed([nodes[0], n3], 'agrees', 'agrees', 'agrees');
    expect(await nameAt(n3, offset)).toBe('right');
  });

  it('is replaced in a stalled rollout, as the manual says', async () => {
    const { nodes, start, replace } = await divergingCluster(['right', 'right', 'right'], STOP);
    const upgrade = (previous: string) => ({ release: 2, previous: programWith(previous) });
    await nodes[2].close();
    const wrong = await start('n3', 'right', upgrade('edited'));
    await nodes[0].run('name', 'b');
    await untilListed([wrong], 'agrees', 'agrees', 'diverged');
    const n3 = await replace(wrong, upgrade('right'));
    await untilListed([n3], 'agrees', 'agrees', 'agrees');
    for (const node of nodes.slice(0, 2)) {
      await node.close();
      await start(node.consensus.id, 'right', upgrade('right'));
    }
    await n3.waitForRelease();
    expect(await namesOf(n3)).toEqual(['first', 'right']);
  });
});

describe('a leader that differs from the majority', () => {
  it('only serves the others until it can hand over', async () => {
    const delivered: string[] = [];
    const mail = effects({ name: 'mail', events, on: { Named: ({ data }) => void delivered.push(data.name) } });
    const { nodes, leadership, errors } = await divergingCluster(['wrong', 'right', 'right'], { effects: [mail] });
    const [n1, n2] = nodes;
    leadership.isStuck = true;
    const { index, offset } = await n2.run('name', 'b');
    await untilListed(nodes, 'diverged', 'agrees', 'agrees');
    await n2.run('announce', null);
    const last = await n2.run('remind', null);
    expect(await namesOf(n2)).toEqual(['first', 'right']);
    await expect(erase(n1)).rejects.toMatchObject(REFUSED);
    await expect(n1.undo(offset)).rejects.toMatchObject(REFUSED);
    await expect(n2.deleteHistory(index, { timeoutMs: 600 })).rejects.toThrow();
    await compact(n1);
    await until(() => expect(leadership.transfers).toBeGreaterThan(1));
    expect([n2.store.head, delivered]).toEqual([last.offset, []]);

    leadership.isStuck = false;
    await until(() => expect(delivered.toSorted()).toEqual(['right', 'timer']));
    expect(nodes.map((node) => node.status().divergedAt)).toEqual([index, undefined, undefined]);
    expect(errors.filter(({ node }) => node === 'n3')).toEqual([]);
  });

  it.each([
    ['name', 'b'],
    ['announce', null],
  ])('erases nothing right after the command %s, before the periodic check', async (name, input) => {
    const { nodes } = await divergingCluster(['wrong', 'right', 'right'], STOP);
    const { lineage } = nodes[1].store;
    await nodes[0].run(name, input);
    await expect(erase(nodes[0])).rejects.toMatchObject({ code: 'LogRefused' });
    expect(await nodes[1].read(() => nodes[1].store.lineage)).toBe(lineage);
  });

  it('gives its state neither to a lagging member nor to a new one', async () => {
    const { nodes, leadership, start } = await divergingCluster(['wrong', 'right', 'right'], CONTINUE);
    const [n1, n2] = nodes;
    leadership.isStuck = true;
    const { offset } = await n2.run('name', 'b');
    await untilListed(nodes, 'diverged', 'agrees', 'agrees');
    await nodes[2].close();
    await n1.run('name', 'c');
    await compact(n1);
    const [n3, n4] = [await start('n3'), await start('n4')];
    await until(() => expect(leadership.refusedCopies).toBeGreaterThan(5));
    expect([n3.store.head, n4.store.head]).toEqual([offset, 0]);

    leadership.isStuck = false;
    await untilListed([n1, n2, n3, n4], 'diverged', 'agrees', 'agrees', 'agrees');
    for (const node of [n3, n4]) {
      expect(await namesOf(node)).toEqual(['first', 'right', 'right']);
      expect(await nameAt(node, offset)).toBe('right');
    }
  });
});

describe('a cluster without a majority', () => {
  it('waits for an absent voter, also for a difference in events', async () => {
    const { nodes, start } = await divergingCluster(['wrong', 'right', 'right'], STOP);
    const [n1, n2] = nodes;
    await nodes[2].close();
    const { index, offset } = await n2.run('announce', null);
    await until(() => expect(n2.status()).toMatchObject({ state: 'running', dispute: { index, awaited: ['n3'] } }));
    await expect(n1.undo(offset - 1, { timeoutMs: 600 })).rejects.toMatchObject({ code: 'LogRefused' });
    await untilListed([n1, n2, await start('n3')], 'diverged', 'agrees', 'agrees');
    expect(n2.status()).not.toHaveProperty('divergedAt');
  });

  it('does not count a copy of the leader, also after its restart', async () => {
    const { nodes, start } = await divergingCluster(['wrong', 'right', 'right'], STOP);
    const [n1, n2] = nodes;
    await nodes[2].close();
    await n1.run('name', 'b');
    await compact(n1);
    const copy = await start('n3');
    expect(await namesOf(copy)).toEqual(['first', 'wrong']);
    await copy.close();
    await untilListed([n1, n2, await start('n3')], 'disputed', 'disputed', 'disputed');
    expect(await namesOf(n2)).toEqual(['first', 'right']);
  });

  it('keeps a disputed state when a snapshot arrives, until a restore', async () => {
    const { nodes, start, errors } = await divergingCluster(['one', 'two', 'three'], CONTINUE);
    await nodes[0].run('name', 'b');
    await untilListed(nodes, 'disputed', 'disputed', 'disputed');
    await nodes[2].close();
    await nodes[0].run('name', 'c');
    await compact(nodes[0]);
    const n3 = await start('n3');
    await until(() => expect(n3.status()).toMatchObject({ waitingFor: expect.any(String), dispute: { awaited: [] } }));
    await nodes[0].restore(await n3.store.snapshot().toBytes());
    expect(await namesOf(n3)).toEqual(['first', 'three']);
    expect(errors).toContainEqual(expect.objectContaining({ reason: 'NodeDiverged', isWarning: true }));
  });

  it('restores a backup that lacks a command only with force', async () => {
    const { nodes } = await divergingCluster(['one', 'two'], STOP);
    const [n1, n2] = nodes;
    await n2.run('name', 'b');
    await untilListed(nodes, 'disputed', 'disputed');
    const backup = await n2.store.snapshot().toBytes();
    await n1.run('name', 'c');
    await expect(n1.restore(backup)).rejects.toMatchObject(REFUSED);
    expect(await namesOf(n1)).toEqual(['first', 'one', 'one']);
    await n1.restore(backup, { force: true });
    expect(await namesOf(n1)).toEqual(['first', 'two']);
  });

  it('activates a release, but builds none of its projections', async () => {
    const { nodes, start } = await divergingCluster(['one', 'two'], STOP);
    await nodes[0].run('announce', null);
    await untilListed(nodes, 'disputed', 'disputed');
    const names = projection({
      name: 'names',
      events,
      tables: { names: v1.tables.jobs },
      on: { Named: (tx, { data }) => void tx.names.put({ id: 'last', name: data.name }) },
    });
    const next = { release: 2, projections: [names], rebuild: 'online', previous: programWith('right') };
    for (const node of nodes) await node.close();
    const [n1] = [await start('n1', 'right', next), await start('n2', 'right', next)];
    await expect(n1.waitForRebuilds()).rejects.toThrow('no majority agrees');
  });

  it('stops no node, refuses to spread a state, and is repaired by a restore', async () => {
    const settings = ['one', 'two', 'three'];
    const { nodes, start, errors, root, cluster } = await divergingCluster(settings, STOP);
    const { index, offset } = await nodes[0].run('name', 'b');
    const status = { state: 'running', agreement: 'disputed', divergedAt: index, dispute: { index, awaited: [] } };
    for (const node of nodes) await until(() => expect(node.status()).toMatchObject(status));
    expect(new Set(errors.map(({ node }) => node)).size).toBe(3);
    await expect(erase(nodes[0])).rejects.toMatchObject(REFUSED);
    await expect(nodes[0].undo(offset)).rejects.toMatchObject(REFUSED);

    for (const [i, node] of nodes.entries()) {
      await node.close();
      nodes[i] = await start(node.consensus.id, 'fixed', { release: 2, previous: programWith(settings[i]!) });
    }
    for (const node of nodes) await node.waitForRelease();
    await untilListed(nodes, 'disputed', 'disputed', 'disputed');
    const dir = join(root, 'backup');
    const backUp = () => fileLog({ dir: join(root, 'n2') }).updateBackup(dir);
    await until(async () => expect((await backUp()).head).toBe(nodes[1].store.head));
    await nodes.find(({ consensus }) => consensus.id === cluster.leader)!.restore(fileLog({ dir }));
    await untilListed(nodes, 'agrees', 'agrees', 'agrees');
    for (const node of nodes) expect([await nameAt(node, offset), node.status().dispute]).toEqual(['two', undefined]);
  });
});

it('refuses an unknown value of onDivergence', async () => {
  const opened = testCluster().open('n1', { ...v1, onDivergence: 'halt' });
  await expect(opened).rejects.toMatchObject({ code: 'DefinitionInvalid', path: 'onDivergence' });
});
