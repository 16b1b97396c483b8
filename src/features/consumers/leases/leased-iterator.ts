import type { AnyBatch } from '../../../log/batch.js';
import { lineageChangedError } from '../../../log/position.js';
import type { Marker } from '../../../log/streams/cursor.js';
import { InteropIterator } from '../../../log/streams/interop-iterator.js';
import type { PositionTracker } from '../../../log/streams/stream-iterator.js';
import type { AnyStreamOptions } from '../../../log/streams/streams.js';
import { onAbort } from '../../../platform/async/abort.js';
import { SerialQueue } from '../../../platform/async/serial-queue.js';
import type { StoreParts } from '../../../core/store-parts.js';
import { explainPosition } from '../consumer-errors.js';
import type { FollowerChecks } from '../consumer-registry.js';
import type { ConsumerLease, Term } from './consumer-lease.js';
import type { CurrentHistory } from './current-history.js';

type Item = AnyBatch | Marker;

export interface LeasedIteratorParts {
  readonly parts: StoreParts;
  readonly history: CurrentHistory;
  readonly lease: ConsumerLease;
  readonly stream: AnyStreamOptions;
  readonly checks: FollowerChecks;
  /** Resolves when the store has all batches that were appended before the call. */
  readonly sync: () => Promise<void>;
  /** Writes the lease and the position. Does not reject. */
  readonly save: () => Promise<unknown>;
}

/** The iterator of a named consumer on a shared log. In each term of its lease, it reads from the stored position. */
export class LeasedIterator extends InteropIterator<Item> {
  readonly #parts: LeasedIteratorParts;
  readonly #calls = new SerialQueue();
  #reading: { readonly term: Term; readonly items: AsyncIterableIterator<Item> } | undefined;
  #isDone = false;

  constructor(parts: LeasedIteratorParts) {
    super(parts.parts.settings.warn);
    this.#parts = parts;
  }

  /** Calls are answered in order, like those of an async generator. */
  async next(): Promise<IteratorResult<Item, undefined>> {
    // Pull synchronously if possible, so that the previous batch is acknowledged even if the store closes right away.
    const started = this.#calls.size === 0 ? this.#pull() : undefined;
    return this.#calls.run(() => started ?? this.#pull());
  }

  /** Resolves when another process can take over. */
  async return(): Promise<IteratorResult<Item, undefined>> {
    const { lease, save } = this.#parts;
    this.#isDone = true;
    if (!lease.isEnded) {
      lease.end();
      await save();
    }
    return { done: true, value: undefined };
  }

  async #pull(): Promise<IteratorResult<Item, undefined>> {
    const { lease } = this.#parts;
    try {
      while (!lease.isEnded) {
        const { term } = lease;
        if (term === undefined) await lease.nextChange();
        else if (this.#reading?.term === term) {
          const result = await this.#reading.items.next();
          await this.#whenFresh(term);
          if (!term.ending.aborted) return result;
        } else await this.#open(term);
      }
      if (lease.failure !== undefined && !this.#isDone) throw lease.failure;
    } catch (error) {
      await this.return();
      throw error;
    }
    return this.return();
  }

  /** Resolves when the lease is fresh, or the term has ended. */
  async #whenFresh(term: Term): Promise<void> {
    const { lease, save } = this.#parts;
    while (!lease.isFresh && !term.ending.aborted) {
      void save();
      await lease.nextChange();
    }
  }

  async #open(term: Term): Promise<void> {
    const { parts, history, stream, sync } = this.#parts;
    const { start, ending } = term;
    const isKnown = (): boolean => history.has(start) && start.offset <= parts.log.head;
    const tracker = trackerOf(term, this.#parts);
    try {
      // The previous owner may have been ahead of this process.
      if (!isKnown()) await sync();
      if (ending.aborted) return;
      if (!isKnown()) throw lineageChangedError(parts.log, start.lineage);
      const items = parts.streams.follow({ ...stream, from: start.offset + 1 }, tracker);
      onAbort(ending, () => void items.return());
      this.#reading = { term, items };
    } catch (error) {
      if (!ending.aborted) throw tracker.explain(error);
    }
  }
}

function trackerOf(term: Term, { parts, history, checks }: LeasedIteratorParts): PositionTracker {
  let checkpoint: string;
  const advance = (offset: number): void => void (term.progress = { ...history.at(offset), checkpoint });
  return {
    isClosed: false,
    begin(offset) {
      checkpoint = checks.begin(term.start.checkpoint);
      advance(offset);
    },
    inspect: (batch) => checks.inspect(batch),
    advance,
    explain: (error) => explainPosition(error, { ...term.start, ...term.progress }, parts.log),
    end: () => undefined,
  };
}
