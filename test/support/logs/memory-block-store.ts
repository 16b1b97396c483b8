import {
  isSameValue,
  type BlockRange,
  type BlockStore,
  type BlockTransaction,
} from '../../../src/storage/blocks/block-store.js';
import { onAbort } from '../../../src/platform/async/abort.js';
import { MemoirError } from '../../../src/platform/errors.js';
import { platform } from '../../../src/platform/platform.js';
import { SerialQueue } from '../../../src/platform/async/serial-queue.js';

/** Faults between a store and its medium, each with a probability from 0 to 1. */
export interface BlockFaults {
  /** Returns numbers from 0 (inclusive) to 1 (exclusive). */
  readonly random: () => number;
  /** An append is done, but rejects with `OutcomeUnknown`. */
  readonly lostAnswers?: number;
  /** An append rejects with `OutcomeUnknown`, and is tried later, when another block may have taken the index. */
  readonly lateAppends?: number;
  /** `range` misses up to three of the newest blocks. */
  readonly staleRanges?: number;
  /** The longest delay of a request or an answer, in milliseconds. */
  readonly delayMs?: number;
}

/** What several stores share, as processes share a database. */
export class BlockMedium {
  readonly blocks = new Map<number, Uint8Array>();
  readonly values = new Map<string, Uint8Array>();
  readonly waiting = new Set<() => void>();
  first = 1;
  last = 0;
  /** Makes appends and puts reject with `LogRefused`. */
  isFull = false;
  readonly transactions = new SerialQueue();
  /** Resolves when the transaction that has appended a block has ended. */
  reserved: Promise<unknown> | undefined;

  open(faults?: BlockFaults, bytesMax?: number): BlockStore {
    return new MemoryBlockStore(this, faults, bytesMax);
  }

  /** A store that has `transaction`, so that values can be erased. */
  openErasable(faults?: BlockFaults): BlockStore {
    const store = new MemoryBlockStore(this, faults);
    const transaction: BlockStore['transaction'] = (work) => this.transactions.run(() => store.transact(work));
    return Object.assign(store, { transaction });
  }

  /** Appends a block if it is the next one; otherwise returns the block at this index, if there is one. */
  append(index: number, block: Uint8Array): Uint8Array | undefined {
    if (index !== this.last + 1) return this.blocks.get(index);
    this.blocks.set(index, block);
    this.last = index;
    this.wake();
    return undefined;
  }

  /** Drops the newest blocks, as a failover to a node that lacks them does. */
  lose(count: number): void {
    for (let left = count; left > 0; left--) this.blocks.delete(this.last--);
  }

  wake(): void {
    for (const wake of Array.from(this.waiting)) wake();
  }
}

class MemoryBlockStore implements BlockStore {
  readonly bytesMax: number;
  readonly durability = 'memory';
  readonly isLinearizable: boolean;
  readonly #medium: BlockMedium;
  readonly #faults: BlockFaults | undefined;
  #isClosed = false;

  constructor(medium: BlockMedium, faults: BlockFaults | undefined, bytesMax = 2 ** 20) {
    this.#medium = medium;
    this.#faults = faults;
    this.bytesMax = bytesMax;
    this.isLinearizable = (faults?.staleRanges ?? 0) === 0;
  }

