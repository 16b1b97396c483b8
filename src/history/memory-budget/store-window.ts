import { STREAMS_TABLE } from '../../codecs/schema/table-roles.js';
import { binarySearch } from '../../platform/collections/binary-search.js';
import type { PastStateParts } from '../past-states-feature.js';

export interface BudgetSettings {
  /** False if the program has set `keep`, which the budget does not change. */
  readonly hasDefaultKeep: boolean;
}

export type BudgetParts = PastStateParts & {
  readonly settings: BudgetSettings & {
    readonly isFollower?: true;
    readonly isStored: boolean;
    readonly machine: { readonly release?: number | undefined } | undefined;
  };
};

/** A `cache` has batches that can be read synchronously from the disk. A `fixed` window never shrinks. */
export type WindowKind = 'cache' | 'history' | 'fixed';

export function windowKind(parts: BudgetParts): WindowKind {
  if (!parts.settings.hasDefaultKeep || parts.settings.keep === 'all') return 'fixed';
  if (parts.retention.isLogReadable) return 'cache';
  return isReadByCommands(parts) ? 'fixed' : 'history';
}

/** The commands of a state machine without a release read event streams from its window, unless those are state. */
function isReadByCommands({ settings: { machine }, metadata, engine }: BudgetParts): boolean {
  if (machine === undefined || machine.release !== undefined) return false;
  return metadata.streams.size > (engine.tables.get(STREAMS_TABLE)?.rowCountAt(Infinity) ?? 0);
}

/** Marks the oldest batches for removal, until the window fits a size. Returns false if it marks none. */
export function shrinkWindow({ log, retention, metadata }: BudgetParts, bytesMax: number): boolean {
  const { windowStart } = retention;
  // The newest batch stays.
  const start = binarySearch(windowStart, log.head, (offset) => retention.versions.memoryFrom(offset) <= bytesMax);
  if (start <= windowStart) return false;
  if (!retention.isLogReadable) for (const batch of log.read(windowStart, start - 1)) metadata.rememberEvicted(batch);
  retention.evictedBefore = start;
  return true;
}
