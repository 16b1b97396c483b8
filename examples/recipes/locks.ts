/** Two nodes take turns with a lock. See examples/recipes/locks.md. */
import { openNode } from 'memoir/fsm';
import { localCluster } from 'memoir/testing';

import { commands, tables, withLock } from './lock-service.ts';

const cluster = localCluster();
const a = await openNode({ tables, commands, consensus: cluster.member('a') });
const b = await openNode({ tables, commands, consensus: cluster.member('b') });

async function count(node: typeof a, token: number) {
  const { value = '0', version = 0 } = (await node.read((db) => db.values.get('deploys'))) ?? {};
  await node.run('compareAndSet', { key: 'deploys', value: String(Number(value) + 1), version }, { id: `${token}` });
}
await Promise.all([a, b].map((node) => withLock(node, 'deploy', 15_000, (token) => count(node, token))));
console.log(await a.read((db) => db.values.get('deploys')?.value)); // 2
await Promise.all([a.close(), b.close()]);
