import type { MetadataContent } from '../../snapshots/encoding/stored-metadata.js';
import type { BatchToUndo, OffsetRange } from '../../log/history/archive.js';
import type { RememberedId } from '../../log/batch.js';
import { revertStreams } from '../../log/events/forgotten-streams.js';
import type { UnknownTables } from '../../log/format/unknown-tables.js';
import { isCounter } from '../../log/system-catalog/timers.js';
import { MemoirError } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { Steps } from '../../platform/async/steps.js';
import { isOutsideWindow } from '../../txn/metadata/id-window.js';
import { EntryCursor } from '../archive/entry-cursor.js';
import { LogArchive } from '../archive/log-archive.js';
import type { FullParts } from '../full-parts.js';

interface PastIds {
  readonly ids: readonly RememberedId[];
  /** False if some may be missing, because their batches are no longer retained. */
  readonly isComplete: boolean;
}

/** The metadata of a store at an offset: that of its head, with the later batches reverted. */
export function* metadataAt(parts: FullParts, offset: number, pacer: Pacer): Steps<MetadataContent> {
  const { metadata, retained } = parts;
  const { head } = retained;
  const present = metadata.capture();
  if (offset === head) return present;
  const sequences = new Map(present.sequences);
  const streams = new Map(present.streams);
  const uncertain = new Set<string>();
  const batches = retained.reader(pacer);
  for (let later = head; later > offset; later--) {
    const batch = yield* batches.at(later);
    revertStreams(streams, batch);
    for (const [name, after] of Object.entries(batch.sequences ?? {})) {
      const isKnown = metadata.jumps.covers(later);
      const before = isKnown || isCounter(name) ? metadata.jumps.before(later, name, after) : undefined;
      if (before === undefined) sequences.delete(name);
      else sequences.set(name, before);
      if (!isKnown) uncertain.add(name);
    }
  }
  for (let earlier = offset; uncertain.size > 0 && earlier >= retained.retainedFrom; earlier--) {
    const batch = yield* batches.at(earlier);
    for (const [name, last] of Object.entries(batch.sequences ?? {}))
      if (uncertain.delete(name)) sequences.set(name, last);
  }
  if (retained.retainedFrom === 1) for (const name of uncertain) sequences.delete(name);
  const unknown = yield* unknownAt(parts, present.unknown, { from: offset + 1, to: head }, pacer);
  const { ids } = yield* idsAt(parts, offset, pacer);
  const newest = offset < retained.retainedFrom ? undefined : yield* batches.at(offset);
  return { sequences, streams, ids, newest, unknown };
}

/**
 * Returns the tables without a definition as they were before `range`, and leaves `present` unchanged. Their changes
 * are only in the stored entries, not in the batches in memory.
 */
function* unknownAt(parts: FullParts, present: UnknownTables, range: OffsetRange, pacer: Pacer): Steps<UnknownTables> {
  if (present.isEmpty) return present;
  const { archive } = parts.retained;
  const tables = present.copy();
  const stored =
    archive instanceof LogArchive
      ? { entries: new EntryCursor(archive, pacer), takeBack: archive.decoders.unknownReverter(tables) }
      : undefined;
  for (let later = range.to; later >= range.from; later--) {
    if (!(yield* batchToUndo(parts, later, pacer)).isPartial) continue;
    if (stored === undefined) throw partialError(later);
    stored.takeBack(yield* stored.entries.at(later));
  }
  return tables;
}

/** As `Archive.batchToUndo`, for any batch that a store retains. */
export function* batchToUndo({ retained, metadata }: FullParts, offset: number, pacer: Pacer): Steps<BatchToUndo> {
  retained.checkBatch(offset, pacer);
  const batch = retained.memory.find(offset);
  if (batch === undefined) return yield* retained.archive!.batchToUndo(offset, pacer);
  return { batch, isPartial: metadata.partial.has(offset) };
}

/** The transaction ids that were remembered at an offset. Those that are forgotten by now come from their batches. */
export function* idsAt({ metadata, retained, settings }: FullParts, offset: number, pacer: Pacer): Steps<PastIds> {
  const present = [...metadata.capture().ids];
  const newestFirst = present.filter((id) => id.offset <= offset).reverse();
  const result = (isComplete: boolean): PastIds => ({ ids: newestFirst.reverse(), isComplete });
  if (present.length < settings.idWindow || settings.idWindow === 0) return result(true);
  if (offset < retained.retainedFrom) return result(offset === 0);
  const batches = retained.reader(pacer);
  const end = yield* batches.at(offset);
  for (let earlier = Math.min(offset, present[0]!.offset - 1); earlier >= retained.retainedFrom; earlier--) {
    const { id, at, hasGeneratedId } = yield* batches.at(earlier);
    if (isOutsideWindow({ offset: earlier, at }, newestFirst.length, settings.idWindow, end)) return result(true);
    if (id !== undefined && hasGeneratedId !== true) newestFirst.push({ id, offset: earlier, at });
  }
  return result(retained.retainedFrom === 1);
}

function partialError(offset: number): MemoirError {
  const reason = `batch ${offset} changed tables that this store does not define`;
  const message = `${reason}: fork at that offset or later, or open the store with these tables`;
  return new MemoirError('SchemaIncompatible', message, { offset, reasons: [reason] });
}
