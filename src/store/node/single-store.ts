import { newestStoredSchema } from '../../features/encoding/log-history.js';
import type { ReplacementState } from '../../features/snapshots/read-state.js';
import { partsLostFromStore } from '../../features/state-machines/dropped-data.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { NO_EVENTS } from '../../log/format/batch-coder.js';
import { activeReleaseIn } from '../../log/system-catalog/active-release.js';
import { storeHeadSequences } from '../../log/system-catalog/store-head.js';
import { MemoirError } from '../../platform/errors.js';
import type { FullSettings } from '../full-settings.js';

/** True if a state was written by transactions, not by the entries of a replicated log. */
export function isOfSingleStore({ head, sequences, newest }: ReplacementState): boolean {
  const { index, term } = newest?.meta ?? {};
  const isEntry = typeof index === 'number' && typeof term === 'number' && newest?.id === String(index);
  return head > 0 && !isEntry && activeReleaseIn(sequences).number === 0;
}

/**
 * Converts a single store's state for a state machine, using its offset as the entry index. The ids of its transactions
 * are forgotten, because a machine uses indexes as ids.
 *
 * @throws (rejects) `SchemaIncompatible` if the machine would drop a table or a field
 */
export async function asMachineState(state: ReplacementState, settings: FullSettings, log: ReadableLog) {
  const dropped = partsLostFromStore(settings, (await newestStoredSchema(log))!);
  const reasons = dropped.map(({ table, path }) => (path === undefined ? table : `${table}.${path}`));
  if (reasons.length > 0) {
    const message =
      `the store has ${reasons.join(', ')}, which this node lacks: give both the same definitions. ` +
      `If the store only keeps these data, open it once with drop: ${JSON.stringify(reasons)}`;
    throw new MemoirError('SchemaIncompatible', message, { reason: 'ReleaseDiffers', reasons });
  }
  const { head: offset, at } = state;
  const remembered = { id: String(offset), offset, at };
  return {
    ...state,
    sequences: new Map([...state.sequences, ...Object.entries(storeHeadSequences(offset))]),
    ids: [remembered],
    newest: { ...remembered, meta: { index: offset, term: 0 }, changes: [], events: NO_EVENTS },
  };
}
