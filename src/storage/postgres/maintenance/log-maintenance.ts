// The work of the command line on a log in PostgreSQL. Each call is one transaction:
// - Reads are `repeatable read`, so they see one moment of the log and block no writer ("Transaction Isolation" in
//   PostgreSQL's manual).
// - A restore appears whole or not at all. It holds the lock that the first append to a log takes.
import { avro } from '../../../codecs/avro/avro-codec.js';
import { json } from '../../../codecs/json/json-codec.js';
import { MemoirError } from '../../../platform/errors.js';
import { platform } from '../../../platform/platform.js';
import { BlockAppender } from '../../blocks/block-appender.js';
import { BlockLog } from '../../blocks/block-log.js';
import { readBlock } from '../../blocks/block-chain.js';
import { ANY_PROCESS } from '../../blocks/block.js';
import { hasMoved, readLocation } from '../../blocks/log-copy.js';
import type { ByteLog } from '../../../log/byte-log.js';
import type { RestoreBackupOptions } from '../../file/backup/folder-backups.js';
import { withFrozenFolder } from '../../file/backup/frozen-folder.js';
import { warnOfMissedReleases } from '../../file/backup/missed-releases.js';
import { logUntil, momentReached, type LogUntil, type MomentReached } from '../../file/backup/moment.js';
import { updateBackup, type BackupUpdate } from '../../file/backup/update-backup.js';
import { writeFolder, type FolderCopySettings } from '../../file/backup/write-folder.js';
import type { Host } from '../../file/host/host.js';
import { nodeHost } from '../../file/host/node-host.js';
import type { LogReport } from '../../file/repair/verify.js';
import { copyContents, type FrozenLog, type OnRead } from '../../file/backup/copy-contents.js';
import { verifyContents, type ContentsReport } from '../../file/backup/verify-contents.js';
import { lineageOfCopy } from '../../../log/lineage.js';
import { PostgresBlockStore } from '../postgres-block-store.js';
import type { LogPlace } from '../log-statements.js';
import type { Query } from '../postgres-client.js';
import { checkPostgresOptions } from '../postgres-options.js';
import { beginExclusive, digestOf } from '../postgres-tables.js';
import { ALLOW_PAUSES, withConnection } from './single-connection.js';
import { summarizeBlocks, type BlocksSummary } from './summarize-blocks.js';
import { placeOf, TransactionStore, type LogName } from './transaction-store.js';

export const BEGIN_READING = `begin isolation level repeatable read, read only; ${ALLOW_PAUSES}`;

/** Where a log is. */
export interface LogAddress extends LogName {
  readonly connectionString: string;
}

/** Who may append to a shared log: every process, or one, whose heartbeat changes while it runs. */
export type SharedLogWriter =
  | { readonly writers: 'many' }
  | { readonly writers: 'one'; readonly process: string; readonly address: string | undefined; readonly beat: string };

/**
 * Inspects and copies a log in PostgreSQL. Only `restore` writes to the database.
 *
 * @example
 * ```ts ignore it needs PostgreSQL
 * const { head } = await new LogMaintenance({ connectionString, schema: 'public', name: 'orders' }).inspect();
 * ```
 */
export class LogMaintenance {
  readonly address: LogAddress;

  /** @throws `OptionInvalid` */
  constructor(address: LogAddress) {
    checkPostgresOptions(address);
    this.address = address;
  }

  inspect(): Promise<BlocksSummary> {
    return this.#read((log, store) => summarizeBlocks(store, log));
  }

  /** The size of the log in bytes. Scans all of the log's rows. */
  size(): Promise<number> {
    return this.#read((_, store) => store.size());
  }

