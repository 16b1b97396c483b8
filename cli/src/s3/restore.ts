import type { LogReport } from 'memoir/log/file';

import { Folder } from '../data/folder.js';
import { locate, locateTargetStores, targetFolderAt, type DataOptions } from '../data/locate.js';
import { EXIT, Failure } from '../failure.js';
import type { Terminal } from '../output/terminal.js';
import { isPostgresUrl } from '../postgres/connection-url.js';
import { noBackup, type Bucket } from './bucket.js';
import { readBucket } from './download.js';

interface Options extends DataOptions {
  readonly json?: boolean;
  readonly at?: string;
  readonly generation?: number;
  readonly ifEmpty?: boolean;
}

/** The parts of the command that work on folders. */
interface FolderSteps {
  readonly restoreFrom: (dir: string) => Promise<void>;
  readonly print: (report: LogReport) => Promise<void>;
}

export function restoreFromS3(
  terminal: Terminal,
  url: string,
  to: string,
  options: Options,
  steps: FolderSteps,
): Promise<void> {
  const { json = false, ifEmpty = false } = options;
  const skip = (reason: string): Promise<void> =>
    terminal.write(`${json ? JSON.stringify({ isRestored: false, reason }) : `nothing to restore: ${reason}`}\n`);
  return readBucket(terminal, url, async (bucket) => {
    if (ifEmpty && (await hasData(bucket, to, options))) return skip(`${options.store ?? to} has data`);
    if (options.at !== undefined && options.generation === undefined) await warnOfOtherHistories(terminal, bucket);
    if (await restore(terminal, bucket, to, options, steps)) return;
    if (!ifEmpty) throw noBackup(url);
    await skip(noBackup(url).message);
  });
}

/** After a rollback, two generations have different states for the same moment. */
async function warnOfOtherHistories(terminal: Terminal, { s3, store }: Bucket): Promise<void> {
  const state = (await s3.readBackup(store))?.state;
  if (state === undefined || state.earlier.length === 0) return;
  const others = state.earlier.map(({ generations }) => generations.at(-1)!.number).join(' or ');
  terminal.warn(`memoir: this reads generation ${state.current.number}. --generation ${others} has an earlier history`);
}

/** Makes no request, so a program that has its data starts while S3 is down. */
async function hasData({ s3 }: Bucket, to: string, options: Options): Promise<boolean> {
  if (isPostgresUrl(to)) throw new Failure(EXIT.usage, '--if-empty needs a folder to restore to');
  const { store } = options;
  const target =
    store === undefined ? targetFolderAt(to) : await (await locateTargetStores(to, options)).find(store, {});
  return target instanceof Folder && (await s3.hasData(s3.nodeHost().disk, target.dir));
}

/** Returns false if there is no backup. */
async function restore(
  terminal: Terminal,
  { s3, store }: Bucket,
  to: string,
  options: Options,
  steps: FolderSteps,
): Promise<boolean> {
  const host = s3.nodeHost();
  const warn = ({ message }: Error): void => terminal.warn(`memoir: ${message}`);
  const choice = { generation: options.generation, isMinimal: true, onDiverged: warn };
  if (options.at === undefined && options.store === undefined && !isPostgresUrl(to)) {
    const download = await s3.downloadBackup(host, store, targetFolderAt(to).dir, {
      ...choice,
      onMissedReleases: warn,
    });
    if (download !== undefined) await steps.print(download.report);
    return download !== undefined;
  }
  const restored = await s3.restoreThroughFolder(store, choice, async (copy) => {
    await steps.restoreFrom(copy);
    const target = await locate(to, options);
    return { dir: target instanceof Folder ? target.dir : undefined };
  });
  return restored !== undefined;
}
