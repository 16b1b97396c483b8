import { adoptReleases, skippedBefore, skippedField, timeOfHead } from 'memoir/internal';
import { fileLog, type LogReport, type RestoreBackupOptions, type RestoredLog } from 'memoir/log/file';

import { OWN_LIBRARY } from '../data/definitions.js';
import { Folder, isBeingReplaced } from '../data/folder.js';
import { folderAt, locate, locateTargetStores, targetFolderAt, type DataOptions } from '../data/locate.js';
import { parseTime } from '../data/source.js';
import type { Contents, StoredLog } from '../data/stored-log.js';
import { EXIT, Failure, isMemoirError } from '../failure.js';
import { formatBytes, sizeOf } from '../output/byte-size.js';
import { rangeText, warnOfDivergence, warnOfSkipped } from '../output/log-facts.js';
import { ReadProgress } from '../output/read-progress.js';
import { printable, type Terminal } from '../output/terminal.js';
import { isPostgresUrl } from '../postgres/connection-url.js';
import { needsAvro, PostgresLog } from '../postgres/postgres-log.js';
import { backUpToS3 } from '../s3/backup.js';
import { isS3Url, refuseS3Flags } from '../s3/bucket.js';
import { restoreFromS3 } from '../s3/restore.js';
import { finishReplacing, openCatalog } from '../stores/claim-store.js';
import { runUpdate, type UpdateOptions } from './update-backup.js';

interface Options extends DataOptions {
  readonly json?: boolean;
  readonly replace?: boolean;
  readonly at?: string;
  readonly laterReleases?: 'keep' | 'forget';
}

const IN_AVRO = 'its rows are in Avro: pass `codec: avro` from memoir/avro to';

type OnRead = (bytes: number) => void;

export async function runBackup(terminal: Terminal, from: string, to: string, options: UpdateOptions): Promise<void> {
  if (isS3Url(to)) return backUpToS3(terminal, from, to, options);
  refuseS3Flags(options);
  if (options.update === true || options.every !== undefined) return runUpdate(terminal, from, to, options);
  if (options.keepHistory === true) throw new Failure(EXIT.usage, '--keep-history needs --update or --every');
  if (isPostgresUrl(to)) return copyToPostgres(terminal, from, to, options);
  return copyToFolder(terminal, from, to, options, (onRead, dir) => fileLog({ dir, onRead }).backup(to));
}

export async function runRestore(terminal: Terminal, from: string, to: string, options: Options): Promise<void> {
  if (options.replace === true && options.store === undefined) throw new Failure(EXIT.usage, '--replace needs --store');
  const restoreFrom = (source: string): Promise<void> => restoreLog(terminal, source, to, options);
  if (!isS3Url(from)) {
    refuseS3Flags(options);
    return await restoreFrom(from);
  }
  // Refuses a wrong moment before the download.
  momentOf(terminal, options);
  const print = (report: LogReport): Promise<void> =>
    printCopy(terminal, folderAt(to), report, sizeOf(report), options);
  return await restoreFromS3(terminal, from, to, options, { restoreFrom, print });
}

async function restoreLog(terminal: Terminal, from: string, to: string, options: Options): Promise<void> {
  if (options.store !== undefined) return restoreStore(terminal, from, to, options.store, options);
  if (isPostgresUrl(to)) return copyToPostgres(terminal, from, to, options);
  const moment = momentOf(terminal, options);
  if (moment.at !== undefined && isPostgresUrl(from))
    throw new Failure(EXIT.usage, '--at needs a folder: back the log up to one, and restore it from there');
  return copyToFolder(terminal, from, to, options, (onRead) => fileLog({ dir: to, onRead }).restore(from, moment));
}

function momentOf(terminal: Terminal, { at, laterReleases }: Options): RestoreBackupOptions {
  const onWarning = ({ message }: Error): void => terminal.warn(`memoir: ${message}`);
  if (at !== undefined)
    return { at: /^\d+$/.test(at) ? Number(at) : new Date(parseTime(at)), laterReleases, onWarning };
  if (laterReleases !== undefined) throw new Failure(EXIT.usage, '--later-releases needs --at');
  return { onWarning };
}

async function copyToFolder(
  terminal: Terminal,
  from: string,
  to: string,
  options: Options,
  copyFolder: (onRead: OnRead, from: string) => Promise<RestoredLog>,
): Promise<void> {
  const target = targetFolderAt(to);
  const source = await locate(from, options);
  const report = await copy<RestoredLog>(terminal, source, target, (onRead) =>
    source instanceof PostgresLog ? source.existing.backup(to, onRead) : copyFolder(onRead, source.dir),
  );
  await printCopy(terminal, target, report, sizeOf(report), options);
  warnOfStale(terminal, report.staleProjections ?? []);
}

