import { currentSchema, type CurrentSchema } from '../../../codecs/evolution/current-schema.js';
import type { AnyBatch } from '../../../log/batch.js';
import type { ByteLog, LogEntry, LogRewrite, RewrittenFiles, WrittenSchema } from '../../../log/byte-log.js';
import { offsetOfBody } from '../../../log/format/frame.js';
import { messageOf } from '../../../platform/error-message.js';
import { MemoirError } from '../../../platform/errors.js';
import { definitionsOf } from '../../../engine/tables/engine-definitions.js';
import { decodeBatches, logReadOptions } from '../../encoding/stored-batches.js';
import { entrySearch, type ByteSearch } from '../texts/byte-search.js';
import type { ErasureParts } from '../erasure-parts.js';
import { batchesInMemory, forEachInSlices, type BatchSource } from './history.js';
import { StoredLogChange, type StoredErasure } from './stored-log-change.js';
import { writtenRowFinder } from '../older-schemas/written-rows.js';

/** How an erasure reaches the batches of a store, wherever they are. */
export interface ErasureLog extends BatchSource {
  /** See `ByteLog`. */
  readonly notReached?: readonly string[] | undefined;
  /** Runs an erasure exclusively of other erasures, restores and snapshots. */
  alone<A>(work: () => Promise<A>): Promise<A>;
  /** Prepares the files of the log, if it has any. */
  rewrite(change: StoredErasure): Promise<LogRewrite | undefined>;
  /** Finds what `rewrite` would find and refuse, without writing anything. */
  rehearse(change: StoredErasure): Promise<void>;
  /** Commits the batch that `append` makes together with the prepared files. */
  commit(append: () => AnyBatch, rewrite: LogRewrite | undefined): RewrittenFiles | Promise<RewrittenFiles>;
  /** Runs the step that calls `commit`, and retries it if another process appended to the shared log first. */
  repeat?<A>(step: () => Promise<A>): Promise<A>;
}

export const NO_FILES: RewrittenFiles = { rewritten: [], removed: [] };

/** The `ErasureLog` of a store in memory. @param alone see `ErasureLog` */
export function memoryErasureLog(parts: ErasureParts, alone: ErasureLog['alone']): ErasureLog {
  return {
    ...batchesInMemory(parts),
    alone,
    rewrite: () => Promise.resolve(undefined),
    rehearse: () => Promise.resolve(),
    commit(append) {
      append();
      return NO_FILES;
    },
  };
}

/** Wraps the durable log for appends, so that an erasure's batch is committed together with the rewritten files. */
export class AppendedLog implements Pick<ByteLog, 'caps' | 'append'> {
  readonly #log: ByteLog;
  readonly #isSync: boolean;
  #next: { readonly offset: number; readonly rewrite: LogRewrite } | undefined;
  /** The files of the last erasure. */
  #files = NO_FILES;

  /** @param isSync whether to append synchronously, which `log` must then support */
  constructor(log: ByteLog, isSync: boolean) {
    this.#log = log;
    this.#isSync = isSync;
  }

  get caps(): ByteLog['caps'] {
    return this.#log.caps;
  }

  /** Runs work that appends the entry at an offset, which is committed with the rewritten log. */
  async appendWith(rewrite: LogRewrite, offset: number, append: () => Promise<unknown>): Promise<RewrittenFiles> {
    this.#next = { offset, rewrite };
    try {
      await append();
      return this.#files;
    } finally {
      this.#next = undefined;
    }
  }

  /** Whether the entry at an offset is committed with the rewritten log. */
  isErasure(offset: number): boolean {
    return this.#next?.offset === offset;
  }

