import { expect, it } from 'vitest';
import { z } from 'zod';

import { projection, table, upgrade } from '../../../../../src/entries/index.js';
import { queryOn } from '../../../../../src/entries/query.js';
import { testCluster, v1, type TestNode } from '../../../../support/state-machines/nodes.js';

const tokens = table(z.object({ id: z.string() }), { primaryKey: 'id' });
const grant = upgrade({
  name: 'grant tokens',
  from: v1.tables,
  to: { tokens },
  run: (old, tx) => {
    for (const { id } of old.jobs.scan()) tx.tokens.put({ id });
  },
});
const next = { ...v1, tables: { ...v1.tables, tokens }, upgrades: [grant] };

const add = (node: TestNode, id: string) => node.run('add', { id, name: id });

it('lets live queries wait for a data upgrade, and reports nothing', async () => {
  const { open, errors } = testCluster();
  const old = await open('n1');
  await add(old, 'a');
  const node = await open('n2', next);
  await add(node, 'b');
  const seen: unknown[] = [];
  const error = (thrown: unknown) => seen.push(thrown);
  node.store.live((db) => db.tokens.size).subscribe({ next: (size) => seen.push(size), error });
  node.store.live(queryOn({ tokens })('tokens')).subscribe({ next: (rows) => seen.push(rows.length), error });
  await add(node, 'c');
  expect(seen).toEqual([]);
  await old.close();
  await open('n1', next);
  await expect.poll(() => seen, { timeout: 10_000 }).toEqual([3, 3]);
  expect(errors).toEqual([]);
});

const copies = projection({
  name: 'copies',
  sources: v1.tables,
  tables: { tokens },
  on: { changes: { jobs: (tx, { key }) => void tx.tokens.put({ id: key }) } },
});

it.each([
  ['a data upgrade', next],
  ['a new projection', { ...v1, projections: [copies] }],
])('lets the load of a subscription wait for %s, and reports nothing', async (_, release) => {
  const { open, errors } = testCluster({ hasFolders: true });
  const [old, follower] = [await open('n1'), await open('n2')];
  await add(follower, 'a');
  await follower.close();
  const node = await open('n2', release);
  await add(node, 'b');
  await expect.poll(() => node.status().state).toBe('running');
  const seen: unknown[] = [];
  node.store.changes({ tables: ['tokens'], initial: true }).subscribe({
    next({ marker, changes, ack }) {
      if (marker === 'reset') seen.length = 0;
      seen.push(...changes.map(({ key }) => key));
      ack();
    },
    error: (thrown: unknown) => seen.push(thrown),
  });
  // Each report takes a turn of the event loop, in which the subscription tries to load.
  for (let i = 0; i < 3; i++) {
    const { index } = await add(node, `job ${i}`);
    await expect.poll(() => old.status().members.at(-1)?.appliedIndex).toBe(index);
  }
  expect([seen, errors]).toEqual([[], []]);
  await old.close();
  await open('n1', release);
  await expect.poll(() => seen, { timeout: 10_000 }).toEqual(['a', 'b', 'job 0', 'job 1', 'job 2']);
  expect(errors).toEqual([]);
});

it('refuses reads on the leader until its upgrade is committed', async () => {
  const { open, cluster } = testCluster({ hasFolders: true });
  const old = await open('n1');
  await add(old, 'a');
  await old.close();
  const proposed = Promise.withResolvers<void>();
  const released = Promise.withResolvers<void>();
  const node = await open('n1', next, {
    async start(listener) {
      const real = await cluster.member('n1').start(listener);
      async function propose(data: Uint8Array): Promise<number> {
        if (!Buffer.from(data).includes('"group"')) return real.propose(data);
        proposed.resolve();
        return released.promise.then(() => real.propose(data));
      }
      return { ...real, propose };
    },
  });
  await proposed.promise;
  const early = await node.read((db) => db.tokens.size, { timeoutMs: 100 }).catch((thrown: unknown) => thrown);
  released.resolve();
  expect([early, await node.read((db) => db.tokens.size)]).toMatchObject([{ reason: 'ReleaseInactive' }, 1]);
});
