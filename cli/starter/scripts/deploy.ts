// Deploys the release that contains this file. Exits with 0 if that release takes over, even after a signal.
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';

import { DeployFolder } from '../deploy/deploy-folder.js';
import type { DeployMessage } from '../deploy/deploy-socket.js';
import '../ignore-closed-output.js';
import { runPlan } from './run-plan.js';

const { values: flags } = parseArgs({
  options: { 'require-safe': { type: 'boolean' }, 'skip-plan': { type: 'boolean' } },
});
if (flags['require-safe'] && flags['skip-plan']) fail('--require-safe needs the plan, so leave out --skip-plan.');
const parent = Number(process.env['DEPLOY_PARENT'] ?? process.ppid);
const release = join(import.meta.dirname, '../..');
const folder = new DeployFolder();
const socket = connect(folder.socket);
await once(socket, 'connect').catch((error: Error) => fail(`Cannot reach the supervisor: ${error.message}`));

const lost = () =>
  fail('The supervisor has stopped. After its restart, the link "current" shows which release serves.');
for await (const line of createInterface(socket).on('error', lost)) {
  const message = JSON.parse(line) as DeployMessage;
  if (message.kind === 'deployed') process.exit();
  else if (message.kind === 'accepted') {
    if (!flags['skip-plan']) plan(message.dataDir);
    start();
  } else if (message.kind === 'progress') console.log(message.text);
  else fail(message.text);
}
lost();

function plan(dataDir: string): void {
  const exitCode = runPlan(dataDir, ['--check-projections', ...(flags['require-safe'] ? ['--require-safe'] : [])]);
  if (exitCode !== 0) fail('The plan has failed, so nothing was deployed.', exitCode);
}

function start(): void {
  // npm passes on neither SIGHUP nor SIGKILL. Its caller sees a failure, so the deploy must not continue.
  const hasLostParent = () => process.ppid !== parent;
  if (hasLostParent()) fail('The parent process has exited, so nothing was deployed.');
  setInterval(() => hasLostParent() && cancel(), 100);
  for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM']) process.on(signal, cancel);
  socket.write(`${release}\n`);
}

function cancel(): void {
  if (socket.writableEnded) return;
  socket.end();
  console.error('Cancelling the deploy, unless the handover has begun.');
}

function fail(text: string, exitCode = 1): never {
  console.error(text);
  process.exit(exitCode);
}
