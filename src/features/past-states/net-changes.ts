import type { Engine } from '../../engine/tables/engine.js';
import type { AnyChange } from '../../log/batch.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { NetRows } from '../snapshots/merge/net-rows.js';
import { LoadedRows } from './loaded-rows.js';
import type { StateSourceParts } from './state-sources.js';

export interface NetChanges {
  readonly net: NetRows;
  /** The offset of the state that they lead to. */
  readonly offset: number;
}

/**
 * Collects the changes that lead from one state towards another, forwards or backwards. It stops early if they take too
 * much memory.
 *
 * @param engine has the tables of the state
 * @throws `HistoryFull` if the rows do not fit into the heap
 */
export function* netChanges(
  parts: StateSourceParts,
  engine: Engine,
  [from, to]: readonly [from: number, to: number],
  pacer: Pacer,
): Steps<NetChanges> {
  const withoutBefore = from < to ? [...engine.tables.keys()] : [];
  const batches = parts.retained.reader(pacer, undefined, { events: [], withoutMeta: true, withoutBefore });
  const rows = new LoadedRows(parts.engine);
  const net = new NetRows(engine);
  const add = (table: string, before: AnyChange['before'], after: AnyChange['after']): void =>
    net.add({ table, before, after: after && rows.row(table, after) });
  let offset = from;
  for (; offset < to && !net.isFull; offset++) {
    const { changes } = batches.find?.(offset + 1) ?? (yield* batches.at(offset + 1));
    for (const { table, before, after } of changes) add(table, before, after);
  }
  for (; offset > to && !net.isFull; offset--) {
    const { changes } = batches.find?.(offset) ?? (yield* batches.at(offset));
    for (const { table, before, after } of changes.toReversed()) add(table, after, before);
  }
  return { net, offset };
}
