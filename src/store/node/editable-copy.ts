import { eraseRow } from '../../corrections/erasure/erase-row.js';
import type { ErasureReceipt } from '../../corrections/erasure/erasure-types.js';
import type { ErasableMirror } from '../../corrections/erasure/storage/mirrors.js';
import type { LogPlan } from '../../log/byte-log.js';
import type { FolderCopy } from '../../log/stored/node-log.js';
import { indexBaseIn, indexBaseSequences } from '../../log/system-catalog/index-base.js';
import type { BatchSequences } from '../../log/system-catalog/sequences.js';
import { MemoirError } from '../../platform/errors.js';
import type { FullSettings } from '../full-settings.js';
import { recoverAndUpgrade } from '../opening/open-exclusive-store.js';
import { closeOnError } from '../opening/phases.js';
import { appendInternal } from './append-internal.js';
import { historySource, type HistorySource } from './history-source.js';

/** A history in a subfolder of the leader, opened as a store that runs no timers, expiry, effects or retention. */
export interface EditableCopy extends AsyncDisposable {
  readonly head: number;
  readonly history: HistorySource;
  erase(row: unknown, options: unknown, mirrors?: readonly ErasableMirror[]): Promise<ErasureReceipt>;
  /**
   * Appends the last batch, and saves a snapshot of the state after it.
   *
   * @returns the index of that batch
   */
  finish(last: LastBatch): Promise<number>;
}

export interface LastBatch {
  /** The `command` in its `meta`. */
  readonly command: string;
  /** The least index that it may have. */
  readonly indexMin: number;
  /** How many indexes it skips after the last one of the copied history. */
  readonly skipped?: number;
  readonly sequences?: BatchSequences;
  /** True deletes all earlier batches. */
  readonly dropsHistory?: boolean;
}

/** Checks and upgrades the data of the copy, as `openStore` does. @param plan that of the node's own folder */
export function openEditableCopy(settings: FullSettings, plan: LogPlan, copy: FolderCopy): Promise<EditableCopy> {
  const { log } = copy;
  return closeOnError(log, async () => {
    const withoutSnapshots = { ...plan, snapshotEvery: { batches: Number.MAX_SAFE_INTEGER } };
    const opening = { plan: withoutSnapshots, pendingBytesMax: undefined };
    const { parts, writer } = await recoverAndUpgrade(settings, log, opening);
    return {
      get head() {
        return parts.log.head;
      },
      history: historySource(copy, log, () => Promise.resolve()),
      erase: (row, options, mirrors) => eraseRow(parts, writer.erasureLog!, row, options, mirrors),
      async finish({ command, indexMin, skipped = 0, sequences, dropsHistory }) {
        if (dropsHistory === true && parts.rebuilds.needsOldestBatches(parts.retained.retainedFrom)) {
          const message = "a projection is yet to be built from the backup's history: keep that history";
          throw new MemoirError('OptionInvalid', message, { path: 'keepHistory' });
        }
        const offset = parts.log.head + 1;
        const base = Math.max(indexBaseIn(parts.metadata) + skipped, indexMin - offset);
        const all = { ...sequences, ...indexBaseSequences(base, offset) };
        await writer.commit(() => appendInternal(parts, { sequences: all }, { command }));
        await writer.saveSnapshot();
        if (dropsHistory === true) {
          await log.shelf.deleteBefore(offset);
          await log.deleteBefore(offset);
        }
        return offset + base;
      },
      [Symbol.asyncDispose]: () => writer.close(),
    };
  });
}
