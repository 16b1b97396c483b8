import { MemoirError, show } from '../../platform/errors.js';
import type { AnyBatch, AnyChange } from '../../log/batch.js';
import { NetChanges } from '../../log/streams/net-changes.js';

/**
 * What happens to batches that arrive while a consumer is busy. Every policy uses bounded memory.
 *
 * - `{ buffer: n }`: up to n batches wait; one more ends the consumer with `ConsumerTooSlow`
 * - `'latest'`: only the newest batch waits; earlier ones are skipped
 * - `'coalesceByKey'`: they are merged into the net change of each row, without domain events
 * - `'drop'`: they are skipped, and a `gap` marker reports it
 */
export type Policy = { readonly buffer: number } | 'latest' | 'coalesceByKey' | 'drop';

/**
 * A backpressure policy that slows down writers: the promise of a transaction resolves only once fewer than `block`
 * batches are waiting for the consumer. Available only where `transact` returns a promise, with a durable log.
 *
 * The handler must not await a transaction of the same store, because that deadlocks once the queue is full.
 */
export interface Block {
  readonly block: number;
}

/** Several batches merged into the net changes between the state before the first and after the last. */
export interface AnyCoalesced {
  /** The offset of the first merged batch. */
  readonly first: number;
  /** The offset of the last merged batch. To resume, pass this offset plus 1 as `from`. */
  readonly offset: number;
  /** The commit time of the last merged batch, in milliseconds since 1970. */
  readonly at: number;
  readonly changes: readonly AnyChange[];
}

/** Tells a consumer with the policy `'drop'` which batches were skipped while its handler was busy. */
export interface Gap {
  readonly marker: 'gap';
  /** The offset of the first skipped batch. */
  readonly first: number;
  /** The offset of the last skipped batch. */
  readonly offset: number;
}

/** An item that a policy buffers. */
export type PendingItem = AnyBatch | AnyCoalesced | Gap;

/** The batches that wait for a consumer, as its policy buffers them. */
export interface PendingBatches {
  /** Adds a batch. @throws `ConsumerTooSlow` */
  add(batch: AnyBatch): void;
  /** Removes and returns the next item. */
  take(): PendingItem | undefined;
  /** True while writers have to wait. */
  readonly isFull: boolean;
  /** True if `isFull` can become true. */
  readonly blocks?: boolean;
}

/** Creates the buffer of a policy. @throws `OptionInvalid` */
export function createPending(policy: unknown, mayBlock: boolean): PendingBatches {
  switch (policy) {
    case 'latest':
      return new LatestBatch();
    case 'coalesceByKey':
      return new MergedBatches();
    case 'drop':
      return new MissedBatches();
    default:
      return queueOf(policy, mayBlock);
  }
}

function queueOf(policy: unknown, mayBlock: boolean): PendingBatches {
  const given = typeof policy === 'object' && policy !== null ? Object.entries(policy) : [];
  const [[kind, size] = []] = given;
  const isCount = typeof size === 'number' && Number.isSafeInteger(size) && size > 0;
  if (given.length === 1 && isCount && kind === 'buffer') return new Queue(size, false);
  if (given.length === 1 && isCount && kind === 'block') {
    if (mayBlock) return new Queue(size, true);
    throw new MemoirError(
      'OptionInvalid',
      'policy: { block } needs a store on a log, since transactions in memory are synchronous; use { buffer }',
    );
  }
  throw new MemoirError(
    'OptionInvalid',
    `policy must be { buffer: n }, 'latest', 'coalesceByKey', 'drop' or, on a log, { block: n }, got ${show(policy)}`,
  );
}

class Queue implements PendingBatches {
  readonly blocks: boolean;
  readonly #size: number;
  #batches: AnyBatch[] = [];
  /** The index of the first batch not taken yet. */
  #start = 0;

  constructor(size: number, blocks: boolean) {
    this.#size = size;
    this.blocks = blocks;
  }

  get isFull(): boolean {
    return this.blocks && this.#batches.length - this.#start >= this.#size;
  }

  add(batch: AnyBatch): void {
    const waiting = this.#batches.length - this.#start;
    if (!this.blocks && waiting === this.#size) {
      const { offset } = this.#batches[this.#start]!;
      throw new MemoirError(
        'ConsumerTooSlow',
        `the consumer is too slow: its buffer of ${waiting} batches is full. Restart it from offset ${offset} ` +
          'with a larger `buffer` or another policy',
        { offset, limit: this.#size, actual: waiting + 1 },
      );
    }
    this.#batches.push(batch);
  }

  take(): AnyBatch | undefined {
    const batch = this.#batches[this.#start++];
    // Compact even if batches remain: the queue of a consumer that always lags is never empty.
    if (this.#start * 2 >= this.#batches.length) {
      this.#batches = this.#batches.slice(this.#start);
      this.#start = 0;
    }
    return batch;
  }
}

class LatestBatch implements PendingBatches {
  readonly isFull = false;
  #batch: AnyBatch | undefined;

  add(batch: AnyBatch): void {
    this.#batch = batch;
  }

  take(): AnyBatch | undefined {
    const batch = this.#batch;
    this.#batch = undefined;
    return batch;
  }
}

class MergedBatches implements PendingBatches {
  readonly isFull = false;
  #net: { readonly first: number; readonly changes: NetChanges } | undefined;
  #last = { offset: 0, at: 0 };

  add({ offset, at, changes }: AnyBatch): void {
    this.#net ??= { first: offset, changes: new NetChanges() };
    this.#net.changes.add(changes);
    this.#last = { offset, at };
  }

  take(): AnyCoalesced | undefined {
    if (this.#net === undefined) return undefined;
    const { first, changes } = this.#net;
    this.#net = undefined;
    return { first, ...this.#last, changes: changes.list() };
  }
}

class MissedBatches implements PendingBatches {
  readonly isFull = false;
  #gap: Gap | undefined;

  add({ offset }: AnyBatch): void {
    this.#gap = { marker: 'gap', first: this.#gap?.first ?? offset, offset };
  }

  take(): Gap | undefined {
    const gap = this.#gap;
    this.#gap = undefined;
    return gap;
  }
}
