// `npm run deploy` reaches the supervisor through a Unix socket, which only the same user can open.
// The supervisor accepts one command at a time, and sends it DATA_DIR. The command runs `plan`, and sends its release's
// folder as a line. The supervisor then reports its progress and the result, as lines of JSON.
// To cancel, the command ends its side of the connection. It still gets the result.
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { createInterface } from 'node:readline';

import type { Supervisor } from './supervisor.js';

export type DeployMessage =
  | { readonly kind: 'accepted'; readonly dataDir: string }
  | { readonly kind: 'progress' | 'failed'; readonly text: string }
  | { readonly kind: 'deployed' };

export async function listenForDeploys(path: string, supervisor: Supervisor, dataDir: string): Promise<Server> {
  if (await isListening(path)) throw new Error(`Another supervisor is listening on ${path}.`);
  rmSync(path, { force: true }); // a killed supervisor leaves its socket behind
  let isBusy = false;
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on('error', () => {}); // the command may be interrupted at any time
    const end = (message: DeployMessage) => socket.end(lineOf(message));
    if (isBusy) return void end({ kind: 'failed', text: 'Another deploy is running.' });
    isBusy = true;
    void runDeploy(socket, supervisor, dataDir)
      .finally(() => (isBusy = false))
      .then(
        () => end({ kind: 'deployed' }),
        (error: Error) => {
          console.error(error.message);
          end({ kind: 'failed', text: error.message });
        },
      );
  });
  await once(server.listen(path), 'listening');
  return server;
}

async function runDeploy(socket: Socket, supervisor: Supervisor, dataDir: string): Promise<void> {
  const cancelled = new AbortController();
  socket.on('end', () => cancelled.abort()).on('close', () => cancelled.abort());
  const lines = createInterface(socket).on('error', () => {});
  socket.write(lineOf({ kind: 'accepted', dataDir }));
  const release = await new Promise<string | void>((resolve) => {
    lines.once('line', resolve);
    cancelled.signal.addEventListener('abort', () => resolve());
  });
  if (!release || cancelled.signal.aborted) throw new Error('A deploy has ended before it started a release.');
  const report = (text: string) => {
    console.error(text);
    socket.write(lineOf({ kind: 'progress', text }));
  };
  await supervisor.deploy(release, report, cancelled.signal);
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
