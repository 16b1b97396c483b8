import type { BlockStore } from '../../../src/storage/blocks/block-store.js';
import { MemoirError } from '../../../src/platform/errors.js';
import { platform } from '../../../src/platform/platform.js';

/**
 * A connection that receives the blocks of other processes only after it has asked the database for its head, or has
 * tried to append. So every transaction begins on an old state.
 */
export class LaggingConnection {
  readonly blocks: BlockStore;
  readonly counts = { ranges: 0, appends: 0 };
  /** Runs before each request for the head, and each append. */
  beforeRequest: () => unknown = () => undefined;
  /** Runs after the database has handled such a request, before it answers. */
  beforeAnswer: () => unknown = () => undefined;
  #knownIndex = Infinity;
  readonly #waiting = new Set<() => void>();

  constructor(blocks: BlockStore) {
    this.blocks = blocks;
    const range = blocks.range.bind(blocks);
    const append = blocks.append.bind(blocks);
    const follow = blocks.follow.bind(blocks);
    const send = async <A>(kind: 'ranges' | 'appends', request: () => Promise<A>): Promise<A> => {
      this.counts[kind]++;
      await this.beforeRequest();
      const answer = await request();
      const { last } = await range();
      await this.beforeAnswer();
      this.receiveUpTo(last);
      return answer;
    };
    const whenKnown = async (index: number, signal: AbortSignal): Promise<void> => {
      signal.addEventListener('abort', () => this.receiveUpTo(Infinity), { once: true });
      while (index > this.#knownIndex) await new Promise<void>((resolve) => this.#waiting.add(resolve));
    };
    blocks.range = () => send('ranges', range);
    blocks.append = (...block) => send('appends', () => append(...block));
    blocks.follow = async function* (from, signal) {
      let index = from;
      for await (const block of follow(from, signal)) {
        await whenKnown(index++, signal);
        yield block;
      }
    };
  }

  /** Call it when the store is open. Also resets the counts. */
  async startLagging(): Promise<void> {
    await platform.pause();
    this.#knownIndex = 0;
    Object.assign(this.counts, { ranges: 0, appends: 0 });
  }

  receiveUpTo(index: number): void {
    this.#knownIndex = Math.max(this.#knownIndex, index);
    for (const wake of this.#waiting) wake();
    this.#waiting.clear();
  }

  disconnect(): void {
    this.beforeRequest = () => {
      throw new MemoirError('LogRefused', 'the database is unreachable');
    };
  }

  reconnect(): void {
    this.beforeRequest = () => undefined;
  }
}
