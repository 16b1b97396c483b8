import type { AppendSubscriber } from './append-listener.js';
import { IdleWait, type IdleLog, type PostgresIdleCall } from './groups/idle-wait.js';
import type { SharedPool } from './groups/shared-pool.js';
import type { BlockPage, LogPlace } from './log-statements.js';

/** Without notifications, the wait after a block, in ms. It doubles while there is none, up to `idlePollMs`. */
const FIRST_POLL_MS = 4;

/** The fallback polling interval while notifications work, in case one is missed, in ms. */
const SILENCE_MS = 1000;

/** The polling interval, which grows with the number of logs. It divides a second, to align with other reads. */
function idlePollMs(logs: number): number {
  return [100, 200, 500].find((ms) => logs <= ms) ?? SILENCE_MS;
}

export interface BlockPollerParts {
  readonly pool: SharedPool;
  readonly idleLog: IdleLog;
  readonly place: LogPlace;
  /** @param isLikely whether there is reason to expect a block */
  readonly read: (from: number, isLikely: boolean) => Promise<BlockPage>;
  /** Called if listening fails for good. */
  readonly onError: (error: unknown) => void;
}

/** Follows a log by reading its end: when it is woken, and from time to time. */
export class BlockPoller implements AppendSubscriber {
  readonly channel: string;
  readonly onError: (error: unknown) => void;
  readonly #parts: BlockPollerParts;
  #next: number;
  /** The next block, if this process has appended it. */
  #own: Uint8Array | undefined;
  #isDue = false;
  #hasGap: boolean;
  #isStopped = false;
  #waiting: IdleWait | undefined;

  constructor(from: number, parts: BlockPollerParts) {
    this.#next = from;
    this.#parts = parts;
    this.channel = parts.place.channel;
    this.onError = parts.onError;
    // A connected listener calls `onGap` itself once it listens on this channel.
    this.#hasGap = !parts.pool.listener.isListening;
    parts.pool.listener.add(this);
  }

  onNotification(sender: string | undefined): void {
    if (sender !== this.#parts.place.sender) this.wake();
  }

  onGap(): void {
    this.#hasGap = true;
    this.#waiting?.end();
  }

  /** @param last the index of a block that exists, if one is known */
  wake(last = Infinity): void {
    if (last < this.#next) return;
    this.#isDue = true;
    this.#waiting?.end();
  }

  /** Supplies a block that this process has appended, so that it need not be read back. */
  add(index: number, block: Uint8Array): void {
    if (index !== this.#next) return this.wake(index);
    this.#own = block;
    // Wake the follower in the next tick, when the log has accepted the block and need not decode it.
    process.nextTick(() => this.#waiting?.end());
  }

  stop(): void {
    this.#isStopped = true;
    this.#parts.pool.listener.remove(this);
    this.#waiting?.end();
  }

  isStopped(): boolean {
    return this.#isStopped;
  }

  async *blocks(): AsyncGenerator<Uint8Array> {
    const { pool } = this.#parts;
    for (let pollMs = FIRST_POLL_MS; !this.isStopped();) {
      const { isListening } = pool.listener;
      if (!this.#hasNews()) await this.#wait(isListening ? SILENCE_MS : pollMs);
      if (this.isStopped()) return;
      const blocks = this.#own === undefined ? await this.#read(isListening) : [this.#own];
      pollMs = blocks.length > 0 ? FIRST_POLL_MS : Math.min(idlePollMs(pool.size), 2 * pollMs);
      for (const block of blocks) {
        this.#next++;
        this.#own = undefined;
        yield block;
      }
    }
  }

  async #read(isListening: boolean): Promise<readonly Uint8Array[]> {
    const { pool, read } = this.#parts;
    const wasAnnounced = this.#hasNews() || !isListening;
    // The only log of a pool reads directly: a separate check for new blocks pays off only if logs share it.
    const isLikely = this.#isDue || (wasAnnounced && pool.size === 1);
    this.#isDue = this.#hasGap = false;
    const { blocks, isFull } = await read(this.#next, isLikely);
    if (blocks.length > 0 && !wasAnnounced && !this.#hasNews()) pool.listener.renew(this.channel);
    if (isFull && blocks.length > 0) this.#isDue = true;
    else if (isFull) this.#hasGap = true;
    return blocks;
  }

  #hasNews(): boolean {
    return this.#isDue || this.#hasGap || this.#own !== undefined;
  }

  #wait(ms: number): Promise<void> {
    const { pool, idleLog } = this.#parts;
    const idleCall = (): PostgresIdleCall | undefined => {
      const idleMs = pool.listener.isListening ? SILENCE_MS : idlePollMs(pool.size);
      return ms === idleMs ? { kind: 'reaches', index: this.#next } : undefined;
    };
    return new Promise((resolve) => {
      this.#waiting = new IdleWait(idleLog, ms, idleCall, resolve);
    });
  }
}
