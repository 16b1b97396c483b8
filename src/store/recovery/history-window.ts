import type { NamedConsumers } from '../../changes/consumers/named-consumers.js';
import type { RecoveredState } from '../../snapshots/recovered-state.js';
import { oldestRetained } from '../../log/position.js';
import { DEFAULT_KEEP } from '../../log/retention/retention-options.js';
import { platform } from '../../platform/platform.js';
import type { ArchivedLog } from '../archive/log-archive.js';
import { retentionOf } from '../archive/retention-limit.js';
import type { FullParts } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';

/** The most replayed batches that recovery keeps in the default window. Skipping the history of the rest is faster. */
const RECOVERED_MAX = 4096;

/** Decides which batches recovery keeps in memory. */
export interface HistoryWindow {
  /** The offset of the oldest batch to keep. Recovery raises it to the floor of the log if it is lower. */
  readonly firstOffset: (snapshot: Pick<RecoveredState, 'head' | 'at'> | undefined) => number;
  /** Tells retention which batches must stay in memory. Called before any are added. */
  readonly attach?: (parts: FullParts) => void;
}

/** True if old batches can be read synchronously when they are needed, so that recovery need not load them. */
export function readsOnDemand({ readsOnlyWindow }: FullSettings, log: ArchivedLog): boolean {
  return readsOnlyWindow !== true && log.canIndex === true;
}

/** True if all batches of the window must be decoded, to learn the sizes of rows or the versions of projections. */
export function needsDecoded({ keep, projections }: FullSettings): boolean {
  return projections.length > 0 || (keep !== 'all' && keep.bytes !== undefined);
}

/** The largest window that `keep` allows. @param defaultBatches applies if `keep` limits only the age or the size */
export function fullWindow({ keep }: FullSettings, log: ArchivedLog, defaultBatches = Infinity): HistoryWindow {
  const batches = keep === 'all' ? Infinity : (keep.batches ?? defaultBatches);
  return { firstOffset: () => Math.max(log.head + 1 - batches, Math.min(oldestRetained(log), log.head + 1)) };
}

/** The window that `keep` allows, without older batches if they can be read on demand. */
export function defaultWindow(settings: FullSettings, log: ArchivedLog): HistoryWindow {
  // Cap the batch count: what the log retains may far exceed the age or size limit of `keep`.
  const full = fullWindow(settings, log, DEFAULT_KEEP.batches);
  if (!readsOnDemand(settings, log)) return full;
  return {
    firstOffset(snapshot) {
      const first = full.firstOffset(snapshot);
      if (snapshot === undefined) return first;
      if (settings.hasDefaultKeep && log.head - snapshot.head > RECOVERED_MAX)
        return Math.max(first, log.head + 1 - RECOVERED_MAX);
      // If a wrong clock has dated the newest batch in the future, loading it corrects its time.
      return Math.max(first, snapshot.at > platform.clock() ? snapshot.head : snapshot.head + 1);
    },
    attach({ retention }) {
      retention.isLogReadable = true;
    },
  };
}

/** Keeps the state hashes of the batches that the default window skips, since the log does not store them. */
export function keepSkippedHashes(settings: FullSettings, log: ArchivedLog, { metadata, head }: RecoveredState): void {
  const { keep, hasDefaultKeep } = settings;
  if (keep === 'all' || !hasDefaultKeep || !readsOnDemand(settings, log)) return;
  metadata.hash?.keepFrom(head + 1, keep.batches ?? DEFAULT_KEEP.batches);
}

/** The default window, and the batches that named consumers still need, unless the log can always supply them. */
export function consumersWindow(settings: FullSettings, log: ArchivedLog, consumers?: NamedConsumers): HistoryWindow {
  const base = defaultWindow(settings, log);
  const isLogComplete = readsOnDemand(settings, log) && retentionOf(settings) === 'all';
  return {
    firstOffset(snapshot) {
      const first = base.firstOffset(snapshot);
      return consumers === undefined || isLogComplete ? first : Math.min(first, consumers.oldestHeld);
    },
    attach(parts) {
      base.attach?.(parts);
      parts.retention.isLogComplete = isLogComplete;
      consumers?.attach(parts);
    },
  };
}

/** The same window, but it starts empty: recovery reads only what the current state needs. */
export function startingEmpty(base: HistoryWindow, log: ArchivedLog): HistoryWindow {
  return { ...base, firstOffset: () => log.head + 1 };
}
