import type { Events } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import { eraseRow } from '../../features/erasure/erase-row.js';
import type { ErasureReceipt } from '../../features/erasure/erasure-types.js';
import { HostedState } from '../../features/state-machines/hosted-state.js';
import { prepareForWrites } from '../../core/store-parts.js';
import type { LogPlan } from '../../log/byte-log.js';
import type { FolderCopy } from '../../log/stored/node-log.js';
import { LogAppender } from '../../txn/commit/log-appender.js';
import { historySource, type HistorySource } from '../node/history-source.js';
import { defaultWindow } from '../recovery/history-window.js';
import { recoverStore } from '../recovery/recover-store.js';
import type { StoreOptions } from '../types/options.js';
import { DurableWriter } from '../writers/durable-writer.js';
import { SnapshotSchedule } from '../writers/snapshot-schedule.js';
import { loadSharedHistory, nodeSettings, refuseStaleProjections } from './open-node-store.js';
import { closeOnError, commitToQueue } from './phases.js';

/** A copy of a node's folder, with the node's definitions. It runs no timers, expiry, effects or retention. */
export interface ErasableCopy extends AsyncDisposable {
  readonly history: HistorySource;
  erase(row: unknown, options: unknown): Promise<ErasureReceipt>;
  /** Appends the last batch, and returns a snapshot of the state after it. */
  finish(...batch: Parameters<HostedState['append']>): Promise<Uint8Array>;
}

/** @param plan the log plan of the node's own folder */
export function openErasableCopy(
  options: StoreOptions<Tables, Events>,
  plan: LogPlan,
  copy: FolderCopy,
): Promise<ErasableCopy> {
  const { log } = copy;
  return closeOnError(log, async () => {
    const settings = nodeSettings(options, plan, 'all');
    await loadSharedHistory(settings, log);
    const appender = new LogAppender(log);
    const schedule = new SnapshotSchedule({ batches: Number.MAX_SAFE_INTEGER });
    const commits = commitToQueue(settings, { appender, pendingBytesMax: undefined });
    const recovery = await recoverStore(settings, log, { ...commits, history: defaultWindow(settings, log), schedule });
    const { parts, committer: queue } = recovery;
    const writer = new DurableWriter({ ...recovery, queue, durableLog: log, appender, schedule });
    refuseStaleProjections(parts, writer);
    // Activate the guard, or the erasure would mark a projection as current although it awaits its rebuild.
    if (settings.rebuild === 'online') parts.projectionGuard.activate();
    prepareForWrites(parts);
    return {
      history: historySource(copy, log, () => Promise.resolve()),
      erase: (row, given) => eraseRow(parts, writer.erasureLog!, row, given),
      async finish(...batch) {
        await writer.commit(() => new HostedState(parts).append(...batch));
        return await log.shelf.open(await writer.saveSnapshot());
      },
      [Symbol.asyncDispose]: () => writer.close(),
    };
  });
}
