import type { LogEntry, LogPlan, ReadableLog } from '../../log/byte-log.js';
import type { NodeFolder, StagedHistory } from '../../log/stored/node-log.js';
import { MemoirError } from '../../platform/errors.js';
import { copyHistory, type HistoryCopy } from './copy-history.js';
import { historySource } from './history-source.js';

interface Backup {
  readonly plan: LogPlan;
  readonly folder: NodeFolder;
  /** The lineage that the backup had when its state was read. */
  readonly lineage: string;
  /** The batch that the restore adds to that state. */
  readonly last: LogEntry;
}

/** The history that a restore keeps. The backup is open only during a call. */
export class BackupHistory {
  readonly #backup: Backup;

  constructor(backup: Backup) {
    this.#backup = backup;
  }

  /** Reads all batches. @throws (rejects) `Damaged` */
  verify(): Promise<void> {
    return this.#withLog(async (log) => {
      for await (const _ of log.read(log.floor));
    });
  }

  copy(target: Pick<HistoryCopy, 'stage' | 'end'>): Promise<StagedHistory> {
    return this.#withLog((log) => {
      const source = historySource(this.#backup.folder, log, () => Promise.resolve());
      return copyHistory({ ...target, source, head: 0 });
    });
  }

  async #withLog<A>(work: (log: ReadableLog) => Promise<A>): Promise<A> {
    const { plan, lineage, last } = this.#backup;
    const log = await plan.follow!();
    async function* read(from: number): AsyncGenerator<LogEntry> {
      if (from < last.offset) yield* log.read(from, last.offset - 1);
      yield last;
    }
    try {
      if (log.lineage !== lineage) throw new MemoirError('LineageChanged', 'the backup was replaced meanwhile');
      return await work({ lineage, floor: log.floor, head: last.offset, shelf: log.shelf, read });
    } finally {
      await log.close();
    }
  }
}
