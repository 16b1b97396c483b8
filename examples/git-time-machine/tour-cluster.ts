import * as t from 'io-ts';
import { table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { openNode } from 'memoir/fsm';
import { localCluster } from 'memoir/testing';

const tables = { jobs: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const commands = { addJob: commandOn(tables)(t.string, (tx, id) => void tx.jobs.insert({ id })) };

/** Stops the leader of three nodes, writes without it, and reads from each node after it has returned. */
export async function showCluster(): Promise<readonly string[]> {
  const cluster = localCluster();
  const start = (id: string) => openNode({ tables, commands, consensus: cluster.member(id) });
  const lines = [
    'The nodes a, b and c share a simulated Raft log. For real Raft: npm run example:raft',
    '> start = (id) => openNode({ tables, commands, consensus: cluster.member(id) })',
  ];
  const report = (call: string, result: string) => lines.push(`> ${call.padEnd(28)}${result}`);

  await using a = await start('a');
  await using b = await start('b');
  await using c = await start('c');
  await a.run('addJob', 'build');
  report("a.run('addJob', 'build')", `committed by the leader, ${cluster.leader}`);
  await a.close();
  report('a.close()', `the leader stops, and ${cluster.leader} takes over`);
  await c.run('addJob', 'deploy');
  report("c.run('addJob', 'deploy')", `committed by the leader, ${cluster.leader}`);
  await using restarted = await start('a');
  report("a = start('a')", 'a returns, and catches up');

  lines.push('> node.read((db) => [...db.jobs.scan()])');
  for (const [name, node] of Object.entries({ a: restarted, b, c })) {
    const jobs = await node.read((db) => [...db.jobs.scan()]);
    lines.push(`  node ${name} has the jobs: ${jobs.map(({ id }) => id).join(', ')}`);
  }
  return lines;
}
