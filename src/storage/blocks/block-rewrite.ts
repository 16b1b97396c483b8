import { MemoirError } from '../../platform/errors.js';
import { messageOf } from '../../platform/error-message.js';
import { platform } from '../../platform/platform.js';
import { SLICE_MS, TimeSlice } from '../../platform/scheduling/time-slices.js';
import type { LogChange, LogRewrite, RewrittenFiles, WrittenSchema } from '../../log/byte-log.js';
import type { BlockChanges, SendBlock } from './block-appender.js';
import type { BlockReader } from './block-reader.js';
import { SNAPSHOTS } from './block-snapshots.js';
import type { BlockStore, BlockTransaction } from './block-store.js';
import { encodeBlock, type Block } from './block.js';
import { LogMoved } from '../../log/stored/log-moved.js';
import { recordErasure, unlessErased, type ValueWriter } from './erasure-fence.js';
import { encodeDescription, NAMES, newPartsName, partNames, PARTS, type Description } from './large-values.js';

/** Rewritten blocks are kept in memory until they have this size together, in bytes. */
const STAGED_BYTES = 2 ** 20;

const NOT_REACHED = [
  'backups of the database, and snapshots that were made earlier',
  'what the database keeps of replaced data until it reuses the space',
];

const BEYOND_THE_DATABASE = [
  'the memory of other processes until they have followed the log to this batch, and their open views',
  'what consumers of the streams have stored, and replicas that are not connected',
];

/** Where erased values may still exist after a rewrite. */
export function notReachedIn(store: BlockStore): readonly string[] {
  return [...(store.notReached ?? NOT_REACHED), ...BEYOND_THE_DATABASE];
}

export interface BlockRewriteParts {
  /** A block store that implements `transaction`. */
  readonly store: BlockStore;
  readonly log: BlockReader;
  readonly change: LogChange;
  /** Appends a block as `BlockLog` does, but writes it through `send`. */
  readonly append: (changes: BlockChanges, schema: WrittenSchema, send: SendBlock) => Promise<void>;
  readonly report: (error: unknown) => void;
}

interface RewrittenSnapshot {
  readonly before: Description;
  /** Equal to `before` if the snapshot is unchanged; undefined if it is damaged. */
  readonly after: Description | undefined;
}

/** Another process has saved a snapshot that has yet to be rewritten. */
class UnseenSnapshot extends MemoirError {}

/**
 * Rewrites a shared log without some of its values. The new blocks and snapshots are staged as values. One transaction
 * of the database then appends the block of the erasure, puts them in place, and removes all that nothing refers to.
 * A block keeps its id, which is random and so reveals nothing.
 */
export class BlockRewrite implements LogRewrite {
  readonly notReached: readonly string[];
  readonly #parts: BlockRewriteParts;
  /** The number of erasures before this one. */
  readonly #known: number;
  readonly #prefix = newPartsName();
  /** The next block to read. */
  #next = 1;
  /** Maps a block index to the name of the staged value that will replace the block. */
  readonly #blocks = new Map<number, string>();
  /** The rewritten blocks that are not stored yet, by the name of their value. */
  readonly #unstaged = new Map<string, Uint8Array>();
  #unstagedBytes = 0;
  readonly #snapshots = new Map<string, RewrittenSnapshot>();
  #files: RewrittenFiles = { rewritten: [], removed: [] };
  #isCancelled = false;

  private constructor(parts: BlockRewriteParts) {
    this.#parts = parts;
    this.#known = parts.log.erasure;
    this.notReached = notReachedIn(parts.store);
  }

  static async begin(parts: BlockRewriteParts): Promise<BlockRewrite> {
    const { store, log } = parts;
    const rewrite = new BlockRewrite(parts);
    try {
      // Remove any old blocks that an interrupted reset has left behind.
      await store.truncate(log.newest!.start);
      rewrite.#next = (await store.range()).first;
      await rewrite.#rewriteSnapshots();
      await rewrite.#rewriteBlocks();
      await rewrite.#stage();
      return rewrite;
    } catch (error) {
      await rewrite.cancel();
      throw error;
    }
  }

  /** After `LogMoved`, this method can be called again. */
  async commit(body: Uint8Array, schema: WrittenSchema): Promise<RewrittenFiles> {
    const { log, change, append } = this.#parts;
    try {
      await this.#rewriteBlocks();
      const bodies = [change.entry({ offset: log.head + 1, body, schema }) ?? body];
      await append({ bodies, erasure: this.#known + 1 }, schema, (...block) => this.#send(...block));
      return this.#files;
    } catch (error) {
      if (error instanceof LogMoved || (error instanceof MemoirError && error.code === 'OutcomeUnknown')) throw error;
      throw new MemoirError('LogRefused', messageOf(error), { cause: error });
    }
  }

  async cancel(): Promise<void> {
    const { store, report } = this.#parts;
    this.#isCancelled = true;
    const names = this.#stagedNames();
    if (names.length === 0) return;
    try {
      await unlessErased(store, this.#known, async (to) => {
        for (const name of names) await to.delete(name);
      });
    } catch (error) {
      // Ignore `LogMoved`: it means that an erasure has already used or removed the staged values.
      if (!(error instanceof LogMoved)) report(error);
    }
  }

  async #send(...block: Parameters<SendBlock>): ReturnType<SendBlock> {
    for (;;) {
      try {
        // Appending comes first, so that other processes wait instead of taking the index.
        const found = await this.#parts.store.transaction!(
          async (tx) => (await tx.append(...block)) ?? this.#replaceAll(tx),
        );
        // The caller has stopped waiting, and will not erase the values from memory.
        if (this.#isCancelled)
          throw new MemoirError(
            'LineageChanged',
            'a cancelled erasure may have changed the log, but not the data in memory',
          );
        return found;
      } catch (error) {
        if (!(error instanceof UnseenSnapshot)) throw error;
      }
      await this.#rewriteSnapshots();
    }
  }

