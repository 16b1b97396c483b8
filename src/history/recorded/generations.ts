import type { Row } from '../../codecs/definitions/index-definition.js';
import { tupleOf } from '../../log/batch.js';
import { rowId } from '../../log/streams/net-changes.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { TableShape } from '../../projections/past/table-shape.js';
import { oldestSource, type StateSourceParts } from '../loader/state-sources.js';

/** Rows by `rowId`. The value undefined means that the key has no row. */
export type RowValues = Map<string, Row | undefined>;

/** Consecutive batches whose writers had the same definition of a table. */
export interface Generation {
  /** Undefined if they lacked the table. */
  readonly shape: TableShape | undefined;
  readonly from: number;
  to: number;
  /** The changed rows as they were before their first change. */
  readonly before: RowValues;
  /** The changed rows at the end of the generation, or at the wanted offset if that is earlier. */
  readonly after: RowValues;
}

/** Reads the retained generations of a table, up to the end of that with the offset. Returns none if it cannot. */
export function* generationsUpTo(
  parts: StateSourceParts,
  table: string,
  offset: number,
  pacer: Pacer,
): Steps<readonly Generation[]> {
  const { retained, projectionPast } = parts;
  const { head } = retained;
  const batches = retained.reader(pacer);
  const generations: Generation[] = [];
  for (let next = oldestSource(parts, offset) + 1; next <= head; next++) {
    const { changes } = yield* batches.at(next);
    const schema = yield* projectionPast.replays.schemaAt(next, pacer);
    if (schema === undefined) return next > offset ? generations : [];
    const shape = TableShape.of(schema, table);
    if (generations.length === 0 || generations.at(-1)!.shape?.id !== shape?.id) {
      if (next > offset) break;
      generations.push({ shape, from: next, to: next, before: new Map(), after: new Map() });
    }
    const generation = generations.at(-1)!;
    generation.to = next;
    for (const change of changes) {
      if (change.table !== table) continue;
      const id = rowId('', tupleOf(change.key));
      if (!generation.before.has(id)) generation.before.set(id, change.before);
      if (next <= offset) generation.after.set(id, change.after);
    }
  }
  return generations;
}
