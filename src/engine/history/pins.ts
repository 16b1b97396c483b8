import type { ConsumerPosition } from '../../log/byte-log.js';
import { OffsetHeap } from '../../platform/collections/offset-heap.js';
import { outsideGuard } from '../../platform/runtime/guarded-call.js';

/**
 * An open view or a follower (`cursor`) that pins history, so that the store cannot remove it; see `store.holders()`.
 */
export interface Holder {
  readonly kind: 'view' | 'cursor';
  readonly label: string;
  /** The offset of the state that a view shows, or of the last batch that a cursor has read. */
  readonly offset: number;
  /** When it was opened, in milliseconds since 1970. */
  readonly since: number;
  /** Bytes of batches that stay in memory only for readers at least this old; 0 while `keep` retains them anyway. */
  readonly bytes: number;
}

export type Pin = Omit<Holder, 'bytes'>;

/** Followers in any process that pin batches in the stored log, not in memory. */
export interface StoredFollowers {
  holders(): readonly Holder[];
  /** Call before stored batches are removed. Refreshes `holders`, leaving out followers that exceed their limits. */
  applyLimits(isOverLimit: (position: ConsumerPosition) => Promise<boolean>): Promise<void>;
}

/** The open views, which pin row versions, and the followers that pin the batches they have not read yet. */
export class Pins {
  readonly #clock: () => number;
  readonly #views = new OffsetHeap<Pin>();
  readonly #followers = new Set<Pin>();

  constructor(clock: () => number) {
    // A command that opens a view does not get the time of its pin, so it is not blamed for the clock.
    this.#clock = () => outsideGuard(clock);
  }

  get oldestView(): Pin | undefined {
    return this.#views.oldest;
  }

  /** Searched on each call: the offsets of followers change. */
  get oldestFollower(): Pin | undefined {
    return oldestOf(this.#followers);
  }

  get oldest(): Pin | undefined {
    const { oldestView: view, oldestFollower: follower } = this;
    return view === undefined || (follower !== undefined && follower.offset < view.offset) ? follower : view;
  }

  /** All pins, each with the bytes that `bytesFrom` returns for its offset. */
  holders(bytesFrom: (offset: number) => number): readonly Holder[] {
    return [...this.#views, ...this.#followers].map(({ kind, label, offset, since }) => ({
      kind,
      label,
      offset,
      since,
      bytes: bytesFrom(offset),
    }));
  }

  addView(offset: number, label: string): Pin {
    const pin: Pin = { kind: 'view', label, since: this.#clock(), offset };
    this.#views.add(pin);
    return pin;
  }

  /** Returns true if the view was the oldest one, so that history may have become removable. */
  removeView(pin: Pin): boolean {
    const wasOldest = pin === this.#views.oldest;
    this.#views.delete(pin);
    return wasOldest;
  }

  clearViews(): void {
    this.#views.clear();
  }

  /** @param next returns the offset of the next batch that the follower reads */
  addFollower(label: string, next: () => number): Pin {
    const pin: Pin = {
      kind: 'cursor',
      label,
      since: this.#clock(),
      get offset(): number {
        return next() - 1;
      },
    };
    this.#followers.add(pin);
    return pin;
  }

  removeFollower(pin: Pin): void {
    this.#followers.delete(pin);
  }
}

function oldestOf(pins: ReadonlySet<Pin>): Pin | undefined {
  let oldest: Pin | undefined;
  for (const pin of pins) if (oldest === undefined || pin.offset < oldest.offset) oldest = pin;
  return oldest;
}
