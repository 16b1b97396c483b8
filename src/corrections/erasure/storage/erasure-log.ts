import { currentSchema, type CurrentSchema } from '../../../codecs/evolution/current-schema.js';
import type { AnyBatch } from '../../../log/batch.js';
import type { ByteLog, LogEntry, LogRewrite, RewrittenFiles } from '../../../log/byte-log.js';
import { MemoirError } from '../../../platform/errors.js';
import { definitionsOf } from '../../../engine/tables/engine-definitions.js';
import { NO_FILES, type LogAppender } from '../../../txn/commit/log-appender.js';
import { decodeBatches, logReadOptions } from '../../../snapshots/encoding/stored-batches.js';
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
  runExclusive<A>(work: () => Promise<A>): Promise<A>;
  /** Prepares the files of the log, if it has any. */
  rewrite(change: StoredErasure): Promise<LogRewrite | undefined>;
  /** Finds what `rewrite` would find and refuse, without writing anything. */
  rehearse(change: StoredErasure): Promise<void>;
  /** Commits the batch that `append` makes together with the prepared files. */
  commit(append: () => AnyBatch, rewrite: LogRewrite | undefined): RewrittenFiles | Promise<RewrittenFiles>;
  /** Runs the step that calls `commit`, and retries it if another process appended to the shared log first. */
  repeat?<A>(step: () => Promise<A>): Promise<A>;
}

/** The `ErasureLog` of a store in memory. @param runExclusive see `ErasureLog` */
export function memoryErasureLog(parts: ErasureParts, runExclusive: ErasureLog['runExclusive']): ErasureLog {
  return {
    ...batchesInMemory(parts),
    runExclusive,
    rewrite: () => Promise.resolve(undefined),
    rehearse: () => Promise.resolve(),
    commit(append) {
      append();
      return NO_FILES;
    },
  };
}

/** The `ErasureLog` of a store with a durable log. @param commit see `StoreWriter` */
export function durableErasureLog(
  parts: ErasureParts,
  durableLog: ByteLog,
  appender: LogAppender,
  {
    runExclusive,
    commit,
  }: Pick<ErasureLog, 'runExclusive'> & { readonly commit: (append: () => AnyBatch) => Promise<AnyBatch> },
): ErasureLog {
  const { settings, engine, committer } = parts;
  const current = currentSchema({ ...settings, definitions: definitionsOf(engine) });
  if (durableLog.rewrite === undefined) throw refusedError();
  return {
    runExclusive,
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
    commit: (append, rewrite) => appender.withRewrite(rewrite!, committer.head + 1, () => commit(append)),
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
