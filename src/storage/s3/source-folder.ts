import { MemoirError } from '../../platform/errors.js';
import { readCompletedBackup } from '../file/backup/backup-record.js';
import { contentsId } from '../file/backup/contents-id.js';
import type { FrozenLog } from '../file/backup/copy-contents.js';
import { withFrozenFolder } from '../file/backup/frozen-folder.js';
import { retryReading } from '../file/backup/retry-reading.js';
import { readSetReleases, refuseRoot, type SetReleases } from '../file/backup/set-releases.js';
import { followFileLog } from '../file/file-log-follower.js';
import { isUnfinishedCopy, NODE_MARK, segmentsIn } from '../file/files/file-names.js';
import { filePositionStore } from '../file/files/file-position-store.js';
import { listIfExists, syncIfAllowed } from '../file/host/disk.js';
import type { Host } from '../file/host/host.js';
import { readVerdict } from '../file/upgrade/agreement-file.js';
import { readDeletions } from '../file/node/node-mark.js';

type Follower = FrozenLog['log'] & Awaited<ReturnType<typeof followFileLog>>;

/** The folder that is backed up. Its follower stays open, so a round reads only what is new. */
export class SourceFolder {
  readonly #host: Host;
  readonly #dir: string;
  #follower: Follower | undefined;
  /** What `#readVersion` returned before the follower was opened. */
  #version: string | undefined;
  #releases: SetReleases | undefined;

  constructor(host: Host, dir: string) {
    this.#host = host;
    this.#dir = dir;
  }

  /** The log up to its present head; undefined if there is none yet. Call `checkUnchanged` after reading from it. */
  async look(): Promise<FrozenLog | undefined> {
    const { disk } = this.#host;
    const dir = this.#dir;
    const names = await listIfExists(disk, dir);
    refuseRoot(dir, names);
    if (names.length === 0 || isUnfinishedCopy(names)) return undefined;
    // Positions are read before the entries, so that no consumer is ahead of the copied log.
    const positions = await filePositionStore(disk, dir).load();
    const log = await retryReading(this.#host, dir, async () => {
      const follower = await this.#follow();
      const value = follower && (await this.#freeze(follower));
      return value && { value };
    });
    if (log.lineage === '') return undefined;
    const deletions = await readDeletions(disk, dir);
    const record = await readCompletedBackup(disk, dir);
    const isOfNode = (await disk.list(dir)).includes(NODE_MARK);
    this.#releases = await readSetReleases(disk, dir, this.#releases);
    const verdict = (isOfNode || record !== undefined) && (await readVerdict(disk, dir));
    return { log, positions, deletions, record, isOfNode, releases: this.#releases, ...verdict };
  }

  /** @throws (rejects) `LogLocked` if files were replaced since `look`: what was read may be a mix of old and new */
  async checkUnchanged(): Promise<void> {
    if ((await this.#readVersion()) !== this.#version)
      throw new MemoirError('LogLocked', `the files of ${this.#dir} were replaced while they were read`);
  }

  /** Reads the folder with all its files held open, since the store may remove files during a full copy. */
  withAllFiles<A>(use: (source: FrozenLog) => Promise<A>): Promise<A> {
    return withFrozenFolder(this.#host, this.#dir, use);
  }

  /** Makes all that was read durable. After a power cut, the log could otherwise give its offsets to other batches. */
  async sync(): Promise<void> {
    const { disk } = this.#host;
    // The writer syncs a segment before it begins the next.
    const newest = segmentsIn(await disk.list(this.#dir)).at(-1);
    if (newest === undefined) return;
    const file = await disk.open(`${this.#dir}/${newest[1]}`, 'read');
    try {
      await syncIfAllowed(() => file.sync());
    } finally {
      await file.close();
    }
  }

  /** The next `look` opens the folder again. */
  async close(): Promise<void> {
    await this.#follower?.close();
    this.#follower = undefined;
    this.#releases = undefined;
  }

  /** Undefined while the files are being replaced. */
  async #follow(): Promise<Follower | undefined> {
    const version = await this.#readVersion();
    if (version === undefined) return undefined;
    // Also reopen an empty log: without segments, its follower would not notice a change of lineage.
    if (version !== this.#version || this.#follower?.head === 0) await this.close();
    this.#version = version;
    if (this.#follower === undefined) this.#follower = await followFileLog(this.#host, this.#dir);
    else await this.#follower.look();
    return this.#follower;
  }

  /** Fixes the log at its current head. Undefined if a snapshot is newer: it may have replaced one that is needed. */
  async #freeze(follower: Follower): Promise<FrozenLog['log'] | undefined> {
    const { lineage, floor, compactedBefore, head, erasure, retention } = follower;
    const schema = await follower.newestSchema();
    const snapshots = await follower.shelf.list();
    const [newest = 0] = snapshots;
    if (newest > follower.head)
      throw new MemoirError('Damaged', `${this.#dir} has lost the entries ${follower.head + 1} to ${newest}`);
    if (newest > head) return undefined;
    return {
      lineage,
      floor,
      compactedBefore,
      head,
      erasure,
      retention,
      read: (from, to = head) => follower.read(from, to),
      newestSchema: () => Promise.resolve(schema),
      shelf: { ...follower.shelf, list: () => Promise.resolve(snapshots) },
    };
  }

  /** Changes with the lineage, an erasure, and a deletion of history. */
  async #readVersion(): Promise<string | undefined> {
    const { disk } = this.#host;
    const contents = await contentsId(disk, this.#dir);
    return contents === undefined ? undefined : `${contents} ${await readDeletions(disk, this.#dir)}`;
  }
}
