import type { SeededRandom } from './seeded-random.js';
import type { VirtualTimeScheduler } from './virtual-time-scheduler.js';

/** An entry of the replicated log. New leaders append one without data, which machines do not get. */
export interface LogEntry {
  readonly index: number;
  readonly term: number;
  /** The number of the proposal; 0 for the entry of a new leader. */
  readonly proposal: number;
  readonly data: Uint8Array | undefined;
}

/** A snapshot of a machine, with the index and term of its newest entry. */
export interface StoredSnapshot {
  readonly index: number;
  readonly term: number;
  readonly bytes: Uint8Array;
}

/** The state that a node must not lose in a crash. */
export interface PersistentState {
  readonly term: number;
  /** The candidate that it voted for in this term. */
  readonly vote: string | undefined;
  /** The entries after the snapshot, and possibly a few before. */
  readonly log: readonly LogEntry[];
  readonly snapshot: StoredSnapshot | undefined;
  /**
   * The last entry on the disk that this one replaced. The node may have acknowledged it, so it votes as if it had it.
   */
  readonly lost?: Position;
}

export type Position = Pick<LogEntry, 'index' | 'term'>;

/** Whether a log that ends at one position is less recent than one that ends at the other. */
export function isBefore(one: Position, other: Position): boolean {
  return one.term < other.term || (one.term === other.term && one.index < other.index);
}

const EMPTY: PersistentState = { term: 0, vote: undefined, log: [], snapshot: undefined };

/** Maximum duration of a sync, in ms. */
const SYNC_MS = 5;

/** Stores the state of a node. A crash may lose writes that were not synced. */
export class Disk {
  /** The synced state, followed by the written states that are not synced yet, oldest first. */
  #written: PersistentState[] = [EMPTY];
  /** The number of crashes. Syncs that began before a crash are not reported after it. */
  #crashes = 0;

  constructor(
    readonly scheduler: VirtualTimeScheduler,
    readonly random: SeededRandom,
  ) {}

  get state(): PersistentState {
    return this.#written.at(-1)!;
  }

  write(change: Partial<PersistentState>): void {
    this.#written.push({ ...this.state, ...change });
  }

  /** Calls `callback` once everything written so far is synced. */
  sync(callback: () => void | Promise<void>): void {
    const { state } = this;
    const crashes = this.#crashes;
    this.scheduler.schedule(this.random.next() * SYNC_MS, async () => {
      if (crashes !== this.#crashes) return;
      // −1 if a later sync has finished first.
      const index = this.#written.indexOf(state);
      this.#written.splice(0, Math.max(0, index));
      await callback();
    });
  }

  /** Loses the log and the snapshot. The term and the vote stay, which stands in for joining under a new id. */
  replace(): void {
    const { term, vote, log, snapshot, lost } = this.state;
    const last = log.at(-1) ?? snapshot ?? { index: 0, term: 0 };
    this.#written = [{ ...EMPTY, term, vote, lost: lost !== undefined && isBefore(last, lost) ? lost : last }];
  }

  /** Reverts to the synced state or to any state written after it. */
  crash(): void {
    this.#crashes++;
    this.#written = [this.random.pick(this.#written)];
  }
}
