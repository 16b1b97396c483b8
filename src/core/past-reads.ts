import { handOutChanges, handOutHistory } from '../log/hand-out.js';
import { offsetOf, startOffset, type Position } from '../log/position.js';
import type { AnyChange } from '../log/batch.js';
import { MemoirError, show } from '../platform/errors.js';
import type { Pacer } from '../platform/scheduling/pacer.js';
import type { Steps } from '../platform/async/steps.js';
import { historyOf, type AnyRowChange } from '../projections/history/row-history.js';
import { diff } from '../projections/tables/diff.js';
import type { StoreParts } from './store-parts.js';
import type { HistoryRange } from './store-types.js';

/** Implements `diff` and `diffAsync`. */
export function* readDiff(
  { retained, settings }: StoreParts,
  from: number | Position,
  to: number | Position,
  pacer: Pacer,
): Steps<readonly AnyChange[]> {
  // An offset means the state after its batch, so the batch before the floor is a valid end, too.
  const checked = (point: number | Position): number =>
    startOffset(retained, offsetOf(retained, point) + 1, retained.floorFor(pacer)) - 1;
  return handOutChanges(yield* diff(retained.reader(pacer), checked(from), checked(to)), settings.development);
}

/** Implements `history` and `historyAsync`. */
export function* readRowHistory(
  parts: StoreParts,
  row: { readonly table: string; readonly key: unknown },
  { from, to }: HistoryRange,
  pacer: Pacer,
): Steps<readonly AnyRowChange[]> {
  const { engine, retained } = parts;
  const table = engine.tables.get(row.table);
  if (table === undefined) throw new MemoirError('OptionInvalid', `the store has no table ${show(row.table)}`);
  const floor = retained.floorFor(pacer);
  const range = {
    from: from === undefined ? floor : startOffset(retained, from, floor),
    to: to === undefined ? retained.head : offsetOf(retained, to),
  };
  if (to !== undefined) retained.checkState(range.to, pacer);
  const changes = yield* historyOf(parts, { table, key: table.toPrimaryKey(row.key) }, range, pacer);
  return handOutHistory(changes, parts.settings.development);
}
