import { onAbort, type Abort } from '../../platform/async/abort.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { LogEntry, ReadableLog, WrittenSchema } from '../../log/byte-log.js';
import type { AsyncIndex, Indexer } from '../../log/stored/indexed-log.js';
import { isCompacted } from '../../log/position.js';
import { RetentionRecord } from '../../log/retention/retention-record.js';
import { follows, isLost, lostBlockError, missingBlockError, readBlock, rewoundError } from './block-chain.js';
import { readFloor } from './block-floors.js';
import { LogIndexes } from './block-indexes/log-indexes.js';
import { BlockLocator } from './block-locator.js';
import type { BlockStore, IdleCall } from './block-store.js';
import { decodeBlock, firstOffset, type Block } from './block.js';
import { decodeSchema, encodeSchema } from './stored-schema.js';
import { BlockSnapshots } from './block-snapshots.js';
import { LargeValues } from './large-values.js';

/** How often a reader that gets no blocks verifies that the log still has its newest one, in ms. */
const VERIFY_MS = 1000;

/** Reads a replicated log up to the newest block that this process knows. */
export class BlockReader implements ReadableLog {
  readonly shelf: BlockSnapshots;
  readonly values: LargeValues;
  readonly retention = new RetentionRecord(() => this.newest?.retain);
  readonly #store: BlockStore;
  readonly #schemas = new Map<string, WrittenSchema>();
  /** Undefined if the log is empty. */
  newest: Block | undefined;
  /** The number of erasures reflected in the data read so far. It can exceed `newest.erasure`. */
  erasure = 0;
  compactedBefore = 0;
  /** The highest number of erasures in any block that was read. */
  #erasureMet = 0;
  #firstIndex = 1;
  #floor = 1;
  #locator: BlockLocator;
  /** Undefined until a store calls `asyncIndex`. */
  protected indexes: LogIndexes | undefined;
  #outdated: MemoirError | undefined;
  #following: AbortController | undefined;
  #endPreload: (() => void) | undefined;

  constructor(store: BlockStore) {
    this.#store = store;
    this.#locator = new BlockLocator(store);
    this.values = new LargeValues(store, () => this.erasure);
    this.shelf = new BlockSnapshots(store, this.values, () => this.newest);
  }

  get lineage(): string {
    return this.newest?.lineage ?? '';
  }

  get head(): number {
    return this.newest?.head ?? 0;
  }

  get floor(): number {
    return this.#floor;
  }

