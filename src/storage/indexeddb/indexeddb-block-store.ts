import { Cancellation, onAbort } from '../../platform/async/abort.js';
import { MemoirError } from '../../platform/errors.js';
import { IndexedDb } from '../../platform/browser/indexed-db.js';
import { platform } from '../../platform/platform.js';
import type { BlockRange, BlockStore, BlockTransaction, ExpectedBlock } from '../blocks/block-store.js';
import { StoredBlocks, type LogContent } from './stored-blocks.js';

/** The polling interval of followers, in ms. A tab can be closed after it appends, but before it notifies others. */
const POLL_MS = 1000;

/**
 * The blocks of a log in a database of IndexedDB. Its transactions on the same object stores run one after the other,
 * also across tabs (https://w3c.github.io/IndexedDB/#transaction-scheduling), so each call is atomic.
 */
export class IndexedDbBlockStore implements BlockStore {
  readonly bytesMax = 2 ** 22;
  readonly durability = 'fsync';
  readonly isLinearizable = true;
  readonly history = 'all';
  readonly notReached = ["the browser's files, until it has compacted them", 'backups of the profile of the browser'];
  readonly #database: IndexedDb<LogContent>;
  /** Tells the other tabs of new blocks. */
  readonly #channel: InstanceType<typeof BroadcastChannel>;
  /** Aborts when a block may have been added. */
  #news = new Cancellation();
  #isClosed = false;

  private constructor(database: IndexedDb<LogContent>, name: string) {
    this.#database = database;
    this.#channel = new BroadcastChannel(name);
    this.#channel.addEventListener('message', () => this.#wakeFollowers());
  }

  static async open(log: string): Promise<IndexedDbBlockStore> {
    const name = `memoir.log.${log}`;
    return new IndexedDbBlockStore(await IndexedDb.open<LogContent>(name, ['blocks', 'values']), name);
  }

  async append(index: number, block: Uint8Array, previous?: ExpectedBlock): Promise<Uint8Array | undefined> {
    this.#checkSize('block', block);
    return this.transaction((tx) => tx.append(index, block, previous));
  }

  async transaction<A>(work: (tx: BlockTransaction) => Promise<A>): Promise<A> {
    const result = await this.#write(work);
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel has no such parameter
    if (!this.#isClosed) this.#channel.postMessage(undefined);
    this.#wakeFollowers();
    return result;
  }

  matches(index: number, expected: ExpectedBlock): Promise<boolean> {
    return this.#read((stored) => stored.matches(index, expected));
  }

  range(): Promise<BlockRange> {
    return this.#read((stored) => stored.range());
  }

  async *read(from: number, to: number): AsyncGenerator<Uint8Array> {
    for (let next = from; next <= to;) {
      const blocks = await this.#read((stored) => stored.page(next, to));
      if (blocks.length === 0) throw new MemoirError('LogRefused', `block ${next} does not exist yet`);
      next += blocks.length;
      yield* blocks;
    }
  }

  async *follow(from: number, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const stopListening = onAbort(signal, () => this.#wakeFollowers());
    try {
      for (let next = from; !signal.aborted && !this.#isClosed;) {
        const news = this.#news;
        const blocks = await this.#read((stored) => stored.page(next, Infinity));
        next += blocks.length;
        yield* blocks;
        if (blocks.length === 0 && !news.aborted) await platform.wait(POLL_MS, news);
      }
    } finally {
      stopListening();
    }
  }

  truncate(before: number): Promise<void> {
    return this.#write((stored) => stored.truncate(before));
  }

  async put(name: string, value: Uint8Array): Promise<void> {
    this.#checkSize('value', value);
    return this.#write((stored) => stored.put(name, value));
  }

  get(name: string): Promise<Uint8Array | undefined> {
    return this.#read((stored) => stored.get(name));
  }

  list(prefix: string): Promise<readonly string[]> {
    return this.#read((stored) => stored.list(prefix));
  }

  delete(name: string): Promise<void> {
    return this.#write((stored) => stored.delete(name));
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#channel.close();
    this.#database.close();
    this.#wakeFollowers();
    return Promise.resolve();
  }

  #read<A>(work: (stored: StoredBlocks) => Promise<A>): Promise<A> {
    return this.#database.transact('readonly', (stores) => work(new StoredBlocks(stores)));
  }

  #write<A>(work: (stored: StoredBlocks) => Promise<A>): Promise<A> {
    return this.#database.transact('readwrite', (stores) => work(new StoredBlocks(stores)));
  }

  #wakeFollowers(): void {
    this.#news.abort();
    this.#news = new Cancellation();
  }

  #checkSize(what: string, { length: actual }: Uint8Array): void {
    const limit = this.bytesMax;
    if (actual <= limit) return;
    throw new MemoirError('LogRefused', `a ${what} of ${actual} bytes exceeds the limit of ${limit}`, {
      limit,
      actual,
    });
  }
}
