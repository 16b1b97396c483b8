import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { backoffMs, type Backoff } from '../../platform/scheduling/backoff.js';
import { follows, isLost, lostBlockError } from './block-chain.js';
import type { BlockStore } from './block-store.js';
import { decodeBlock, encodeBlock, prefixOf, type Block, type BlockHeader } from './block.js';
import { LogMoved } from '../../log/stored/log-moved.js';

/** The backoff for retrying an append whose response was lost. */
const BACKOFF: Backoff = { firstMs: 10, maxMs: 1000 };

/** The fields that a new block does not inherit from the previous block. */
export type BlockChanges = Partial<BlockHeader & Pick<Block, 'bodies'>>;

export type SendBlock = BlockStore['append'];

/** Appends the blocks of one process, and determines the outcome of an append whose response is lost. */
export class BlockAppender {
  readonly #store: BlockStore;
  readonly #process: string;
  #isRepeating = true;
  /** Why the outcome of the append in progress is still unknown. */
  lastFailure: MemoirError | undefined;

  constructor(store: BlockStore, process: string) {
    this.#store = store;
    this.#process = process;
  }

  /** From now on, an append whose answer is lost is not repeated. */
  stopRepeating(): void {
    this.#isRepeating = false;
  }

  /**
   * Appends a block after another one, or as the first one.
   *
   * @returns the block that is at its index now
   * @throws (rejects) `LineageChanged` if the log has lost `previous`, or is on another timeline; `LogMoved`
   */
  async append(
    previous: Block | undefined,
    changes: BlockChanges,
    send: SendBlock = (...block) => this.#store.append(...block),
  ): Promise<{ readonly block: Block; readonly isOwn: boolean }> {
    const index = (previous?.index ?? 0) + 1;
    const own = {
      ...(previous ?? { writer: '', lineage: platform.lineage(), head: 0, generation: '0', start: 1 }),
      bodies: [],
      endsTurn: false,
      ...changes,
      index,
      id: platform.lineage(),
      process: this.#process,
      previous: previous && { index: previous.index, id: previous.id },
    };
    const bytes = encodeBlock(own);
    const store = this.#store;
    const expected = previous && { prefix: previous.prefix, timeline: own.timeline };
    const found = await this.#resolve(index, async () => {
      if (previous !== undefined && store.matches === undefined && (await isLost(store, previous)))
        throw lostBlockError(previous);
      return send(index, bytes, expected);
    });
    const block = found === undefined ? { ...own, prefix: prefixOf(bytes) } : decodeBlock(found, index);
    if (previous !== undefined && !follows(block, previous)) throw lostBlockError(previous);
    return { block, isOwn: block.id === own.id };
  }

  /** Repeats an append until its outcome is known. */
  async #resolve(index: number, append: () => Promise<Uint8Array | undefined>): Promise<Uint8Array | undefined> {
    let unknown: MemoirError | undefined;
    try {
      for (let failures = 0; ; failures++) {
        try {
          return await append();
        } catch (error) {
          if (!(error instanceof MemoirError)) throw error;
          if (error.code === 'OffsetCompacted') throw unknown ?? new LogMoved(index);
          // A refusal says nothing about an earlier attempt that may have stored the block.
          if (error.code !== 'OutcomeUnknown' && (error.code !== 'LogRefused' || unknown === undefined)) throw error;
          unknown ??= error;
          this.lastFailure = error;
          if (!this.#isRepeating) throw unknown;
        }
        await platform.wait(backoffMs(BACKOFF, failures));
      }
    } finally {
      if (unknown !== undefined) this.lastFailure = undefined;
    }
  }
}
