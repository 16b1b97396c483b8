import { lossSequences, newestRangeEntry } from '../../log/system-catalog/incomplete-ranges.js';
import type { BatchSequences } from '../../log/system-catalog/sequences.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import type { ProjectedStart } from './projection-start.js';

/**
 * A background projection that lags behind an erasure folds batches from which that erasure has removed rows of its
 * source. Its own states there are incomplete too. Returns the sequences by which its batch records that, if any.
 */
export function inheritedLoss(
  { source, parts }: ProjectedStart,
  { name: projection, sources, tables }: ProjectionDefinition,
  offset: number,
): BatchSequences | undefined {
  const own = parts.projectionPast.incomplete;
  const continues = own.has(projection, offset - 1);
  const incomplete = source.settings.projections
    .filter(({ name }) => source.projectionPast.incomplete.has(name, offset))
    .flatMap((one) => [...one.tables.keys()].filter((table) => sources.has(table)));
  // A state is refused only once a later batch has recorded a range, so that the head stays readable.
  if (incomplete.length === 0) return continues ? newestRangeEntry(offset) : undefined;
  const rangeFor = (extendsLast: boolean) => ({ from: extendsLast ? offset - 1 : offset, to: offset });
  const hasRemovals = incomplete.some((table) => source.projectionPast.incomplete.hasRemovals(table, offset));
  const removedFrom = hasRemovals ? [...tables.keys()] : [];
  const removals = removedFrom.map((table) => ({ table, ...rangeFor(own.hasRemovals(table, offset - 1)) }));
  const loss = { incomplete: [{ projection, ...rangeFor(continues) }], removals };
  return lossSequences(loss, parts.metadata.sequences, offset);
}
