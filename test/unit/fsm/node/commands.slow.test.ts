import * as t from 'io-ts';
import { expect, it, vi } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { schedule, type Transaction } from '../../../../src/entries/index.js';
import { batchCluster, commands, countOf, tables, type Db } from '../../../support/state-machines/batch-nodes.js';

it('runs a command of any node once, and shows it there when the call returns', async () => {
  const { three, errors } = batchCluster();
  const nodes = await three();
  for (const [i, node] of nodes.entries()) {
    expect(await node.run('count', 'x')).toEqual({ value: i + 1, index: i + 1, offset: i + 1 });
    expect(node.store.read(countOf('x'))).toBe(i + 1);
  }
  const calls = nodes.flatMap((node) => Array.from({ length: 100 }, () => node.run('count', 'x')));
  expect(new Set((await Promise.all(calls)).map(({ value }) => value)).size).toBe(300);
  for (const node of nodes) expect(await node.read(countOf('x'))).toBe(303);
  expect(errors).toEqual([]);
});

it('gives all nodes the rows of a handler that is not deterministic', async () => {
  const nodes = await batchCluster().three();
  await nodes[1].run('impure', 'ada');
  const names = await Promise.all(nodes.map((node) => node.read((db: Db) => db.people.getOrThrow('ada').name)));
  expect(new Set(names).size).toBe(1);
  expect(nodes.map((node) => node.status().state)).toEqual(['running', 'running', 'running']);
});

it.each([0, 1])('appends nothing for a Rejection, or for a repeated id, on node %i', async (i) => {
  const nodes = await batchCluster().three();
  const node = nodes[i]!;
  const unknown = { code: 'Unknown', message: 'nobody has the id ada', data: { id: 'ada' } };
  await expect(node.run('nameOf', 'ada')).rejects.toMatchObject(unknown);
  expect(nodes[0].store.head).toBe(0);
  await expect(node.run('nameOf', 'ada', { id: 'ask' })).rejects.toMatchObject(unknown);
  await node.run('add', { id: 'ada', name: 'Ada' });
  await node.run('count', 'x', { id: 'once' });
  const { head } = node.store;
  await expect(nodes[2].run('nameOf', 'ada', { id: 'ask' })).rejects.toMatchObject({ code: 'Unknown', repeated: true });
  expect(await nodes[2].run('count', 'x', { id: 'once' })).toMatchObject({ value: 1, repeated: true });
  await nodes[0].read(() => undefined);
  expect(nodes[0].store.head).toBe(head);
});

it('gives each accepted call an index of its own, also if it writes nothing', async () => {
  const nodes = await batchCluster().three();
  const results = await Promise.all(nodes.map((node) => node.run('token', null)));
  expect(results.map(({ value }) => value)).toEqual(results.map(({ index }) => index));
  expect(results.map(({ index }) => index).sort((a, b) => a - b)).toEqual([1, 2, 3]);
});

it('rolls a command back on every node alike if its result cannot travel', async () => {
  for (const node of await batchCluster().three()) {
    await expect(node.run('url', null)).rejects.toMatchObject({ code: 'RowInvalid' });
    expect(await node.read((db: Db) => db.people.size)).toBe(0);
  }
});

it('takes transactions and undo on the leader, and names the leader elsewhere', async () => {
  const { three, cluster } = batchCluster();
  const [a, b] = await three();
  const put = (tx: Transaction<typeof tables>) => void tx.people.put({ id: 'ada', name: 'Ada' });
  await expect(b.store.transact(put)).rejects.toMatchObject({
    code: 'LogRefused',
    message: expect.stringMatching(/which is a$/),
  });
  const { offset } = await a.store.transact(put);
  cluster.elect('b');
  await b.waitForRelease();
  await expect(a.store.transact(put)).rejects.toThrow('which is b');
  await b.store.undo(offset);
  expect(await a.read((db: Db) => db.people.size)).toBe(0);
  expect(await a.store.history('people', 'ada')).toMatchObject([{ kind: 'insert' }, { kind: 'delete' }]);
});

it('fires a timer once, on the next leader', async () => {
  const { three, cluster } = batchCluster();
  const [a, , c] = await three();
  await a.store.transact((tx) => void schedule(tx, commands.count, 'x', { at: new Date(tx.at + 200) }));
  cluster.elect('b');
  await vi.waitFor(async () => expect(await c.read(countOf('x'))).toBe(1), 5000);
  expect(await c.store.history('counters', 'x')).toHaveLength(1);
});

it('sends a large batch in pieces', async () => {
  const { three, open } = batchCluster();
  const [a, b] = await three();
  const name = 'x'.repeat(2 ** 19);
  await a.store.transact((tx) => {
    for (let i = 0; i < 20; i++) tx.people.put({ id: String(i), name });
  });
  const size = (db: Db) => db.people.size;
  expect([await b.read(size), await (await open('d')).read(size)]).toEqual([20, 20]);
});

it('waits for a change on any node, and answers a first call immediately', async () => {
  const [a, b, c] = await batchCluster().three();
  await a.run('count', 'x');
  const first = await b.watch(countOf('x'));
  expect(first).toEqual({ index: 1, lineage: a.store.lineage, value: 1 });
  const next = c.watch(countOf('x'), { since: first.index, lineage: first.lineage });
  await a.run('count', 'other');
  await a.run('count', 'x');
  expect(await next).toMatchObject({ index: 3, value: 2 });
  expect(await b.watch(countOf('x'), { since: 3, timeoutMs: 20 })).toMatchObject({ index: 3, value: 2 });
});

it('runs a command with an id once, whichever nodes repeat it at the same time', async () => {
  const nodes = await batchCluster().three();
  const counts = await Promise.all(nodes.map((node) => node.run('count', 'x', { id: 'c' })));
  expect(counts.map(({ value }) => value)).toEqual([1, 1, 1]);
  await expect(nodes[1].run('count', 'y', { id: 'c' })).rejects.toMatchObject({ code: 'Conflict' });
});

it('runs a burst of a follower in order, although it takes several requests', async () => {
  const [, b] = await batchCluster().three();
  const results = await Promise.all(Array.from({ length: 2500 }, () => b.run('count', 'x')));
  expect(results.map(({ value }) => value)).toEqual(results.map((_, i) => i + 1));
});

it.each([0, 1])('halts no node if a handler overflows the stack, on node %i', async (i) => {
  const depthOf = (left: number): number => 1 + depthOf(left - 1);
  const walk = commandOn(tables)(t.null, () => depthOf(0));
  const nodes = await batchCluster({ commands: { ...commands, walk } }).three();
  await expect(nodes[i]!.run('walk' as 'token', null)).rejects.toThrow('stack');
  expect((await nodes[2].run('count', 'x')).value).toBe(1);
});
