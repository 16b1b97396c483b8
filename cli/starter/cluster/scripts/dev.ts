// Runs three nodes on this machine. Stop one by its process id, and the other two keep working.
import { fork } from 'node:child_process';
import { join } from 'node:path';

const port = Number(process.env['PORT'] ?? 3000);
const ids = ['tasks-0', 'tasks-1', 'tasks-2'];
const MEMBERS = ids.map((id, i) => `${id}=127.0.0.1:${port + 20 + i}`).join(',');

for (const [i, NODE_ID] of ids.entries()) {
  const env = { ...process.env, NODE_ID, MEMBERS, PORT: String(port + i), ADMIN_PORT: String(port + 10 + i) };
  const node = fork(join(import.meta.dirname, '../main.ts'), ['--dev'], { env });
  node.on('exit', (code) => (process.exitCode ||= code ?? 1));
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => node.kill());
}
