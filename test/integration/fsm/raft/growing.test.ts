import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { beforeAll, expect, it } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { openStore, readAt } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { hashicorpRaft } from '../../../../src/entries/raft.js';
import { freePorts } from '../../../support/databases/database-cluster.js';
import { hashesOf, idsOf, Job, testCluster, v1, type TestNode } from '../../../support/state-machines/nodes.js';
import { buildRaftd } from '../../../support/state-machines/raft-nodes.js';

beforeAll(buildRaftd, 300_000);

const add = commandOn(v1.tables)(Job, (tx, { name }) => tx.jobs.put({ id: 'rerun', name }).id);
const changed = { ...v1, commands: { ...v1.commands, add } };

it('gives a replaced node the results of old commands, also after a single store was restored', async () => {
  const { open, root } = testCluster({ hasFolders: true });
  const bootstrap = Object.fromEntries((await freePorts(3)).map((port, i) => [`n${i}`, `127.0.0.1:${port}`]));
  const nodes = new Map<string, TestNode>();
  const start = async (id: string, options: object) => {
    const raft = { id, dir: join(root, `${id}-raft`), address: bootstrap[id]!, bootstrap };
    const node = await open(id, options, hashicorpRaft({ ...raft, onLog: () => undefined }));
    nodes.set(id, node);
    await node.waitForRelease();
    return node;
  };
  const replace = async (options: object) => {
    await nodes.get('n2')!.close();
    for (const dir of ['n2', 'n2-raft']) rmSync(join(root, dir), { recursive: true });
    return start('n2', options);
  };
  const [first] = await Promise.all([start('n0', v1), start('n1', v1), start('n2', v1)]);
  await first.run('add', { id: 'old', name: '' });
  expect(await idsOf(await replace(changed))).toEqual(['old']);

  const log = fileLog({ dir: join(root, 'single') });
  const store = await openStore({ tables: v1.tables, log });
  for (const id of ['a', 'b']) await store.transact((tx) => tx.jobs.put({ id, name: '' }));
  await store.close();
  await nodes.get(first.status().leader!)!.restore(log);
  await nodes.get('n2')!.close();
  await first.run('add', { id: 'c', name: '' });
  await replace(changed);
  for (const node of nodes.values())
    expect([await idsOf(node), await readAt(node.store, 1, (db) => db.jobs.size)]).toEqual([['a', 'b', 'c'], 1]);
  expect((await hashesOf(...nodes.values())).size).toBe(1);
});