  /** Undefined if the last writer has closed the log. */
  writer(): Promise<SharedLogWriter | undefined> {
    return this.#read(async (log) => {
      if (log.writer === '') return undefined;
      if (log.writer === ANY_PROCESS) return { writers: 'many' };
      return { writers: 'one', process: log.writer, address: log.newest?.address, beat: await log.readHeartbeat() };
    });
  }

  /** True after a failover, a restore or a copy of the database, until a process opens the log for writing. */
  hasNewTimeline(): Promise<boolean> {
    return this.#read(async ({ newest }, store) => hasMoved(newest!, await readLocation(store)));
  }

  verify(onRead: OnRead): Promise<ContentsReport> {
    return this.#read((log) => verifyContents(log, onRead));
  }

  /** Copies the log to a new folder. @throws (rejects) `LogNotEmpty`, `Damaged`, `LogRefused` */
  backup(dir: string, onRead: OnRead): Promise<LogReport> {
    return this.#read((_, store) => backUpLog(store, dir, nodeHost(), onRead));
  }

  /** As `updateBackup` of a `fileLog`. */
  updateBackup(dir: string, onRead: OnRead, keepHistory = false): Promise<BackupUpdate> {
    const settings = { ...copySettings(onRead), keepHistory };
    return updateBackup(settings, (use) => this.#read(async (log, store) => use(await frozen(log, store))), dir);
  }

  /**
   * Creates the log from a folder, or from its history up to a moment.
   *
   * @returns the projections that lack rows because of an erasure after that moment
   * @throws (rejects) `LogNotEmpty`, `Damaged`, `LogRefused`, `OutcomeUnknown`, `OffsetCompacted`, `OffsetInFuture`
   */
  async restore(dir: string, onRead: OnRead, moment: RestoreBackupOptions = {}): Promise<readonly string[]> {
    await warnOfMissedReleases(nodeHost(), dir, moment);
    // Opening creates the tables.
    await (await PostgresBlockStore.open(this.address)).close();
    return withConnection(this.address.connectionString, async (query) => {
      const { staleProjections } = await restoreLog(query, placeOf(this.address), dir, { ...moment, onRead });
      await query('commit');
      return staleProjections;
    });
  }

  #read<A>(read: (log: BlockLog, store: TransactionStore) => Promise<A>): Promise<A> {
    return withConnection(this.address.connectionString, async (query) => {
      await query(BEGIN_READING);
      const store = new TransactionStore(query, placeOf(this.address));
      const result = await read(await openLog(store), store);
      await query('rollback');
      return result;
    });
  }
}

/** Copies a log to a new folder, within a transaction that has begun with `BEGIN_READING`. */
export async function backUpLog(
  store: TransactionStore,
  dir: string,
  host: Host,
  onRead: OnRead = () => {},
): Promise<LogReport> {
  const log = await frozen(await openLog(store), store);
  return writeFolder(copySettings(onRead, host), { ...log, movesConsumers: true }, dir, 'backup');
}

/** Like `backUpLog`, for a log that no program has opened yet. */
export function backUpEmptyLog(dir: string, host: Host): Promise<LogReport> {
  const shelf = { list: () => Promise.resolve([]), open: () => Promise.reject(new Error('it has no snapshots')) };
  const log = { lineage: platform.lineage(), floor: 1, head: 0, erasure: 0, shelf, async *read() {} };
  return writeFolder(
    copySettings(() => {}, host),
    { log, positions: [] },
    dir,
    'backup',
  );
}

/** Creates a log from a folder, in a new transaction that the caller commits. */
export async function restoreLog(
  query: Query,
  place: LogPlace,
  dir: string,
  { at, laterReleases, onWarning, onRead = () => {} }: RestoreBackupOptions & { readonly onRead?: OnRead },
): Promise<MomentReached & Pick<LogUntil, 'staleProjections'>> {
  const store = new TransactionStore(query, place);
  await beginExclusive(query, digestOf(place.blocks, place.name));
  await query(ALLOW_PAUSES);
  if ((await store.range()).last > 0 || (await store.list('')).length > 0) {
    const advice = `give another name, or delete its rows from ${place.blocks} and ${place.values}`;
    throw new MemoirError('LogNotEmpty', `the log ${place.name} exists: ${advice}`);
  }
  return withFrozenFolder(nodeHost(), dir, async (from) => {
    const past = at === undefined ? undefined : await logUntil(from, at, laterReleases, onWarning);
    await fill(store, past ?? { ...from, movesConsumers: true }, onRead);
    return { ...(await momentReached((past ?? from).log)), staleProjections: past?.staleProjections ?? [] };
  });
}

function copySettings(onRead: OnRead, host = nodeHost()): FolderCopySettings {
  return { host, codecs: [avro, json], onRead };
}

async function frozen(log: ByteLog & FrozenLog['log'], store: TransactionStore): Promise<FrozenLog> {
  return { log, positions: (await log.positions?.load()) ?? [], releases: await store.releasesOfSet() };
}

/** Unlike `refresh`, this does not renew the lineage after a failover, which would be a write. */
async function openLog(store: TransactionStore): Promise<BlockLog> {
  const { last } = await store.range();
  if (last === 0) throw new MemoirError('LogRefused', 'the log was removed from the database');
  const log = new BlockLog(store, { process: platform.lineage(), onError: platform.onError });
  log.moveTo(await readBlock(store, last));
  await log.findFloor();
  return log;
}

async function fill(store: TransactionStore, from: FrozenLog, onRead: OnRead): Promise<void> {
  const appender = new BlockAppender(store, platform.lineage());
  // The first block has a new lineage, and says at which offset the log begins.
  await appender.append(undefined, {
    lineage: lineageOfCopy(platform.lineage()),
    writer: ANY_PROCESS,
    head: from.log.floor - 1,
    ...(await readLocation(store)),
  });
  const log = await openLog(store);
  await copyContents(copySettings(onRead), from, log);
  await appender.append(log.newest, { writer: '' });
}
