import type { AnyBatch } from '../batch.js';
import type { BatchSequences, Sequences } from './sequences.js';

const INDEX_BASE = 'memoir.setting.index-base';
const INDEX_SINCE = 'memoir.setting.index-since';

interface State {
  readonly sequences: Sequences;
  readonly newest: AnyBatch | undefined;
}

/**
 * What a cluster adds to the offset of a batch to get its index. Programs use indexes as fencing tokens, so they must
 * grow also when a restore or a recovery uses offsets again.
 */
export function indexBaseIn(state: State): number {
  const base = state.sequences.get(INDEX_BASE);
  if (base !== undefined) return base;
  const index = entryIndexIn(state);
  return index === undefined ? 0 : index - state.newest!.offset;
}

/** The index of the newest entry in a state that a replicated command has written last; otherwise undefined. */
export function entryIndexIn({ sequences, newest }: State): number | undefined {
  const index = newest?.meta['index'];
  return typeof index === 'number' && newest!.id === String(index) && !sequences.has(INDEX_BASE) ? index : undefined;
}

/** The offset of the batch that has set the base. Earlier batches had other indexes when they were written. */
export function indexSinceIn(sequences: Sequences): number {
  return sequences.get(INDEX_SINCE) ?? 0;
}

export function indexBaseSequences(base: number, offset: number): BatchSequences {
  return { [INDEX_BASE]: base, [INDEX_SINCE]: offset };
}
