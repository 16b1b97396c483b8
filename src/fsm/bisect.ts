import { equalPlain, MemoirError, type Tables } from '../core/facade.js';
import { internalsOf, PAST, type ReadableStore } from '../store/facade.js';
import type { Commands } from '../commands/command-types.js';
import type { Fsm } from './types.js';

/** The point at which two replicas diverged. */
export interface Divergence {
  /** The index of the first entry with a different result. */
  readonly index: number;
  /** The offset of that entry's batch. */
  readonly offset: number;
}

type Replica = Pick<Fsm<Tables, Commands<Tables>>, 'indexOf' | 'appliedIndex'> & {
  readonly store: Pick<ReadableStore<Tables>, 'head' | 'retainedFrom' | 'stateHash'>;
};

/**
 * Finds the first entry after which two replicas of the same log diverged. It compares the state hashes and the `meta`
 * of every batch that both still have: a binary search would miss states that differed and became equal again. This
 * takes some microseconds per batch.
 *
 * @param a a replica, created with `stateHash`, which is the default
 * @param b another replica with the same commands, log and versions of projections
 * @returns undefined if the replicas agree on everything that both have. If they already differ in the oldest state
 *   that both have, that is returned, and they may have diverged before.
 * @throws `OffsetCompacted` if there is no state that both still have
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { table } from 'memoir';
 * import { commandOn } from 'memoir/commands';
 * import { bisect, createFsm } from 'memoir/fsm';
 *
 * const tables = { rows: table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' }) };
 * const command = commandOn(tables);
 * let clock = 0;
 * const make = () =>
 *   createFsm({
 *     tables,
 *     // A bug: the result depends on a variable outside of the tables.
 *     commands: { put: command(t.strict({ id: t.string }), (tx, { id }) => void tx.rows.put({ id, n: clock })) },
 *   });
 * const [a, b] = [make(), make()];
 * for (const index of [1, 2, 3]) {
 *   const entry = { index, term: 1, data: a.encode('put', { id: `r${index}` }, { at: 0 }) };
 *   a.apply(entry);
 *   if (index === 2) clock++;
 *   b.apply(entry);
 * }
 * console.log(bisect(a, b)); // { index: 2, offset: 2 }
 * ```
 */
export function bisect(a: Replica, b: Replica): Divergence | undefined {
  const oldest = Math.max(a.store.retainedFrom, b.store.retainedFrom) - 1;
  const newest = Math.min(a.store.head, b.store.head);
  if (newest < oldest) {
    const [behind, ahead] = a.store.head === newest ? [a, b] : [b, a];
    const first = ahead.indexOf(Math.min(ahead.store.retainedFrom, ahead.store.head));
    const ends = `one ends at index ${behind.appliedIndex}, the other begins at index ${first}`;
    const problem = `the replicas have no state in common: ${ends}`;
    const fields = { requested: newest, floor: oldest + 1, head: newest };
    throw new MemoirError('OffsetCompacted', `${problem}. Keep more history, or compare them sooner`, fields);
  }
  for (let offset = oldest; offset <= newest; offset++) {
    if (a.store.stateHash(offset) !== b.store.stateHash(offset) || (offset > oldest && !equalMeta(a, b, offset)))
      return { index: (hasIndexOf(a, offset) ? a : b).indexOf(offset), offset };
  }
  return undefined;
}

/** Batches of different entries or outcomes can leave the same state, but they differ in `meta`. */
function equalMeta(a: Replica, b: Replica, offset: number): boolean {
  const metaIn = ({ store }: Replica) => internalsOf(store)[PAST]!().batchAt(offset).meta;
  return equalPlain(metaIn(a), metaIn(b));
}

/** Whether a replica knows the exact index of an offset: it needs the batch, or the offset must be its head. */
function hasIndexOf({ store: { retainedFrom, head } }: Replica, offset: number): boolean {
  return offset >= retainedFrom || offset === head;
}
