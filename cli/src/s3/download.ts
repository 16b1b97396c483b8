import { ReadProgress } from '../output/read-progress.js';
import type { Terminal } from '../output/terminal.js';
import { needingAws, noBackup, withBucket, type Bucket } from './bucket.js';

/** Shows progress. A signal fails the requests, so that the command can remove what it has downloaded. */
export function readBucket<A>(terminal: Terminal, url: string, use: (bucket: Bucket) => Promise<A>): Promise<A> {
  const { bytes } = new ReadProgress(terminal, `downloading ${url}`);
  return withBucket(url, { signal: terminal.signal, onTransfer: bytes }, use);
}

/** Gives `use` the backup as a temporary folder, which is removed afterwards. */
export async function withBackupFolder<A>(
  terminal: Terminal,
  backup: string,
  use: (dir: string) => Promise<A>,
): Promise<A> {
  const { withTemporaryFolder } = await needingAws(import('memoir/internal/s3'));
  return withTemporaryFolder(async (dir) => {
    await readBucket(terminal, backup, async ({ s3, store }) => {
      const download = await s3.downloadBackup(s3.nodeHost(), store, dir, { isMinimal: true }, 'backup');
      if (download === undefined) throw noBackup(backup);
    });
    return use(dir);
  });
}
