import { once } from 'node:events';
import { existsSync, realpathSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { EXIT, Failure } from '../failure.js';
import type { Terminal } from '../output/terminal.js';
import { outliveOutput } from '../supervisor/closed-output.js';
import { DeployFolder } from '../supervisor/deploy-folder.js';
import type { DeployMessage } from '../supervisor/deploy-socket.js';
import type { DeployRequest } from '../supervisor/supervisor.js';

interface Options {
  readonly folder: string;
  readonly requireSafe?: boolean;
  readonly requireEqualProjections?: boolean;
  readonly skipPlan?: boolean;
}

/** Resolves if the release takes over, even after a signal. */
export async function runDeploy(_: Terminal, project: string, options: Options): Promise<void> {
  const { folder, requireSafe = false, requireEqualProjections = false, skipPlan = false } = options;
  if (requireSafe && skipPlan)
    throw new Failure(EXIT.usage, '--require-safe needs the plan, so leave out --skip-plan.');
  if (!existsSync(join(project, folder)))
    throw new Failure(EXIT.usage, `${join(project, folder)} does not exist: run this in a release, or pass --folder`);
  outliveOutput();
  const release = realpathSync(project);
  const definitions = join(release, folder, 'schema.ts');
  const plan = skipPlan ? undefined : { definitions, requireSafe, requireEqualProjections };
  const socket = connect(new DeployFolder().socket);
  try {
    await once(socket, 'connect').catch((error: Error) => {
      throw new Failure(EXIT.failed, `Cannot reach the supervisor: ${error.message}`);
    });
    await deploy(socket, { release, plan }, cancellationOf(socket));
  } finally {
    socket.destroy();
  }
}

async function deploy(socket: Socket, request: DeployRequest, signal: AbortSignal): Promise<void> {
  for await (const message of messagesFrom(socket)) {
    if (message.kind === 'deployed') return;
    if (message.kind === 'failed') throw new Failure(message.exitCode ?? EXIT.failed, message.text);
    if (message.kind === 'progress') console.log(message.text);
    else if (!signal.aborted) socket.write(`${JSON.stringify(request)}\n`);
  }
  const advice = 'After its restart, the link "current" shows which release serves.';
  throw new Failure(EXIT.failed, `The supervisor has stopped. ${advice}`);
}

/** Ends when the connection ends or fails. */
async function* messagesFrom(socket: Socket): AsyncGenerator<DeployMessage> {
  socket.on('error', () => {});
  try {
    for await (const line of createInterface(socket)) yield JSON.parse(line) as DeployMessage;
  } catch (error) {
    if (!socket.destroyed) throw error;
  }
}

/** Cancels the deploy on a signal, or when the parent process exits. */
function cancellationOf(socket: Socket): AbortSignal {
  const cancelled = new AbortController();
  const cancel = () => {
    if (cancelled.signal.aborted) return;
    cancelled.abort();
    socket.end();
    console.error('Cancelling the deploy, unless the handover has begun.');
  };
  // npm passes on neither SIGHUP nor SIGKILL. Its caller sees a failure, so the deploy must not continue.
  const parent = Number(process.env['DEPLOY_PARENT'] ?? process.ppid);
  const hasLostParent = () => process.ppid !== parent;
  if (hasLostParent()) throw new Failure(EXIT.failed, 'The parent process has exited, so nothing was deployed.');
  setInterval(() => hasLostParent() && cancel(), 100).unref();
  for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM']) process.on(signal, cancel);
  return cancelled.signal;
}
