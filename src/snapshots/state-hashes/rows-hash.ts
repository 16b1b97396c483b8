import { tableLabel, StateHash } from '../../codecs/values/state-hash.js';
import type { Engine } from '../../engine/tables/engine.js';
import { inSlices, SLICE_MS, type Scheduler } from '../../platform/scheduling/time-slices.js';

/** Hashes all rows in slices, if `wanted`. The rows must not change meanwhile. */
export async function hashRows(engine: Engine, wanted: boolean, scheduler: Scheduler): Promise<StateHash | undefined> {
  if (!wanted) return undefined;
  const hash = new StateHash();
  for await (const _ of inSlices(addRows(engine, hash), SLICE_MS, scheduler));
  return hash;
}

function* addRows(engine: Engine, hash: StateHash): Generator<undefined> {
  for (const [name, { rows }] of engine.tables) {
    for (const [, row] of rows.entries()) {
      if (row === undefined) continue;
      hash.add(tableLabel(name), row);
      yield undefined;
    }
  }
}
