import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { ReadProgress } from '../output/read-progress.js';
import type { Terminal } from '../output/terminal.js';
import { noBackup, withBucket, type Bucket } from './bucket.js';

/** Shows progress. A signal fails the requests, so that the command can remove what it has downloaded. */
export function readBucket<A>(terminal: Terminal, url: string, use: (bucket: Bucket) => Promise<A>): Promise<A> {
  const { bytes } = new ReadProgress(terminal, `downloading ${url}`);
  return withBucket(url, { signal: terminal.signal, onTransfer: bytes }, use);
}

/** For commands that need a backup folder. It is removed afterwards. */
export async function withBackupFolder<A>(
  terminal: Terminal,
  backup: string,
  use: (dir: string) => Promise<A>,
): Promise<A> {
  await using temporary = await temporaryFolder();
  await readBucket(terminal, backup, async ({ s3, store }) => {
    const download = await s3.downloadBackup(s3.nodeHost(), store, temporary.dir, { isMinimal: true }, 'backup');
    if (download === undefined) throw noBackup(backup);
  });
  return await use(temporary.dir);
}

/** Only this user can read it. */
export async function temporaryFolder(): Promise<AsyncDisposable & { readonly dir: string }> {
  const dir = await mkdtemp(join(tmpdir(), 'memoir-download-'));
  return { dir, [Symbol.asyncDispose]: () => rm(dir, { recursive: true, force: true }) };
}
