import { cpSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { readAt, table } from '../../../../../src/entries/index.js';
import { sessionTables } from '../../../../../src/entries/server.js';
import { NODE, type NodeInternals } from '../../../../../src/fsm/host/node-internals.js';
import { hasSameStore } from '../../../../../src/fsm/host/releases/same-store.js';
import { idsOf, Job, testCluster, v1, type TestNode } from '../../../../support/state-machines/nodes.js';

const command = commandOn(v1.tables);
const commands = {
  add: command(Job, (tx, job) => `new ${tx.jobs.insert(job).id}`),
  size: command(z.null(), (tx) => tx.jobs.size),
};
const next = { ...v1, release: 2, commands };
const deployed = { ...next, previous: v1, activation: 'manual' };
const copied = { jobs: table(Job, { primaryKey: 'id' }) };
const fsmOf = (node: TestNode) => (node as unknown as { [NODE]: NodeInternals })[NODE].machines.current.fsm;

async function withJob(hasFolders: boolean) {
  const made = testCluster({ hasFolders });
  const old = await made.open('n1');
  const first = await old.run('add', { id: 'a', name: 'a' });
  await old.close();
  return { ...made, first };
}

describe('a release that changes only commands', () => {
  it.each([false, true])(
    'reuses the store, and has the same snapshot as a node that converts its state (folders: %s)',
    async (hasFolders) => {
      const { open, first, errors } = await withJob(hasFolders);
      const nodes = [await open('n1', deployed), await open('n2', { ...deployed, tables: copied })] as const;
      await idsOf(nodes[1]);
      const before = nodes.map(fsmOf);
      await nodes[1].activate();
      expect(await nodes[0].run('add', { id: 'b', name: 'b' })).toMatchObject({ value: 'new b' });
      expect(await nodes[1].run('size', null)).toMatchObject({ value: 2 });
      expect(nodes.map((node, i) => fsmOf(node) === before[i])).toEqual([true, false]);
      const [kept, converted] = await Promise.all(
        nodes.map(async (node) => (await node.read(() => node.store.snapshot())).toBytes()),
      );
      expect(Buffer.from(kept!).toString('latin1')).toBe(Buffer.from(converted!).toString('latin1'));
      expect(await readAt(nodes[0].store, first.offset, (db) => db.jobs.size)).toBe(1);
      await nodes[0].close();
      expect(await idsOf(await open('n1', next))).toEqual(['a', 'b']);
      expect(errors).toEqual([]);
    },
  );

  it('restarts from a folder whose snapshot of the release was not saved', async () => {
    const { open, root, errors } = await withJob(true);
    const dir = join(root, 'n1');
    const snapshots = (path: string) => readdirSync(path).filter((name) => name.startsWith('snapshot'));
    cpSync(dir, join(root, 'before'), { recursive: true });
    const node = await open('n1', deployed);
    await node.activate();
    await node.run('add', { id: 'b', name: 'b' });
    await node.close();
    for (const name of snapshots(dir)) rmSync(join(dir, name));
    for (const name of snapshots(join(root, 'before'))) cpSync(join(root, 'before', name), join(dir, name));
    const restarted = await open('n1', next);
    expect([await idsOf(restarted), restarted.store.retainedFrom]).toEqual([['a', 'b'], 1]);
    expect(errors).toEqual([]);
  });

  const step = (row: object) => row;
  const base = () => ({ ...v1, tables: { ...v1.tables, ...sessionTables() }, migrate: { jobs: { 2: step } } });
  it.each([
    ['commands and drop', { commands, drop: ['old'] }, true],
    ['a copy of a table', { tables: { ...copied, ...sessionTables() } }, false],
    ['the order of tables', { tables: { ...sessionTables(), ...v1.tables } }, false],
    ['a migration step', { migrate: { jobs: { 2: (row: object) => row } } }, false],
    ['a limit', { limits: { rows: 5 } }, false],
  ])('compares releases that differ in %s', (_, change, isSame) => {
    expect(hasSameStore(base() as never, { ...base(), ...change } as never)).toBe(isSame);
  });
});
