// A background projection has history only from the end of its build on, because a build commits no batches.

import type { Keep } from '../../log/retention/retention-options.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import type { OlderBatches } from '../../projections/refolded-batches.js';
import type { FullParts } from '../full-parts.js';

/** Ends a build before the batches that `keep` asks for, as far as the projection can read them synchronously. */
export function olderThanKept({ retained }: FullParts, older: OlderBatches, keep: Keep): OlderBatches {
  const kept = keep === 'all' ? Infinity : (keep.batches ?? Infinity);
  return { readOlder: (last) => older.readOlder(Math.max(retained.floor - 1, last - kept)) };
}

/** What to do about a read from before the build. */
export function adviceForEarlierStates({ name, from }: ProjectionDefinition): string {
  const advice =
    `The history of the projection ${name} begins where it was built or loaded. For an earlier state, pass it in ` +
    'the option `projections` of `readAt` or `timeline` on the store that it follows';
  if (from === 'rows') return advice;
  const other =
    'Or call `project` with a `keep` that is large enough, and no `snapshot`: that reaches back to ' +
    '`retainedFrom`, or on a shared log to the oldest batch in memory';
  return `${advice}. ${other}`;
}
