// For a recent state, reverting the newest batches is faster than replaying from an older snapshot.

import { isCounter } from '../../log/system-catalog/timers.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { EntryCursor } from '../archive/entry-cursor.js';
import { LogArchive } from '../archive/log-archive.js';
import type { FullParts } from '../full-parts.js';

/** About how many batches can be reverted in the time that loading the rows of a snapshot takes. */
export function reachOf({ engine }: FullParts): number {
  return Math.max(1024, engine.rows / 16);
}

/** True if an offset is within `reachOf` the head, and reverting the later batches gives the same state as recovery. */
export function* canTakeBack(parts: FullParts, offset: number, pacer: Pacer): Steps<boolean> {
  const { archive, head, retainedFrom } = parts.retained;
  if (!(archive instanceof LogArchive) || head > archive.log.head) return false;
  const isNear = offset >= Math.max(archive.log.floor, head - reachOf(parts));
  const hasIds = retainedFrom <= Math.max(1, offset - parts.settings.idWindow);
  if (!isNear || !hasIds) return false;
  // Require the current schema: under another, the tables, fields and `before` rows of a batch may differ.
  const entries = new EntryCursor(archive, pacer);
  for (let at = offset; at <= head; at++)
    if (!archive.decoders.schemaOf((yield* entries.at(at)).schema).isCurrent) return false;
  return yield* hasSequencesAt(parts, offset, pacer);
}

/** Whether the sequences can be reverted. Batches store only new values, so the old ones must be in nearby batches. */
function* hasSequencesAt(parts: FullParts, offset: number, pacer: Pacer): Steps<boolean> {
  const { retained } = parts;
  const batches = retained.reader(pacer);
  const missing = new Set<string>();
  for (let later = offset + 1; later <= retained.head; later++)
    for (const name of Object.keys((yield* batches.at(later)).sequences ?? {})) missing.add(name);
  // Sequences other than counters mark upgrades, erasures and rebuilds, which do more than their batches show.
  if (![...missing].every(isCounter)) return false;
  const oldest = Math.max(retained.retainedFrom, offset - reachOf(parts));
  for (let earlier = offset; missing.size > 0 && earlier >= oldest; earlier--)
    for (const name of Object.keys((yield* batches.at(earlier)).sequences ?? {})) missing.delete(name);
  return missing.size === 0;
}
