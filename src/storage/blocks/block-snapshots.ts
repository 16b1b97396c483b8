import { MemoirError } from '../../platform/errors.js';
import type { SnapshotStore } from '../../log/byte-log.js';
import { isLost, lostBlockError, type BlockRef } from './block-chain.js';
import type { BlockStore } from './block-store.js';
import type { Block } from './block.js';
import type { LargeValues } from './large-values.js';

export const SNAPSHOTS = 'snapshots/';

/** Offsets have this many digits in names, so that names sort like offsets. */
const DIGITS = 16;

/**
 * Stores a log's snapshots as large values. A reset changes the log's generation, which hides older snapshots. Each
 * snapshot records the newest block when it was saved, and is invalid if the log loses that block.
 */
export class BlockSnapshots implements SnapshotStore {
  readonly #store: BlockStore;
  readonly #values: LargeValues;
  readonly #newest: () => Block | undefined;

  constructor(store: BlockStore, values: LargeValues, newest: () => Block | undefined) {
    this.#store = store;
    this.#values = values;
    this.#newest = newest;
  }

  /** The name prefix of the current generation's snapshots. */
  get folder(): string {
    return `${SNAPSHOTS}${this.#generation()}/`;
  }

  async list(): Promise<readonly number[]> {
    const names = await this.#values.list(this.folder);
    return names.map((name) => Number(name.slice(-DIGITS))).reverse();
  }

  async save(offset: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const newest = this.#newest();
    const name = nameOf(this.#generation(), offset);
    const verified = async function* (store: BlockStore): AsyncGenerator<Uint8Array> {
      if (newest !== undefined && (await isLost(store, newest))) throw lostBlockError(newest);
      yield* chunks;
    };
    // No `await` may precede this call: `put` records which erasures the state reflects.
    await this.#values.put(name, verified(this.#store), newest && { index: newest.index, id: newest.id });
  }

  /** Saves the snapshot that a new generation begins with. */
  async saveFirst(generation: string, offset: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#values.put(nameOf(generation, offset), chunks);
  }

  async open(offset: number): Promise<Uint8Array> {
    if (await this.#isOrphan(offset))
      throw new MemoirError('Damaged', 'it has transactions that the database has lost', { offset });
    const found = await this.#values.get(nameOf(this.#generation(), offset));
    if (found !== undefined) return found;
    throw new MemoirError(
      'OffsetInvalid',
      `there is no snapshot at offset ${offset}; \`list\` returns those there are`,
      {
        offset,
      },
    );
  }

  async prune(before: number, keep: number): Promise<void> {
    const old = (await this.list()).slice(keep).filter((offset) => offset < before);
    await this.remove(old);
  }

  async setAside(offset: number): Promise<void> {
    await this.#values.delete(nameOf(this.#generation(), offset));
  }

  /** 0 if another process has removed the snapshot. */
  async sizeOf(offset: number): Promise<number> {
    const name = nameOf(this.#generation(), offset);
    return (await this.#values.describe(name))?.bytes ?? (await this.#values.getIfIntact(name))?.length ?? 0;
  }

  async dropAfter(offset: number): Promise<void> {
    await this.remove((await this.list()).filter((of) => of > offset));
  }

  /** Removes the snapshots of earlier generations. */
  async deleteOthers(): Promise<void> {
    const present = this.folder;
    for (const name of await this.#values.list(SNAPSHOTS))
      if (!name.startsWith(present)) await this.#values.delete(name);
  }

  /** Removes the snapshots of blocks that the log has lost. */
  async deleteOrphans(): Promise<void> {
    for (const offset of await this.list()) {
      const block = await this.#blockOf(offset);
      if (block === undefined ? offset > this.#newest()!.head : await isLost(this.#store, block))
        await this.setAside(offset);
    }
  }

  /** The block recorded with a snapshot. Undefined for a generation's first snapshot, and for older memoir versions. */
  async #blockOf(offset: number): Promise<BlockRef | undefined> {
    return (await this.#values.describe(nameOf(this.#generation(), offset)))?.block;
  }

  async #isOrphan(offset: number): Promise<boolean> {
    const block = await this.#blockOf(offset);
    if (block === undefined) return false;
    // A node that lags behind may not have the block yet.
    if (!this.#store.isLinearizable && block.index > this.#newest()!.index) return false;
    return isLost(this.#store, block);
  }

  #generation(): string {
    return this.#newest()?.generation ?? '';
  }

  async remove(offsets: readonly number[]): Promise<void> {
    for (const offset of offsets) await this.setAside(offset);
    await this.#values.deleteAbandoned();
  }
}

function nameOf(generation: string, offset: number): string {
  return `${SNAPSHOTS}${generation}/${String(offset).padStart(DIGITS, '0')}`;
}
