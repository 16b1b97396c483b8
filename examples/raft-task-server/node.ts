/** A node of the cluster. Its arguments are its id (a, b or c), its folder and its port for HTTP. */
import { createServer } from 'node:http';

import { effects } from 'memoir';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { hashicorpRaft } from 'memoir/raft';
import { serve } from 'memoir/server';
import { nodeHandler } from 'memoir/server/node';

import { commands, events, tables } from './tasks.ts';

const bootstrap = { a: '127.0.0.1:18101', b: '127.0.0.1:18102', c: '127.0.0.1:18103' };
const [id, dir, port] = process.argv.slice(2) as [keyof typeof bootstrap, string, string];

const environment = process.env['APP_ENV'];
if (!environment) throw new Error('set APP_ENV, such as development or production');

const timeOut = async (task: string): Promise<void> => void (await node.run('timeOut', task));
const node = await openNode({
  environment,
  tables,
  events,
  commands,
  stateHash: true,
  effects: [effects({ name: 'timeouts', events, on: { TaskOverdue: ({ data }) => timeOut(data.id) } })],
  consensus: hashicorpRaft({ id, dir: `${dir}/raft`, address: bootstrap[id], bootstrap, onLog: () => undefined }),
  log: fileLog({ dir: `${dir}/store` }),
});

const api = nodeHandler(
  serve(node, {
    commands: { start: commands.start, finish: commands.finish },
    access: { tasks: { read: true, past: true } },
    authenticate: () => ({ user: { id: 'guest' } }),
  }),
);
createServer((request, response) => {
  if (request.url === '/status') response.end(JSON.stringify({ ...node.status(), hash: node.stateHash() }));
  else api(request, response);
}).listen(Number(port), '127.0.0.1');

process.once('SIGTERM', () => void node.close().finally(() => process.exit()));