  /** Must be called when the batches from an offset on are reverted: others will get their offsets. */
  revertFrom(offset: number): void {
    if (this.#next !== undefined && this.#next.offset >= offset) this.#next = undefined;
  }

  /** Appends an encoded batch synchronously. Returns false for an erasure's batch, which needs `append`. */
  appendSync(body: Uint8Array, schema: WrittenSchema): boolean {
    if (this.#next !== undefined && this.#next.offset === offsetOfBody(body)) return false;
    this.#log.appendSync!([body], schema);
    return true;
  }

  #append(bodies: readonly Uint8Array[], schema: WrittenSchema, isAlone = false): Promise<void> {
    if (!this.#isSync) return this.#log.append(bodies, schema, isAlone);
    return new Promise((resolve) => resolve(this.#log.appendSync!(bodies, schema)));
  }

  append(bodies: readonly Uint8Array[], schema: WrittenSchema, isAlone = false): Promise<void> {
    const next = this.#next;
    const at = next === undefined ? -1 : bodies.findIndex((body) => offsetOfBody(body) === next.offset);
    if (next === undefined || at < 0) return this.#append(bodies, schema, isAlone);
    return this.#appendErasure(bodies, at, next.rewrite, schema);
  }

  /** @param at the index of the body that is committed with the rewritten log */
  async #appendErasure(
    bodies: readonly Uint8Array[],
    at: number,
    rewrite: LogRewrite,
    schema: WrittenSchema,
  ): Promise<void> {
    if (at > 0) await this.#append(bodies.slice(0, at), schema);
    try {
      this.#files = await rewrite.commit(bodies[at]!, schema);
      if (at + 1 < bodies.length) await this.#append(bodies.slice(at + 1), schema);
    } catch (error) {
      // Report `OutcomeUnknown`: the original error would imply that none of the batches was written.
      if (bodies.length === 1) throw error;
      const message = `only a part of the last transactions is in the log: ${messageOf(error)}`;
      throw new MemoirError('OutcomeUnknown', message, { cause: error });
    }
  }
}

/** The `ErasureLog` of a store with a durable log. @param commit see `StoreWriter` */
export function durableErasureLog(
  parts: ErasureParts,
  durableLog: ByteLog,
  appended: AppendedLog,
  { alone, commit }: Pick<ErasureLog, 'alone'> & { readonly commit: (append: () => AnyBatch) => Promise<AnyBatch> },
): ErasureLog {
  const { settings, engine, committer } = parts;
  const current = currentSchema({ ...settings, definitions: definitionsOf(engine) });
  if (durableLog.rewrite === undefined) throw refusedError();
  return {
    alone,
    notReached: durableLog.notReached,
    floor: () => durableLog.floor,
    batches: (from, to, isWanted) =>
      decodeBatches(
        { ...logReadOptions(settings, durableLog, current), currentRow: engine.currentRow },
        wantedEntries(durableLog.read(from, to), isWanted, current),
      ),
    async *writtenRows(table, { floor, head }, isWanted) {
      const find = writtenRowFinder(table, settings.codec, current);
      for await (const entry of wantedEntries(durableLog.read(floor, head), isWanted, current)) yield find(entry);
    },
    rewrite: (erasure) => durableLog.rewrite!(new StoredLogChange(erasure, settings.codec, current)),
    async rehearse(erasure) {
      const { floor, head, shelf } = durableLog;
      const change = new StoredLogChange(erasure, settings.codec, current);
      for (const offset of await shelf.list()) await change.snapshot(await shelf.open(offset));
      if (floor <= head) await forEachInSlices(durableLog.read(floor, head), change.entry);
    },
    commit: (append, rewrite) => appended.appendWith(rewrite!, committer.head + 1, () => commit(append)),
  };
}

async function* wantedEntries(
  entries: AsyncIterable<LogEntry>,
  isWanted: ByteSearch,
  current: CurrentSchema,
): AsyncGenerator<LogEntry> {
  const mayHave = entrySearch(current);
  for await (const entry of entries) if (mayHave(entry, isWanted)) yield entry;
}

/** The error for a log whose entries cannot be replaced. */
export function refusedError(): MemoirError {
  const message =
    'this log cannot be rewritten, so nothing can be erased from it. Use `fileLog` or `postgresLog`; otherwise, ' +
    'restore a snapshot that was made after the row was changed: it replaces the whole log';
  return new MemoirError('OptionInvalid', message, { path: 'log' });
}