async function copyToPostgres(terminal: Terminal, from: string, url: string, options: Options): Promise<void> {
  const moment = momentOf(terminal, options);
  if (options.store !== undefined) throw new Failure(EXIT.usage, 'the backup of a store must be a folder');
  if (isPostgresUrl(from))
    throw new Failure(EXIT.usage, 'one side must be a folder: back the log up to a folder, and restore it from there');
  const source = folderAt(from);
  const target = await PostgresLog.find(url, options);
  const staleProjections = await copy(terminal, source, target, (onRead) => target.restore(from, onRead, moment));
  const summary = await target.inspect();
  const { lineage, floor, head, snapshots } = summary;
  const bytes = await target.existing.size();
  const report = {
    ...target.place,
    lineage,
    floor,
    head,
    snapshots,
    bytes,
    ...(moment.at !== undefined && { staleProjections }),
  };
  await printCopy(terminal, target, report, bytes, options);
  warnOfStale(terminal, staleProjections);
  if (needsAvro(summary)) terminal.warn(`memoir: ${IN_AVRO} postgresLog`);
}

/** Creates one store of a set. Creation is atomic, so an interruption may simply end the process. */
async function restoreStore(
  terminal: Terminal,
  from: string,
  to: string,
  store: string,
  options: Options,
): Promise<void> {
  const moment = momentOf(terminal, options);
  if (isPostgresUrl(from)) throw new Failure(EXIT.usage, 'the backup of a store must be a folder');
  if (!(await isBeingReplaced(from))) await folderAt(from).inspect();
  const catalog = await openCatalog(await locateTargetStores(to, options));
  await using _closing = { [Symbol.asyncDispose]: () => catalog.close() };
  await adoptReleases(catalog.releases, from, moment);
  const { staleProjections } = await catalog.copies.import(store, from, { ...moment, replace: options.replace });
  if (options.replace === true) await finishReplacing(terminal, catalog, store);
  const target = await locate(to, options);
  const { floor, head, bytes: ofFolder }: Contents = await target.inspect();
  const bytes = target instanceof PostgresLog ? await target.existing.size() : ofFolder!;
  const report = { store, floor, head, bytes, staleProjections };
  await printCopy(terminal, target, report, bytes, options);
  warnOfStale(terminal, staleProjections);
  if (target instanceof PostgresLog && needsAvro(await target.inspect()))
    terminal.warn(`memoir: ${IN_AVRO} postgresLogs`);
}

function warnOfStale(terminal: Terminal, projections: readonly string[]): void {
  for (const name of projections)
    terminal.warn(printable(`memoir: a later erasure has removed rows of the projection ${name}: call store.rebuild`));
}

/** Runs a copy, which leaves nothing behind if it is interrupted. */
async function copy<A>(
  terminal: Terminal,
  from: StoredLog,
  to: StoredLog,
  run: (onRead: OnRead) => Promise<A>,
): Promise<A> {
  const isReplaced = from instanceof Folder && (await isBeingReplaced(from.dir));
  const total = isReplaced ? undefined : (await from.inspect()).bytes;
  const { bytes } = new ReadProgress(terminal, `copying ${from.label}`, total);
  const { signal } = terminal;
  try {
    return await run((count) => {
      signal.throwIfAborted();
      bytes(count);
    });
  } catch (error) {
    if (to instanceof PostgresLog && isMemoirError(error) && error.code === 'OutcomeUnknown')
      throw new Failure(EXIT.failed, `${error.message}. The copy is whole or absent: "memoir info" tells which`);
    if (signal.aborted) throw new Failure(EXIT.interrupted, `interrupted: nothing was copied to ${to.label}`);
    throw error;
  }
}

/** The time of the last batch shows whether a backup is out of date. */
async function printCopy(
  terminal: Terminal,
  target: StoredLog,
  report: Pick<LogReport, 'floor' | 'head' | 'skipped' | 'divergedAt'>,
  bytes: number,
  { json }: Options,
): Promise<void> {
  const time = await timeOfLastBatch(target);
  const lastBatchAt = time === undefined ? undefined : new Date(time).toJSON();
  const last = lastBatchAt === undefined ? '' : `, last batch at ${lastBatchAt}`;
  const text = `${target.label}: ${rangeText(report)}, ${formatBytes(bytes)}${last}`;
  const { skipped = skippedBefore(report.floor) } = report;
  const fields = { ...report, ...skippedField(skipped), lastBatchAt };
  await terminal.write(`${json === true ? JSON.stringify(fields) : text}\n`);
  warnOfSkipped(terminal, skipped);
  warnOfDivergence(terminal, report);
}

async function timeOfLastBatch(stored: StoredLog): Promise<number | undefined> {
  const log = await (await stored.toRead(OWN_LIBRARY)).follow();
  try {
    return await timeOfHead(log);
  } finally {
    await log.close();
  }
}
