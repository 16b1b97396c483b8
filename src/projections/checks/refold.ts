// The two ways to build a projection again for a check: from the rows of its sources, and from the log.

import type { Engine } from '../../engine/tables/engine.js';
import type { AnyBatch } from '../../log/batch.js';
import type { Steps } from '../../platform/async/steps.js';
import { selectionOf } from '../building/fold-selection.js';
import { SourceCopyNeeded } from '../building/standalone-projection.js';
import type { Upstream } from '../chains/upstream.js';
import { CheckFold } from './check-fold.js';
import { inputOfRows, type Check, type Input } from './check-input.js';

/** The result of a new fold. */
export interface Refolded {
  readonly tables: Engine['tables'];
  /** The projections that it reads, if they were folded, too. */
  readonly upstream?: Upstream | undefined;
}

export function refoldRows(check: Check): Steps<Refolded> {
  return withCopiesIfNeeded(check, (copiesSources) => foldAll(check, inputOfRows(check), copiesSources));
}

/**
 * @param newUpstream returns undefined if the projection gets the logged rows of all projections that it reads
 * @throws `LoggedRowsNeeded` if an upstream projection cannot be folded
 */
export function refoldLog(check: Check, newUpstream: () => Upstream | undefined): Steps<Refolded> {
  const { definition, log, last } = check;
  return withCopiesIfNeeded(check, (copiesSources) => {
    const upstream = newUpstream();
    const group = [...(upstream?.definitions ?? []), definition];
    const input = log.read(last.offset, selectionOf(group, copiesSources || upstream !== undefined));
    return foldAll(check, input, copiesSources, upstream);
  });
}

/** Most folds read no source, and need half the time and far less memory without copies of the sources. */
function* withCopiesIfNeeded(check: Check, attempt: (copiesSources: boolean) => Steps<Refolded>): Steps<Refolded> {
  try {
    return yield* attempt(check.findsHiddenState && check.definition.pipeline !== undefined);
  } catch (error) {
    if (!(error instanceof SourceCopyNeeded)) throw error;
    return yield* attempt(true);
  }
}

function* foldAll(check: Check, input: Input, copiesSources: boolean, upstream?: Upstream): Steps<Refolded> {
  const { definition, owner, source, findsHiddenState, onInput } = check;
  using fold = new CheckFold(definition, owner, { copiesSources, findsHiddenState });
  const { tables = [], events } = selectionOf([...(upstream?.definitions ?? []), definition], true);
  const count = { batches: 0, items: 0 };
  function* converted(batches: Iterable<AnyBatch>): Generator<AnyBatch> {
    for (const batch of batches) {
      for (const { table } of batch.changes) if (tables.includes(table)) count.items++;
      for (const { type } of batch.events) if (events.includes(type)) count.items++;
      onInput?.(Math.max(++count.batches, count.items));
      yield upstream?.convert(batch) ?? batch;
    }
  }
  yield* input((batches) => source.transactions.forbidDuring(() => fold.add(converted(batches))));
  return { tables: fold.state.engine.tables, upstream };
}
