import { MemoirError } from '../../platform/errors.js';
import { backoffMs } from '../../platform/scheduling/backoff.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { AnyBatch, Change } from '../../log/batch.js';
import { withParked, type Parked } from './parked-batches.js';
import type { StandaloneProjection } from './standalone-projection.js';

/** What to do when a fold fails. */
export interface RetryPolicy {
  /** The number of retries. */
  readonly times: number;
  /** The delay before the first retry, in ms. It doubles with each retry. */
  readonly firstMs: number;
  /** How many batches may be parked before the projection stops. */
  readonly parkedMax: number;
  readonly onError: (error: MemoirError) => void;
}

/** Folds a batch. On failure, returns an iterable that runs the retries and yields the delay before each, in ms. */
export type FoldBatch = (batch: AnyBatch) => Iterable<number> | undefined;

/** Folds batches while a projection is built: retries those that fail, then parks them. */
export class FoldRetry {
  readonly #projection: StandaloneProjection;
  readonly #policy: RetryPolicy;
  #parked: readonly Parked[] = [];

  constructor(projection: StandaloneProjection, policy: RetryPolicy) {
    this.#projection = projection;
    this.#policy = policy;
  }

  get parked(): readonly Parked[] {
    return this.#parked;
  }

  readonly fold: FoldBatch = (batch) => {
    const error = foldError(() => this.#projection.buildFold(batch));
    return error && this.#retry(batch, error);
  };

  *#retry(batch: AnyBatch, first: MemoirError): Generator<number> {
    const { offset } = batch;
    if (this.#projection.definition.from === 'log') return yield* this.#retryOrPark(batch, first, { offset });
    // Changes of different rows are independent here, so only those that fail are parked.
    for (const change of batch.changes) {
      const one = withChanges(batch, [change]);
      const error = foldError(() => this.#projection.buildFold(one));
      if (error !== undefined) yield* this.#retryOrPark(one, error, { offset, change: change as Change<Tables> });
    }
  }

  *#retryOrPark(batch: AnyBatch, first: MemoirError, what: Omit<Parked, 'error'>): Generator<number> {
    const error = yield* retry(this.#policy, first, () => this.#projection.buildFold(batch));
    if (error === undefined) return;
    this.#parked = withParked(this.#parked, { ...what, error }, this.#policy);
    this.#projection.buildSkip(batch);
    this.#policy.onError(error);
  }
}

/** Returns the error of a failed fold, or undefined on success. Rethrows any other error. */
export function foldError(fold: () => void): MemoirError | undefined {
  try {
    fold();
    return undefined;
  } catch (error) {
    if (!isFoldError(error)) throw error;
    return error;
  }
}

export function isFoldError(error: unknown): error is MemoirError {
  return error instanceof MemoirError && (error.code === 'ProjectionFailed' || error.code === 'ImpureFold');
}

/** The longest wait between attempts, unless `firstMs` is longer. */
const WAIT_MAX_MS = 60_000;

/** Repeats a failed fold. Yields the wait before each attempt, in ms; returns the last error, if all have failed. */
export function* retry(
  { times, firstMs }: RetryPolicy,
  first: MemoirError,
  fold: () => void,
): Generator<number, MemoirError | undefined> {
  let error: MemoirError | undefined = first;
  // Do not retry `ImpureFold`: an impure fold would fail again.
  for (let attempt = 0; attempt < times && error?.code === 'ProjectionFailed'; attempt++) {
    yield backoffMs({ firstMs, maxMs: Math.max(firstMs, WAIT_MAX_MS) }, attempt);
    error = foldError(fold);
  }
  return error;
}

/** Copies what a fold needs of a batch, with other changes. */
export function withChanges({ offset, at, id, meta, events }: AnyBatch, changes: AnyBatch['changes']): AnyBatch {
  return { offset, at, id, meta, changes, events };
}
