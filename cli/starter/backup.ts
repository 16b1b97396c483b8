import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

import { onError } from './app.js';
import type { Config } from './config.js';

/** The command line, without npx in between, so that it receives signals. */
const MEMOIR = fileURLToPath(new URL('dist/cli/memoir.js', import.meta.resolve('memoir/package.json')));

/** The backup is late if it still lacks a batch that the store had at the previous check. */
const CHECK_MS = 10_000;

/** Rejects if the folder is empty and the bucket cannot be read, so that the server never starts without its data. */
export function restoreIfEmpty(url: string, { dir }: Config): Promise<void> {
  return memoir(['restore', url, dir, '--if-empty']);
}

/** Uploads the new batches every second, in a process that retries while the bucket is unavailable. */
export function startBackup(url: string, { dir, environment }: Config, store: { readonly head: number }) {
  const args = ['backup', dir, url, '--environment', environment];
  const child = spawn(process.execPath, [MEMOIR, ...args, '--every', '1', '--json'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = once(child, 'close');
  process.on('exit', () => child.kill());

  let uploaded = 0;
  createInterface(child.stdout).on('line', (line) => (uploaded = (JSON.parse(line) as { head: number }).head));

  let expected = store.head;
  let overdue = 0;
  const isLate = (): boolean => uploaded < overdue;
  const timer = setInterval(() => {
    overdue = expected;
    expected = store.head;
    if (isLate()) onError(new Error(`The backup is late: ${url} has not confirmed batch ${overdue}.`));
  }, CHECK_MS);

  return {
    /** Resolves when the process ends, such as when the bucket has the backup of another store. */
    ended,
    isLate,
    /** Call after the store has closed. Rejects if its last batches cannot be uploaded. */
    async stop(): Promise<void> {
      clearInterval(timer);
      child.kill(); // it runs one more round
      await ended;
      // Ctrl+C and service managers signal both processes, so it may have ended before the last write.
      if (uploaded < store.head) await memoir(args);
    },
  };
}

async function memoir(args: readonly string[]): Promise<void> {
  const child = spawn(process.execPath, [MEMOIR, ...args], { stdio: 'inherit' });
  process.on('exit', () => child.kill());
  await once(child, 'exit');
  if (child.exitCode !== 0) throw new Error(`"memoir ${args.join(' ')}" has failed.`);
}