  /** The index of the oldest block that can be read. */
  get firstIndex(): number {
    return Math.max(this.#firstIndex, this.newest?.start ?? 1);
  }

  asyncIndex(indexer: Indexer): AsyncIndex {
    this.indexes = new LogIndexes(this.#store, this, indexer);
    return this.indexes;
  }

  /** Whether the log cannot be continued from `newest`, but has to be read again. */
  get isOutdated(): boolean {
    return this.#outdated !== undefined;
  }

  /** True if a read failed on a block rewritten by an erasure that this reader has not reached yet. */
  get isBehindErasure(): boolean {
    return this.#erasureMet > this.erasure;
  }

  /** Makes `blocks` throw `reason` until `moveTo` is called. */
  markOutdated(reason: MemoirError): void {
    this.#outdated ??= reason;
    this.#following?.abort();
  }

  /** Continues from another block, which need not follow `newest`. */
  moveTo(block: Block | undefined): void {
    this.newest = block;
    this.erasure = this.#erasureMet = block?.erasure ?? 0;
    this.#outdated = undefined;
    // The database may have lost the cached schemas, too.
    this.#schemas.clear();
    this.#locator = new BlockLocator(this.#store);
  }

  /** Waits for the next round of periodic work. See `BlockStore.tick`. */
  tick(periodMs: number, signal: Abort, idleCall?: () => IdleCall | undefined): Promise<void> {
    return this.#store.tick?.(periodMs, signal, idleCall) ?? platform.wait(periodMs, signal);
  }

  /** Marks this reader as outdated if the log has lost its newest block. */
  async verify(): Promise<void> {
    const { newest } = this;
    if (newest === undefined || (await this.#store.matches?.(newest.index, newest)) === true) return;
    const reason = (await isLost(this.#store, newest)) ? lostBlockError(newest) : await this.timelineError(newest);
    if (reason !== undefined && this.newest === newest) this.markOutdated(reason);
  }

  /** Returns an error if the database's current timeline differs from the one recorded in the block. */
  protected async timelineError({ timeline, head }: Block): Promise<MemoirError | undefined> {
    const present = (await this.#store.timeline?.()) ?? timeline;
    if (timeline === undefined || present === timeline) return undefined;
    return rewoundError(`the timeline has changed from ${timeline} to ${present}`, head);
  }

  /** @throws `LineageChanged` if a block has the index after `newest`, but was appended after another block */
  checkNext(block: Block): void {
    if (this.newest !== undefined && !follows(block, this.newest)) throw lostBlockError(this.newest);
  }

  /** @throws `LineageChanged` if a block was written by an erasure that has changed what was read before */
  checkNotErased({ erasure = 0 }: Block): void {
    this.#erasureMet = Math.max(this.#erasureMet, erasure);
    if (erasure > this.erasure)
      throw new MemoirError('LineageChanged', 'values were erased from the log: read it again');
  }

  /** Lets the block store answer reads as of this moment, until `blocks` begins to follow the log. */
  async preload(): Promise<void> {
    this.#endPreload = await this.#store.preload?.();
  }

  /** Moves to the newest block. */
  async refresh(): Promise<void> {
    const { last } = await this.#store.range();
    if (last > (this.newest?.index ?? 0)) this.moveTo(await readBlock(this.#store, last));
    await this.findFloor();
  }

  /** Looks for the oldest block, and for the record of a compaction. */
  async findFloor(): Promise<void> {
    while (this.newest !== undefined) {
      const { start, generation } = this.newest;
      const [{ first }, recorded] = await Promise.all([this.#store.range(), readFloor(this.#store, generation)]);
      const index = Math.max(first, start);
      try {
        const oldest = await readBlock(this.#store, index);
        // The log was restored in the meantime.
        if ((this.newest as Block | undefined)?.start !== start) continue;
        this.#floor = firstOffset(oldest);
        this.#firstIndex = index;
        this.compactedBefore = recorded;
        return;
      } catch (error) {
        // The block was removed in the meantime.
        if (!isCompacted(error)) throw error;
      }
    }
  }

  async *read(from: number, to = this.head): AsyncGenerator<LogEntry, void, undefined> {
    const { newest, head } = this;
    if (from > head + 1)
      throw new MemoirError('OffsetInFuture', `offset ${from} is after the newest entry, ${head}`, {
        requested: from,
        head,
      });
    const last = Math.min(to, head);
    if (from <= last && from >= this.#floor) await this.checkKept(newest!);
    if (from < this.#floor) throw this.#compacted(from);
    if (from <= last) yield* this.#readEntries(from, last, newest!);
  }

  async *#readEntries(from: number, to: number, newest: Block): AsyncGenerator<LogEntry, void, undefined> {
    const first = this.#firstIndex;
    // The offsets are in range, yet the oldest block comes after our newest one, so the log was reset.
    if (first > newest.index) throw new MemoirError('LineageChanged', 'another process has restored the log');
    let next = from;
    try {
      const start = await this.#indexOf(from);
      const end = to === newest.head ? newest.index : await this.#indexOf(to);
      for await (const [block] of this.readWithBytes(start, newest, end)) {
        yield* await this.entries(block, from, to);
        if (block.head >= to) return;
        next = block.head + 1;
      }
    } catch (error) {
      if (!isCompacted(error)) throw error;
      // Another process has compacted the log. Retry, since the requested entries may still exist.
      await this.findFloor();
      if (this.#firstIndex === first) {
        // A node that lags behind can still list blocks that are gone.
        if (!this.#store.isLinearizable) throw this.#compacted(next);
        throw missingBlockError(error);
      }
      yield* this.read(next, to);
    }
  }

  /**
   * Reads the blocks from index `from` through `last`.
   *
   * @throws (rejects) `LineageChanged` if the log has lost that one
   */
  async *readBlocks(from: number, last = this.newest!): AsyncGenerator<Block, void, undefined> {
    for await (const [block] of this.readWithBytes(from, last)) yield block;
  }

  /** Like `readBlocks`, with the bytes of each block. @param to an index at which to end earlier */
  async *readWithBytes(
    from: number,
    last = this.newest!,
    to = last.index,
  ): AsyncGenerator<readonly [Block, Uint8Array], void, undefined> {
    let previous: Block | undefined;
    for await (const bytes of this.#store.read(from, to)) {
      const block = decodeBlock(bytes, previous === undefined ? from : previous.index + 1);
      if (block.index === last.index && block.id !== last.id) throw lostBlockError(last);
      if (previous !== undefined && !follows(block, previous)) {
        await this.checkKept(last);
        throw new MemoirError('Damaged', `block ${block.index} was appended after a block that the database had lost`);
      }
      this.checkNotErased(block);
      previous = block;
      yield [block, bytes];
    }
  }

  /** @throws (rejects) `LineageChanged` */
  async checkKept(block: Block): Promise<void> {
    if ((await this.#store.matches?.(block.index, { prefix: block.prefix })) === true) return;
    if (await isLost(this.#store, block)) throw lostBlockError(block);
  }

  /**
   * The blocks after the newest known one, including future ones, until the signal aborts. The caller passes each to
   * `checkNext`. @throws (rejects) `LineageChanged` if this reader is outdated
   */
  async *blocks(signal: AbortSignal): AsyncGenerator<Block, void, undefined> {
    this.#endPreload?.();
    const following = new AbortController();
    this.#following = following;
    const stopListening = onAbort(signal, () => following.abort());
    if (signal.aborted || this.isOutdated) following.abort();
    void this.#verifyWhileIdle(following.signal);
    try {
      let index = (this.newest?.index ?? 0) + 1;
      for await (const bytes of this.#store.follow(index, following.signal)) {
        if (this.isOutdated) break;
        // This process may have appended the block itself.
        if (index > (this.newest?.index ?? 0)) yield decodeBlock(bytes, index);
        index++;
      }
    } finally {
      stopListening();
      following.abort();
    }
    if (this.#outdated !== undefined && !signal.aborted) throw this.#outdated;
  }

  /** Calls `verify` periodically while no blocks arrive: a rewound log is silent until it regains its old length. */
  async #verifyWhileIdle(signal: AbortSignal): Promise<void> {
    for (;;) {
      let { newest } = this;
      await this.tick(VERIFY_MS, signal, () => {
        ({ newest } = this);
        return newest && { kind: 'matches', index: newest.index, expected: newest };
      });
      if (signal.aborted) return;
      // Ignore database errors here: `follow` gets the same ones, and reports them.
      if (this.newest === newest) await this.verify().catch(() => undefined);
    }
  }

  /** The entries of a block that are between two offsets. */
  async entries(block: Block, from = 0, to = Infinity): Promise<readonly LogEntry[]> {
    if (block.bodies.length === 0) return [];
    const schema = await this.schemaOf(block.schema!);
    const first = firstOffset(block);
    return block.bodies
      .map((body, i) => ({ offset: first + i, body, schema }))
      .filter(({ offset }) => offset >= from && offset <= to);
  }

  /** The schema that was appended or recorded last, up to a block. */
  async newestSchema(block = this.newest): Promise<WrittenSchema | undefined> {
    // Ignore the schema of a reset block: memoir versions without `recordSchema` copy it from the replaced log.
    const isReset = block !== undefined && block.start > 1 && block.index === block.start;
    return block?.schema === undefined || isReset ? undefined : this.schemaOf(block.schema);
  }

  /** Stores a schema, so that blocks can refer to it. */
  async saveSchema(schema: WrittenSchema): Promise<void> {
    const { fingerprint } = schema;
    if (this.#schemas.has(fingerprint)) return;
    const bytes = encodeSchema(schema);
    if ((await this.values.getIfIntact(schemaName(fingerprint))) === undefined)
      await this.values.putBytes(schemaName(fingerprint), bytes);
    this.#schemas.set(fingerprint, schema);
  }

  /** The index of the block that has an entry, or of the first block after it. */
  #indexOf(offset: number): Promise<number> {
    return this.#locator.indexOf(offset, { index: this.#firstIndex - 1, head: this.#floor - 1 }, this.newest!);
  }

  /** Removes the blocks whose entries are all before an offset. */
  async compact(before: number): Promise<void> {
    // Another process may have removed blocks.
    await this.findFloor();
    if (before <= this.#floor || this.newest === undefined) return;
    const index = before > this.head ? this.newest.index : await this.#indexOf(before);
    if (index === this.#firstIndex) return;
    await this.#store.truncate(index);
    await this.findFloor();
  }

  async schemaOf(fingerprint: string): Promise<WrittenSchema> {
    let schema = this.#schemas.get(fingerprint);
    if (schema === undefined) {
      const bytes = await this.values.get(schemaName(fingerprint));
      if (bytes === undefined) throw new MemoirError('Damaged', `the log has no schema ${fingerprint}`);
      schema = decodeSchema(bytes);
      this.#schemas.set(fingerprint, schema);
    }
    return schema;
  }

  #compacted(requested: number): MemoirError {
    const { floor } = this;
    return new MemoirError('OffsetCompacted', `offset ${requested} was removed; the oldest entry is ${floor}`, {
      requested,
      floor,
    });
  }
}

function schemaName(fingerprint: string): string {
  return `schemas/${fingerprint}`;
}
