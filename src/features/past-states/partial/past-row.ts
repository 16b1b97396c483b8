import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { Key } from '../../../codecs/keys/key.js';
import type { RetainedLog } from '../../../log/retained-log.js';
import type { Steps } from '../../../platform/async/steps.js';
import type { Pacer } from '../../../platform/scheduling/pacer.js';
import { changeIn } from '../../../projections/history/row-history.js';
import type { TableState } from '../../../projections/tables/table-state.js';
import type { PinnedState } from '../../../projections/views/view.js';

/** The candidates that one search asks for. The first is wrong only if hashes collide, or a migration has failed. */
const CANDIDATES = 2;

/**
 * A row as it was at an offset: as its next change has found it, or as it still is in a later state.
 *
 * @returns undefined if the log has no index that helps
 */
export function* rowAt(
  retained: RetainedLog,
  { table, key, offset }: { readonly table: TableState; readonly key: Key; readonly offset: number },
  later: PinnedState,
  pacer: Pacer,
): Steps<{ readonly row: Row | undefined } | undefined> {
  const { archive } = retained;
  if (archive === undefined) return undefined;
  for (let from = offset + 1; from <= later.offset;) {
    const found = yield* archive.batchesOfRow(table.name, key, { from, to: later.offset, limit: CANDIDATES }, pacer);
    if (found === undefined) return undefined;
    // An index lacks the batches that were removed meanwhile.
    retained.checkBatch(from, pacer);
    const batches = retained.reader(pacer, found.reader);
    for (const candidate of found.offsets) {
      const change = changeIn(yield* batches.at(candidate), table, key);
      if (change !== undefined) return { row: change.before };
    }
    if (found.offsets.length < CANDIDATES) break;
    from = found.offsets.at(-1)! + 1;
  }
  return { row: table.rowByKey(key, later.version) };
}
