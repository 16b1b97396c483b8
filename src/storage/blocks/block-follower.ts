import { MemoirError } from '../../platform/errors.js';
import type { LogCaps, LogEntry, FollowedLog } from '../../log/byte-log.js';
import { isLost, lostBlockError, readBlock, renewedError } from './block-chain.js';
import { BlockPositions } from './block-positions.js';
import { BlockReader } from './block-reader.js';
import { capsOf, type BlockStore } from './block-store.js';
import { continues, type Block } from './block.js';

/** A shared log that is open for reading only. */
export class BlockFollower extends BlockReader implements FollowedLog {
  readonly caps: LogCaps;
  /** For tools that list the consumers. */
  readonly positions: BlockPositions;
  readonly #store: BlockStore;
  readonly #closed = new AbortController();

  constructor(store: BlockStore) {
    super(store);
    this.#store = store;
    this.caps = capsOf(store);
    this.positions = new BlockPositions(store, () => this.newest?.generation);
  }

  async look(): Promise<void> {
    const { newest } = this;
    if (newest === undefined) return this.refresh();
    const latest = new BlockReader(this.#store);
    latest.moveTo(newest);
    await latest.refresh();
    if (await isLost(this.#store, newest)) throw lostBlockError(newest);
    this.#advance(latest.newest!);
    await this.findFloor();
  }

  async findHead(): Promise<number> {
    const { last } = await this.#store.range();
    return last > (this.newest?.index ?? 0) ? (await readBlock(this.#store, last)).head : this.head;
  }

  async *follow(from: number): AsyncGenerator<LogEntry, void, undefined> {
    yield* this.read(from);
    for await (const block of this.blocks(this.#closed.signal)) {
      this.checkNext(block);
      this.#advance(block);
      yield* await this.entries(block, from);
    }
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await this.#store.close();
  }

  /** @throws `LineageChanged` */
  #advance(block: Block): void {
    if (this.newest === undefined) return this.moveTo(block);
    checkContinues(block, this.newest);
    this.checkNotErased(block);
    this.newest = block;
  }

  /** Followers ignore a timeline change: a writing process starts a new lineage before anything else is appended. */
  protected override timelineError(): Promise<undefined> {
    return Promise.resolve(undefined);
  }
}

/** @throws `LineageChanged` */
function checkContinues(block: Block, earlier: Block): void {
  if (continues(block, earlier)) return;
  if (block.generation === earlier.generation) throw renewedError(earlier.head, block);
  throw new MemoirError('LineageChanged', 'the log was reset to a snapshot: open it again and reload the state', {
    requested: earlier.lineage,
    lineage: block.lineage,
  });
}
