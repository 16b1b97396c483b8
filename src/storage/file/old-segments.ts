import type { IndexedLog, Indexer } from '../../log/stored/indexed-log.js';
import { writeFloor } from './compaction/floor-file.js';
import type { FileLogSettings } from './file-log-settings.js';
import { refusedError } from './files/file-errors.js';
import { removeObsolete } from './files/obsolete-files.js';
import { cutSegment, removeSegmentsBefore } from './node/cut-segment.js';
import { removeSetAside } from './recovery/replacement-files.js';
import { removeIndexes } from './segment-indexes/folder-indexes.js';
import { IndexWriter } from './segment-indexes/index-writer.js';
import { copySegment } from './segments/copy-segment.js';
import { encodeSegmentHeader } from './segments/segment-header.js';
import type { SegmentList } from './segments/segment-list.js';

/** What the writer of a folder does with entries once they are written: it keeps, indexes and removes them. */
export class OldSegments {
  readonly #settings: FileLogSettings;
  readonly #list: SegmentList;
  /** Segments removed from the log whose files may still exist, oldest first. */
  readonly #removed = new Set<string>();
  #indexes: IndexWriter | undefined;
  /** Whether new segments say that the log retains everything by default. Those of a new folder do. */
  isKept: boolean;

  constructor(settings: FileLogSettings, list: SegmentList) {
    this.#settings = settings;
    this.#list = list;
    this.isKept = list.newest === undefined || list.all.some(({ header }) => header.isKept);
  }

  /** As in `ByteLog`. */
  get history(): 'all' | 'bounded' | 'kept' {
    if (this.isKept) return 'all';
    // Versions that wrote format 1 promised to keep everything by default.
    return this.#list.all[0]?.header.format === '1' ? 'kept' : 'bounded';
  }

  get obsolete(): readonly string[] {
    return [...this.#removed];
  }

  /** @param syncLog makes the appended entries durable */
  index(indexer: Indexer, syncLog: () => Promise<void>): IndexedLog | undefined {
    const { host, dir } = this.#settings;
    const { blocking: disk } = host.disk;
    this.#indexes ??= disk && new IndexWriter({ host, disk, dir, list: this.#list, indexer, syncLog });
    return this.#indexes?.segments;
  }

  startIndexing(): void {
    this.#indexes?.begin();
  }

  onAppend(bodies: readonly Uint8Array[]): void {
    this.#indexes?.onAppend(bodies);
  }

  /** Records "retain everything" in new segments, and in the oldest one, so that the record needs no append. */
  async markKept(): Promise<void> {
    const { host, dir } = this.#settings;
    const [oldest, ...others] = this.#list.all;
    this.isKept = true;
    if (oldest === undefined || oldest.header.isKept || oldest.header.format === '1') return;
    await this.#exclusively(async () => {
      const header = encodeSegmentHeader({ ...oldest.header, isKept: true });
      await this.#list.replace(async () => [await copySegment(host, dir, oldest, header), ...others]);
      await removeIndexes(host.disk, dir, others);
    }).catch((cause: unknown) => {
      throw refusedError(`cannot write ${dir}/${oldest.name} again, to record that the log retains everything`, cause);
    });
  }

  async compact(before: number): Promise<void> {
    const { host, dir } = this.#settings;
    for (let oldest = this.#list.oldestBefore(before); oldest !== undefined; oldest = this.#list.oldestBefore(before)) {
      this.#removed.add(oldest.name);
      this.#list.removeOldest();
    }
    try {
      const names = await removeObsolete(host.disk, dir, this.obsolete);
      for (const name of names) this.#removed.delete(name);
      if (names.length > 0) await this.#exclusively(() => removeIndexes(host.disk, dir, this.#list.all));
    } catch (cause) {
      throw refusedError(`cannot remove old segments in ${dir}`, cause);
    }
  }

  /** As in `ByteLog`. The log must be synced. */
  async recordCompaction(before: number): Promise<void> {
    const { host, dir } = this.#settings;
    const list = this.#list;
    // Without a batch, the newest segment can be replaced by one of another lineage.
    const segment = list.all.findLast(({ base }) => base <= list.head);
    if (before <= list.compactedBefore || segment === undefined) return;
    await writeFloor(host.disk, dir, before, segment.header.lineage).catch((cause: unknown) => {
      throw refusedError(`cannot record in ${dir} that the batches before ${before} are deleted`, cause);
    });
    list.compactedBefore = before;
  }

  /** Unlike `compact`, it removes every entry before an offset, at once. The newest segment must be closed. */
  async deleteBefore(offset: number): Promise<void> {
    const { host, dir } = this.#settings;
    const list = this.#list;
    await this.#exclusively(async () => {
      while (list.oldestBefore(offset) !== undefined) list.removeOldest();
      await removeSegmentsBefore(host.disk, dir, list.floor);
      this.#removed.clear();
      const [oldest, ...others] = list.all;
      if (oldest !== undefined && oldest.base < offset)
        await list.replace(async () => [await cutSegment(host, dir, oldest, offset), ...others]);
      await removeIndexes(host.disk, dir, list.all);
      await removeSetAside(host.disk, dir);
    });
  }

  /** Runs work that removes all segments, after which the log continues after an offset. */
  async reset(offset: number, work: () => Promise<void>): Promise<void> {
    const { host, dir } = this.#settings;
    await this.#exclusively(async () => {
      await removeIndexes(host.disk, dir, []);
      await work();
      this.#list.resetTo(offset);
      this.#removed.clear();
    });
  }

  /** Runs work that erases values, and that removes the obsolete files. It returns the segments of the log. */
  async erase(work: Parameters<SegmentList['replace']>[0]): Promise<void> {
    const replace = (): Promise<void> => this.#list.replace(work);
    await (this.#indexes?.erasing(replace) ?? replace());
    this.#removed.clear();
  }

  /** @param savesIndexes false to write nothing more */
  async close(savesIndexes: boolean): Promise<void> {
    await this.#indexes?.close(savesIndexes);
  }

  #exclusively<A>(work: () => Promise<A>): Promise<A> {
    return this.#indexes?.during(work) ?? work();
  }
}
