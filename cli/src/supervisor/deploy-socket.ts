// `memoir deploy` reaches the supervisor through a Unix socket, which only the same user can open.
// The supervisor accepts one command at a time. The command sends its request, and the supervisor reports its progress
// and the result, all as lines of JSON.
// To cancel, the command ends its side of the connection. It still gets the result.
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { createInterface } from 'node:readline';

import { EXIT, Failure, type ExitCode } from '../failure.js';
import type { DeployRequest, Supervisor } from './supervisor.js';

export type DeployMessage =
  | { readonly kind: 'accepted' }
  | { readonly kind: 'progress'; readonly text: string }
  | { readonly kind: 'failed'; readonly text: string; readonly exitCode?: ExitCode }
  | { readonly kind: 'deployed' };

export async function listenForDeploys(path: string, supervisor: Supervisor): Promise<Server> {
  if (await isListening(path)) throw new Failure(EXIT.failed, `Another supervisor is listening on ${path}.`);
  rmSync(path, { force: true }); // a killed supervisor leaves its socket behind
  let isBusy = false;
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on('error', () => {}); // the command may be interrupted at any time
    const end = (message: DeployMessage) => socket.end(lineOf(message));
    if (isBusy) return void end({ kind: 'failed', text: 'Another deploy is running.' });
    isBusy = true;
    void runDeploy(socket, supervisor)
      .finally(() => (isBusy = false))
      .then(
        () => end({ kind: 'deployed' }),
        (error: Error) => {
          console.error(error.message);
          end({ kind: 'failed', text: error.message, ...(error instanceof Failure && { exitCode: error.exitCode }) });
        },
      );
  });
  await once(server.listen(path), 'listening');
  return server;
}

async function runDeploy(socket: Socket, supervisor: Supervisor): Promise<void> {
  const cancelled = new AbortController();
  socket.on('end', () => cancelled.abort()).on('close', () => cancelled.abort());
  const lines = createInterface(socket).on('error', () => {});
  socket.write(lineOf({ kind: 'accepted' }));
  const line = await new Promise<string | void>((resolve) => {
    lines.once('line', resolve);
    cancelled.signal.addEventListener('abort', () => resolve());
  });
  if (!line || cancelled.signal.aborted) throw new Error('A deploy has ended before it started a release.');
  const report = (text: string) => {
    console.error(text);
    socket.write(lineOf({ kind: 'progress', text }));
  };
  await supervisor.deploy(JSON.parse(line) as DeployRequest, report, cancelled.signal);
}

function lineOf(message: DeployMessage): string {
  return `${JSON.stringify(message)}\n`;
}

async function isListening(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