  async #replaceAll(tx: BlockTransaction): Promise<undefined> {
    await this.#putUnstaged(tx);
    const parts = new Set(await tx.list(PARTS));
    if (this.#isCancelled || !this.#stagedNames().every((name) => parts.has(name)))
      throw new MemoirError('LogRefused', 'the erasure has taken too long, and its new blocks were removed');
    const { used, rewritten, removed } = await this.#replaceSnapshots(tx);
    await tx.replace(this.#blocks);
    for (const name of [...used, ...this.#blocks.values()]) parts.delete(name);
    // Removes the parts of old snapshots, and the parts that failed processes have left.
    for (const name of parts) await tx.delete(name);
    await recordErasure(tx, this.#known + 1);
    const blocks = [...this.#blocks.keys()].map((index) => `blocks/${index}`);
    this.#files = { rewritten: [...blocks, ...rewritten], removed };
  }

  /**
   * Swaps in the rewritten snapshots. `used` lists the parts of all remaining large values.
   *
   * @throws (rejects) `UnseenSnapshot`
   */
  async #replaceSnapshots(tx: BlockTransaction): Promise<RewrittenFiles & { readonly used: readonly string[] }> {
    const { values, shelf } = this.#parts.log;
    const used: string[] = [];
    const rewritten: string[] = [];
    const removed: string[] = [];
    for (const stored of await tx.list(NAMES)) {
      const name = stored.slice(NAMES.length);
      const before = await values.describe(name, tx);
      if (before === undefined) continue;
      const seen = this.#snapshots.get(name);
      if (name.startsWith(shelf.folder) && seen?.before.parts !== before.parts)
        throw new UnseenSnapshot('Conflict', `${name} was saved meanwhile`);
      const after = name.startsWith(SNAPSHOTS) ? seen?.after : before;
      if (after === undefined) {
        await tx.delete(stored);
        removed.push(name);
        continue;
      }
      used.push(...partNames(after));
      if (after.parts === before.parts) continue;
      await tx.put(stored, encodeDescription(after));
      rewritten.push(name);
    }
    return { used, rewritten, removed };
  }

  /** Rewrites the snapshots that have not been rewritten yet. */
  async #rewriteSnapshots(): Promise<void> {
    const { log, change } = this.#parts;
    const { values, shelf } = log;
    for (const name of (await values.list(shelf.folder)).toReversed()) {
      const before = await values.describe(name);
      if (before === undefined || this.#snapshots.get(name)?.before.parts === before.parts) continue;
      const bytes = await values.getIfIntact(name);
      const changed = bytes && (await change.snapshot(bytes));
      const parts = changed === bytes ? undefined : changed && (await values.putParts([changed], this.#known));
      this.#snapshots.set(name, { before, after: changed && { ...before, ...parts } });
    }
  }

  /** Rewrites the blocks up to the newest one. */
  async #rewriteBlocks(): Promise<void> {
    const { log } = this.#parts;
    const slice = new TimeSlice(platform, { dueMs: SLICE_MS, strideMax: 1 });
    for await (const block of log.readBlocks(this.#next)) {
      await this.#rewriteBlock(block);
      this.#next = block.index + 1;
      if (this.#unstagedBytes >= STAGED_BYTES) await this.#stage();
      if (slice.isDue()) await slice.pause();
    }
  }

  async #rewriteBlock(block: Block): Promise<void> {
    const { log, change } = this.#parts;
    const bodies = (await log.entries(block)).map((entry) => change.entry(entry) ?? entry.body);
    if (bodies.every((body, i) => body === block.bodies[i])) return;
    const name = `${this.#prefix}/${block.index}`;
    // A process that lags behind must not apply this block to a state that still has the old values.
    const bytes = encodeBlock({ ...block, bodies, erasure: this.#known + 1 });
    this.#blocks.set(block.index, name);
    this.#unstaged.set(name, bytes);
    this.#unstagedBytes += bytes.length;
  }

  async #stage(): Promise<void> {
    await unlessErased(this.#parts.store, this.#known, (to) => this.#putUnstaged(to));
    this.#unstaged.clear();
    this.#unstagedBytes = 0;
  }

  async #putUnstaged(to: ValueWriter): Promise<void> {
    for (const [name, bytes] of this.#unstaged) await to.put(name, bytes);
  }

  #stagedNames(): readonly string[] {
    const snapshots = [...this.#snapshots.values()].flatMap(({ before, after }) =>
      after === undefined || after.parts === before.parts ? [] : partNames(after),
    );
    return [...this.#blocks.values(), ...snapshots];
  }
}
