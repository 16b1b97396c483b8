import { isDeepStrictEqual } from 'node:util';

export interface SeenChange {
  readonly table: string;
  readonly key: unknown;
  readonly before: unknown;
  readonly after: unknown;
}

/** A batch as a subscriber received it. */
export interface SeenBatch {
  readonly offset: number;
  readonly at: number;
  readonly changes: readonly SeenChange[];
}

/** Rows by table and key. */
export type Rows = ReadonlyMap<string, unknown>;

/** Everything that a test observed of a store. */
export interface History {
  /** All batches, as received by a subscriber. */
  readonly batches: readonly SeenBatch[];
  /** The state in `now()` while the subscriber received each batch. */
  readonly told: readonly Rows[];
  /** The state at each offset from 0, read at the end of the test. */
  readonly states: readonly Rows[];
  /** The batches that later subscribers received, by the offset they started at. */
  readonly resumed: ReadonlyMap<number, readonly SeenBatch[]>;
  /** The keys of a unique index, for each state. */
  readonly uniqueKeys: readonly (readonly unknown[])[];
  /** The batches of another store with the same transactions. */
  readonly twin: readonly SeenBatch[];
  readonly keep: number;
  readonly floor: number;
}

const keyOf = ({ table, key }: SeenChange): string => JSON.stringify([table, key]);

/** Applies a batch to a state, using only `after`. */
export function folded(state: Rows, { changes }: SeenBatch): Rows {
  const next = new Map(state);
  for (const change of changes) {
    if (change.after === undefined) next.delete(keyOf(change));
    else next.set(keyOf(change), change.after);
  }
  return next;
}

/** Validators for docs/reference/guarantees.md. Each returns the violation, or undefined. */
export const validators: Readonly<Record<string, (history: History) => string | undefined>> = {
  Ordered: ({ batches }) =>
    firstWrong(batches, ({ offset, at }, i) => offset === i + 1 && at >= (batches[i - 1]?.at ?? -Infinity)),

  // The changes of a batch lead exactly from one state to the next, and their `before` is in the first.
  Atomic: ({ batches, states }) =>
    firstWrong(
      batches,
      (batch, i) =>
        isDeepStrictEqual(folded(states[i]!, batch), states[i + 1]) &&
        batch.changes.every((change) => isDeepStrictEqual(change.before, states[i]!.get(keyOf(change)))),
    ),

  Unique: ({ uniqueKeys }) =>
    firstWrong(uniqueKeys, (keys) => new Set(keys.map((key) => JSON.stringify(key))).size === keys.length),

  // A state seen during a callback is complete, and the same as when it is read later.
  Isolated: ({ told, states }) => firstWrong(told, (state, i) => isDeepStrictEqual(state, states[i + 1])),

  Resumable: ({ batches, resumed }) =>
    firstWrong([...resumed], ([from, suffix]) => isDeepStrictEqual(suffix, batches.slice(from - 1))),

  'Replay-equal': ({ batches, states }) => {
    const replayed = batches.reduce<Rows>(folded, new Map());
    return isDeepStrictEqual(replayed, states.at(-1)) ? undefined : 'a replay leads to another state';
  },

  Deterministic: ({ batches, twin }) =>
    isDeepStrictEqual(batches, twin) ? undefined : 'the same transactions produced other batches',

  Bounded: ({ batches, keep, floor }) =>
    batches.length - floor + 1 <= keep
      ? undefined
      : `${batches.length - floor + 1} batches are retained, expected at most ${keep}`,
};

function firstWrong<A>(all: readonly A[], isValid: (item: A, i: number) => boolean): string | undefined {
  const wrong = all.findIndex((item, i) => !isValid(item, i));
  return wrong < 0 ? undefined : `violated by number ${wrong}`;
}
