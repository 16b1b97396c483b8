import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { Key } from '../../../codecs/keys/key.js';
import type { RetainedLog } from '../../../log/history/retained-log.js';
import type { Steps } from '../../../platform/async/steps.js';
import type { Pacer } from '../../../platform/scheduling/pacer.js';
import { changeIn } from '../../../engine/history/row-history.js';
import type { TableState } from '../../../engine/tables/table-state.js';
import type { PinnedState } from '../../../engine/views/view.js';
import { mayShareKeys, reverted, rowsAfter } from './shared-keys.js';
import type { AnyChange } from '../../../log/batch.js';

/** How many batches one index search returns. The first is wrong only after a hash collision or a failed migration. */
const CANDIDATES = 2;

/** The most changes that are read to find out whether a key had several rows. */
const CHAIN_MAX = 2 ** 10;

/**
 * Finds a row as of an offset: the `before` of its next change, or else the row in the state `later`. Before a
 * migration, other rows may have had the same key, so all changes up to the migration are undone.
 *
 * @returns undefined if the log has no index that helps, or if only the whole table can tell
 */
export function* rowAt(
  retained: RetainedLog,
  { table, key, offset }: { readonly table: TableState; readonly key: Key; readonly offset: number },
  later: PinnedState,
  pacer: Pacer,
): Steps<{ readonly row: Row | undefined } | undefined> {
  const { archive } = retained;
  if (archive === undefined) return undefined;
  const chain: AnyChange[] = [];
  const undoneFrom = (row: Row | undefined) => {
    const rows = rowsAfter([row], reverted(chain));
    return rows.length > 1 ? undefined : { row: rows[0] };
  };
  for (let from = offset + 1; from <= later.offset;) {
    const limit = chain.length === 0 ? CANDIDATES : CHAIN_MAX;
    const found = yield* archive.batchesOfRow(table.name, key, { from, to: later.offset, limit }, pacer);
    if (found === undefined) return undefined;
    // Check that the range is still retained: the index silently omits batches that were removed meanwhile.
    retained.checkBatch(from, pacer);
    const batches = retained.reader(pacer, found.reader);
    for (const candidate of found.offsets) {
      const change = changeIn(yield* batches.at(candidate), table, key);
      if (change === undefined) continue;
      if (!(yield* mayShareKeys(retained, table, candidate, pacer))) return undoneFrom(change.before);
      if (chain.push(change) > CHAIN_MAX) return undefined;
    }
    if (found.offsets.length < limit) break;
    from = found.offsets.at(-1)! + 1;
  }
  return undoneFrom(table.rowByKey(key, later.version));
}
