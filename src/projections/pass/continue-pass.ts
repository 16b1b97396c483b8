import { copyRowsInSteps, rowsOf } from '../../engine/tables/copy-rows.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import { Engine } from '../../engine/tables/engine.js';
import { settled, type Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { CheckedLog } from '../building/log-input.js';
import { copyPastRows } from '../building/retained-start.js';
import { insertBatches, type StandaloneProjection } from '../building/standalone-projection.js';
import { isReadyMadeFromRows } from '../definition/projection.js';
import { emptyGroup } from '../new-build.js';
import type { ProjectionParts } from '../projections-feature.js';
import type { LastBatch, LogPass } from './log-pass.js';

/** A pass, and the log from which it can fold further batches. */
export interface PassInput {
  readonly pass: LogPass;
  readonly log: CheckedLog;
  readonly pacer: Pacer;
}

/**
 * Gives an empty build the rows of a pass, so that it has only the later batches to fold.
 *
 * @returns the last batch in those rows; undefined if the build must fold the whole log itself
 */
export function* continuePass(
  parts: ProjectionParts,
  { pass, log, pacer }: PassInput,
  state: StandaloneProjection,
): Steps<LastBatch | undefined> {
  const { group, upstream } = state;
  const readers = group.filter((one) => isReadyMadeFromRows(one) && !pass.members.includes(one));
  const folded = [...(upstream?.definitions ?? []), ...group].filter((one) => !readers.includes(one));
  if (log.floor > 1 || !pass.covers(folded) || !(yield* pass.foldTo(log, parts.log.head))) return undefined;
  const { last } = pass;
  const fromRows = readers.length === 0 ? undefined : emptyGroup(parts, readers, true);
  const targets = upstream === undefined ? [state] : [state, upstream.state];
  const sources = [
    ...targets.flatMap(({ sources: names, engine }) => [...names].filter((name) => engine.tables.has(name))),
    ...(fromRows?.sources ?? []),
  ];
  const tables = new Map([...(yield* settled(storedRows(parts, pass, sources))), ...pass.tables]);
  function* load(): Generator<undefined> {
    for (const name of fromRows?.sources ?? []) {
      const source = tables.get(name)!;
      for (const batch of insertBatches(source, rowsOf(source, Infinity), last)) {
        parts.transactions.forbidDuring(() => fromRows!.buildFold(batch));
        yield;
      }
    }
    const all = new Map([...(fromRows?.engine.tables ?? []), ...tables]);
    for (const { engine } of targets) yield* copyRowsInSteps(all, Infinity, engine);
  }
  for (const _ of load()) if (pacer.isDue()) yield pacer.pause();
  return last;
}

/** The store's rows at the end of the pass, for those of these tables that the pass has no copy of. */
async function storedRows(parts: ProjectionParts, pass: LogPass, names: readonly string[]): Promise<Engine['tables']> {
  const missing = [...definitionsOf(parts.engine)].filter(([name]) => names.includes(name) && !pass.tables.has(name));
  const engine = new Engine(new Map(missing));
  if (missing.length > 0) await copyPastRows(parts, pass.last.offset, engine, []);
  return engine.tables;
}
