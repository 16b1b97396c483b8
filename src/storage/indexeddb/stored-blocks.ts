import { MemoirError } from '../../platform/errors.js';
import { answerTo, keysBetween, type ObjectStores } from '../../platform/browser/indexed-db.js';
import type { BlockRange, BlockTransaction, ExpectedBlock } from '../blocks/block-store.js';

/** The object stores of a log: blocks by index, and values by name. */
export type LogContent = Record<'blocks' | 'values', Uint8Array>;

/** Blocks that are read with one request. */
const PAGE_BLOCKS = 64;

/** The blocks and values of a log, within one transaction of IndexedDB. */
export class StoredBlocks implements BlockTransaction {
  readonly #blocks: ObjectStores<LogContent>['blocks'];
  readonly #values: ObjectStores<LogContent>['values'];

  constructor({ blocks, values }: ObjectStores<LogContent>) {
    this.#blocks = blocks;
    this.#values = values;
  }

  async range(): Promise<BlockRange> {
    const endAt = (direction: 'next' | 'prev') => answerTo(this.#blocks.openKeyCursor(null, direction));
    const [first, last] = await Promise.all([endAt('next'), endAt('prev')]);
    return { first: Number(first?.key ?? 1), last: Number(last?.key ?? 0) };
  }

  async matches(index: number, { prefix }: ExpectedBlock): Promise<boolean> {
    const block = await answerTo(this.#blocks.get(index));
    return block !== undefined && prefix.every((byte, i) => byte === block[i]);
  }

  async append(index: number, block: Uint8Array, previous?: ExpectedBlock): Promise<Uint8Array | undefined> {
    const { first, last } = await this.range();
    if (index < first) throw removedError(index, first);
    if (index <= last) return answerTo(this.#blocks.get(index));
    if (previous !== undefined && !(await this.matches(index - 1, previous)))
      throw new MemoirError('LineageChanged', `block ${index - 1} is not the one that this store has read`);
    if (index > last + 1) throw new MemoirError('LogRefused', `block ${index} cannot follow block ${last}`);
    this.#blocks.put(alone(block), index);
    return undefined;
  }

  /** The first few blocks between two indexes. @throws (rejects) `OffsetCompacted` */
  async page(from: number, to: number): Promise<readonly Uint8Array[]> {
    const [{ first }, blocks] = await Promise.all([
      this.range(),
      answerTo(this.#blocks.getAll(keysBetween(from, to), PAGE_BLOCKS)),
    ]);
    if (from < first) throw removedError(from, first);
    return blocks;
  }

  async truncate(before: number): Promise<void> {
    const { first, last } = await this.range();
    const end = Math.min(before, last) - 1;
    if (first <= end) this.#blocks.delete(keysBetween(first, end));
  }

  async replace(blocks: ReadonlyMap<number, string>): Promise<void> {
    const { first } = await this.range();
    for (const [index, name] of blocks) {
      if (index >= first) this.#blocks.put((await this.get(name))!, index);
      this.#values.delete(name);
    }
  }

  put(name: string, value: Uint8Array): Promise<void> {
    this.#values.put(alone(value), name);
    return Promise.resolve();
  }

  get(name: string): Promise<Uint8Array | undefined> {
    return answerTo(this.#values.get(name));
  }

  list(prefix: string): Promise<readonly string[]> {
    return answerTo(this.#values.getAllKeys(keysBetween(prefix, `${prefix}\uffff`))) as Promise<string[]>;
  }

  delete(name: string): Promise<void> {
    this.#values.delete(name);
    return Promise.resolve();
  }
}

/**
 * Copies a view to a buffer of its own. IndexedDB would store the view's whole buffer, whose other bytes an erasure
 * would miss (https://html.spec.whatwg.org/#structuredserializeinternal).
 */
function alone(bytes: Uint8Array): Uint8Array {
  return bytes.length === bytes.buffer.byteLength ? bytes : new Uint8Array(bytes);
}

function removedError(index: number, first: number): MemoirError {
  return new MemoirError('OffsetCompacted', `block ${index} was removed; the first is ${first}`);
}