  async append(index: number, block: Uint8Array): Promise<Uint8Array | undefined> {
    this.#checkSize('block', block);
    await this.#delay();
    const medium = this.#medium;
    while (medium.reserved !== undefined) await medium.reserved;
    this.#checkSpace();
    if (this.#happens('lateAppends')) {
      const arrive = (): void => void (medium.reserved ?? medium.append(index, block));
      // It arrives even if this store is closed by then.
      void this.#delay().then(arrive, arrive);
      throw unknown(index);
    }
    if (index < medium.first) throw compacted(index, medium.first);
    if (index > medium.last + 1)
      throw new MemoirError('LogRefused', `block ${index} cannot follow block ${medium.last}`);
    const stored = medium.append(index, block);
    if (this.#happens('lostAnswers')) throw unknown(index);
    await this.#delay();
    return stored;
  }

  async range(): Promise<BlockRange> {
    await this.#delay();
    const { first, last } = this.#medium;
    const missed = this.#happens('staleRanges') ? 1 + Math.floor(this.#faults!.random() * 3) : 0;
    await this.#delay();
    return { first, last: last === 0 ? 0 : Math.max(first, last - missed) };
  }

  async *read(from: number, to: number): AsyncGenerator<Uint8Array> {
    for (let index = from; index <= to; index++) {
      await this.#delay();
      yield this.#stored(index) ?? raise(new MemoirError('LogRefused', `block ${index} does not exist yet`));
    }
  }

  async *follow(from: number, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    for (let index = from; !signal.aborted && !this.#isClosed;) {
      const block = this.#stored(index);
      if (block === undefined) {
        await this.#change(signal);
        continue;
      }
      index++;
      await this.#delay();
      yield block;
    }
  }

  async truncate(before: number): Promise<void> {
    await this.#delay();
    const medium = this.#medium;
    for (; medium.first < Math.min(before, medium.last); medium.first++) medium.blocks.delete(medium.first);
    medium.wake();
  }

  async put(name: string, value: Uint8Array): Promise<void> {
    this.#checkSize('value', value);
    await this.#delay();
    this.#checkSpace();
    this.#medium.values.set(name, value);
  }

  async putIf(name: string, value: Uint8Array, expected: Uint8Array | undefined): Promise<boolean> {
    this.#checkSize('value', value);
    await this.#delay();
    this.#checkSpace();
    if (!isSameValue(this.#medium.values.get(name), expected)) return false;
    this.#medium.values.set(name, value);
    return !this.#happens('lostAnswers');
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    await this.#delay();
    return this.#medium.values.get(name);
  }

  async list(prefix: string): Promise<readonly string[]> {
    await this.#delay();
    return [...this.#medium.values.keys()].filter((name) => name.startsWith(prefix)).sort();
  }

  async delete(name: string): Promise<void> {
    await this.#delay();
    this.#medium.values.delete(name);
  }

  /** Collects the writes of some work, and applies them at once. */
  async transact<A>(work: (tx: BlockTransaction) => Promise<A>): Promise<A> {
    const medium = this.#medium;
    const values = new Map(medium.values);
    const writes: (() => unknown)[] = [];
    const write = (change: (to: Map<string, Uint8Array>) => unknown): Promise<void> => {
      change(values);
      writes.push(() => change(medium.values));
      return Promise.resolve();
    };
    const tx: BlockTransaction = {
      append: (index, block) => {
        if (index <= medium.last) return Promise.resolve(this.#stored(index));
        medium.reserved = medium.transactions.whenIdle().then(() => undefined);
        writes.push(() => medium.append(index, block));
        return Promise.resolve(undefined);
      },
      put: (name, value) => write((to) => to.set(name, value)),
      delete: (name) => write((to) => to.delete(name)),
      get: (name) => Promise.resolve(values.get(name)),
      list: (prefix) => Promise.resolve([...values.keys()].filter((name) => name.startsWith(prefix)).sort()),
      replace: async (blocks) => {
        for (const [index, name] of blocks) {
          const block = values.get(name)!;
          writes.push(() => index >= medium.first && medium.blocks.set(index, block));
          await tx.delete(name);
        }
      },
    };
    try {
      await this.#delay();
      const result = await work(tx);
      await this.#delay();
      this.#checkSpace();
      for (const apply of writes) apply();
      return result;
    } finally {
      medium.reserved = undefined;
    }
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#medium.wake();
    return Promise.resolve();
  }

  /** @throws `OffsetCompacted` */
  #stored(index: number): Uint8Array | undefined {
    const { blocks, first } = this.#medium;
    if (index < first) throw compacted(index, first);
    return blocks.get(index);
  }

  /** Resolves when a block may have been added, and when the signal aborts. */
  async #change(signal: AbortSignal): Promise<void> {
    const { waiting } = this.#medium;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        stopListening();
        waiting.delete(end);
        resolve();
      };
      const stopListening = onAbort(signal, end);
      waiting.add(end);
    });
  }

  #happens(fault: 'lostAnswers' | 'lateAppends' | 'staleRanges'): boolean {
    const probability = this.#faults?.[fault] ?? 0;
    return probability > 0 && this.#faults!.random() < probability;
  }

  async #delay(): Promise<void> {
    const { random, delayMs = 0 } = this.#faults ?? {};
    if (this.#isClosed) throw new MemoirError('StoreClosed', 'the block store is closed');
    await (random === undefined || delayMs === 0 ? undefined : platform.wait(random() * delayMs));
  }

  #checkSize(what: string, { length }: Uint8Array): void {
    const limit = this.bytesMax;
    if (length <= limit) return;
    const fields = { limit, actual: length };
    throw new MemoirError('LogRefused', `a ${what} of ${length} bytes exceeds the limit of ${limit}`, fields);
  }

  #checkSpace(): void {
    if (this.#medium.isFull) throw new MemoirError('LogRefused', 'the database is full');
  }
}

function raise(error: MemoirError): never {
  throw error;
}

function unknown(index: number): MemoirError {
  return new MemoirError('OutcomeUnknown', `no answer to the append of block ${index}`);
}

function compacted(index: number, first: number): MemoirError {
  return new MemoirError('OffsetCompacted', `block ${index} was removed; the first is ${first}`);
}
