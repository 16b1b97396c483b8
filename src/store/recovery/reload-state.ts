// An open store reads its log again. Both ways must give the rows and sequences that opening the log gives.

import { loadHistory } from '../../snapshots/encoding/log-history.js';
import { logReadOptions, readBatches } from '../../snapshots/encoding/stored-batches.js';
import { endReading, recoverHead, replacementOf, type ReplacementState } from '../../snapshots/read-state.js';
import type { RecoveredState } from '../../snapshots/recovered-state.js';
import type { AnyBatch } from '../../log/batch.js';
import type { ReadableLog } from '../../log/byte-log.js';
import type { ProjectionPast } from '../../projections/past/projection-past.js';
import type { ArchivedLog } from '../archive/log-archive.js';
import type { FullParts } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';
import { loadState } from './load-state.js';

export interface ReloadedState extends ReplacementState {
  /** What a store that opens the log now would know of its projections. */
  readonly projectionPast: ProjectionPast;
}

/**
 * Reads the state and the schema history of a log that an open store cannot follow any further.
 *
 * @param check can refuse the state. Its settings have the schema history of that state
 */
export async function reloadState(
  parts: FullParts,
  log: ArchivedLog,
  check?: (settings: FullSettings, state: RecoveredState) => Promise<void>,
): Promise<ReloadedState> {
  const { engine, projector } = parts;
  const releases = parts.settings.releases?.fork();
  await loadHistory(releases, log);
  const options = { history: { firstOffset: () => log.head + 1 }, replaced: { engine, projector } };
  const settings = { ...parts.settings, releases };
  const { state, window } = await loadState(settings, log, options);
  await endReading(window);
  await check?.(settings, state);
  state.markChangedProjections();
  return { ...replacementOf(state), releases, projectionPast: state.projectionPast };
}

/**
 * Reads the state of a store, and the batches that it has, again from a log: values were erased there.
 *
 * @returns undefined if the log no longer has them, so that only a newer state can be read
 */
export async function readHistory(
  parts: FullParts,
  source: ReadableLog,
): Promise<{ readonly state: ReplacementState; readonly history: readonly AnyBatch[] } | undefined> {
  const { head, floor } = parts.log;
  if (source.head < head || source.floor > head + 1) return undefined;
  const { lineage, shelf } = source;
  const upToHead: ReadableLog = {
    lineage,
    shelf,
    head,
    floor: source.floor,
    read: (from, to = head) => source.read(from, Math.min(to, head)),
  };
  const offsets = await shelf.list();
  if (source.floor > 1 && !offsets.some((offset) => offset <= head && offset >= source.floor - 1)) return undefined;
  const recovered = await recoverHead(parts, upToHead);
  recovered.markChangedProjections();
  const state = replacementOf(recovered);
  const history: AnyBatch[] = [];
  const options = logReadOptions(parts.settings, upToHead, recovered.schemas.current);
  for await (const batch of readBatches(options, Math.max(floor, source.floor))) history.push(batch);
  return { state, history };
}
