import { readBlock } from './block-chain.js';
import type { BlockStore } from './block-store.js';
import { firstOffset, type Block } from './block.js';

/** The number of blocks whose offsets are remembered. */
const KNOWN_MAX = 512;

/** A block's index, and the offset of the log's newest entry as of that block. */
type Point = Pick<Block, 'index' | 'head'>;

/** Finds the block of an entry by an interpolation search, which begins between the nearest blocks that it has read. */
export class BlockLocator {
  readonly #store: BlockStore;
  #known: readonly Point[] = [];

  constructor(store: BlockStore) {
    this.#store = store;
  }

  /**
   * The index of the block that has an entry.
   *
   * @param start a block before the wanted block, which need not exist any more
   * @param end the wanted block, or a later one
   * @throws (rejects) `OffsetCompacted`
   */
  async indexOf(offset: number, start: Point, end: Block): Promise<number> {
    let before = start;
    let after: Point = end;
    let points = [...this.#known, ...pointsOf(end)];
    for (let step = 1; ; step++) {
      for (const point of points) {
        if (point.index <= before.index || point.index >= after.index) continue;
        if (point.head < offset) before = point;
        else after = point;
      }
      const blocks = after.index - before.index;
      if (blocks <= 1) return after.index;
      // Bisecting now and then bounds the steps if blocks differ much in size.
      const share = step % 3 === 0 ? 0.5 : (offset - before.head) / (after.head - before.head);
      const distance = Math.max(1, Math.min(blocks - 1, Math.ceil(share * blocks)));
      points = pointsOf(await readBlock(this.#store, before.index + distance));
      this.#known = [...this.#known, ...points].slice(-KNOWN_MAX);
    }
  }
}

/** The end offsets of a block and of its predecessor, both of which can be derived from the block. */
function pointsOf(block: Block): Point[] {
  const { index, head } = block;
  return [
    { index: index - 1, head: firstOffset(block) - 1 },
    { index, head },
  ];
}
