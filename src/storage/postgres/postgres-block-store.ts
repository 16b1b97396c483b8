import { onAbort, type Abort } from '../../platform/async/abort.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { BlockRange, BlockStore, ExpectedBlock, IdleCall, Slice } from '../blocks/block-store.js';
import { HEADER_BYTES_MAX } from '../blocks/block.js';
import { Warnings } from '../blocks/warnings.js';
import type { LogCaps } from '../../log/byte-log.js';
import { BlockPoller } from './block-poller.js';
import type { ReadAnswer, ReadRequest } from './groups/group-reads.js';
import {
  GROUPED_BLOCK_BYTES,
  GROUPED_VALUE_BYTES,
  type AppendAnswer,
  type AppendRequest,
} from './groups/group-writes.js';
import { IdleWait, type IdleLog } from './groups/idle-wait.js';
import { SharedPool, type SharedTables } from './groups/shared-pool.js';
import { BLOCKS_AT_ONCE, LogStatements, type BlockPage, type LogPlace } from './log-statements.js';
import { PostgresClient, type PostgresCall, type Query } from './postgres-client.js';
import { readCopyRules, type CopyRules } from './postgres-copies.js';
import { isStandby, isTransient, postgresError } from './postgres-errors.js';
import { BYTES_MAX, DEFAULT_REBUILD_BYTES, type PostgresOptions } from './postgres-options.js';
import { beginExclusive, channelOf, digestOf, LOCK_MS } from './postgres-tables.js';
import { PreloadedLog } from './preloaded-log.js';

/** The lock timeout if several logs share the pool, in ms. A blocked write frees its connection, and retries later. */
const SHARED_LOCK_MS = 10;

const NO_BLOCKS: BlockPage = { blocks: [], isFull: false };

/** Stores the blocks and values of a log as rows of two tables. */
export class PostgresBlockStore implements BlockStore {
  readonly bytesMax = BYTES_MAX;
  readonly rebuildBytesMax: number;
  readonly durability: LogCaps['durability'];
  readonly isLinearizable = true;
  readonly history = 'all';
  readonly isCopy: CopyRules['isCopy'];
  readonly declaredCopy: string | undefined;
  readonly #client: PostgresClient;
  readonly #place: LogPlace;
  /** Each of these statements is retried on its own. */
  readonly #statements: LogStatements;
  readonly #pool: SharedPool;
  readonly #shared: SharedTables;
  readonly #idleLog: IdleLog;
  readonly #pollers = new Set<BlockPoller>();
  readonly #warnings = new Warnings();
  #preloaded: PreloadedLog | undefined;

  private constructor(client: PostgresClient, options: PostgresOptions, shared: SharedTables, copies: CopyRules) {
    const { name, rebuildBytesMax = DEFAULT_REBUILD_BYTES } = options;
    const { tables } = shared;
    this.rebuildBytesMax = rebuildBytesMax + HEADER_BYTES_MAX;
    this.isCopy = copies.isCopy;
    this.declaredCopy = copies.declaredCopy;
    this.durability = shared.durability;
    this.#client = client;
    this.#pool = SharedPool.of(client.pool);
    this.#shared = shared;
    this.#idleLog = { name, client, shared, ticker: this.#pool.ticker };
    this.#place = { ...tables, name, channel: channelOf(tables, name), sender: platform.lineage() };
    this.#statements = new LogStatements((text, values) => this.#live().query(text, values), this.#place);
  }

  get notReached(): readonly string[] {
    const place = this.#place;
    return [
      `dead rows and statistics of ${place.blocks} and ${place.values}, until VACUUM (FULL, ANALYZE) rewrites them`,
      "PostgreSQL's WAL, on the server, on standbys and in archives, until it is recycled or deleted",
      // Logged statements include their parameters: see "What to Log" in PostgreSQL's manual.
      "the server's statement log, if a setting such as log_statement or log_min_duration_statement has logged writes",
      'backups and dumps of the database, and snapshots that were made earlier',
    ];
  }

  /** Connects, and creates the tables if they are missing. @throws (rejects) `LogRefused` with the cause */
  static async open(options: PostgresOptions): Promise<PostgresBlockStore> {
    const client = new PostgresClient(options);
    const pool = SharedPool.of(client.pool);
    try {
      const shared = await pool.join(client, options.schema);
      const copies = await readCopyRules(client, options.isCopy);
      client.waitsForPrimary = true;
      return new PostgresBlockStore(client, options, shared, copies);
    } catch (error) {
      pool.leave(client);
      await client.close();
      throw error;
    }
  }

  onWarning(tell: (warning: MemoirError) => void): void {
    this.#warnings.sendTo(tell);
  }

  async preload(): Promise<() => void> {
    this.#preloaded = await PreloadedLog.read(this.#client, this.#place);
    return () => void this.#live();
  }

  tick(periodMs: number, signal: Abort, idleCall: () => IdleCall | undefined = () => undefined): Promise<void> {
    return new Promise((resolve) => {
      if (signal.aborted) return resolve();
      const stopListening = onAbort(signal, () => wait.end());
      const wait = new IdleWait(this.#idleLog, periodMs, idleCall, () => {
        stopListening();
        resolve();
      });
    });
  }

  async append(index: number, block: Uint8Array, previous?: ExpectedBlock): Promise<Uint8Array | undefined> {
    checkSize('block', block, this.rebuildBytesMax);
    const call: PostgresCall = {};
    const { found } = await this.#append({ place: this.#place, index, block, previous }, call).catch(
      (cause: unknown) => {
        if (call.isUncertain !== true || !(cause instanceof MemoirError) || cause.code !== 'OffsetCompacted')
          throw cause;
        throw new MemoirError('OutcomeUnknown', `block ${index} was removed before it was known whose it was`, {
          cause,
        });
      },
    );
    // If the stored block equals ours, an attempt whose response was lost has stored it: report success.
    const isOwn = found === undefined || (call.isUncertain === true && Buffer.compare(found, block) === 0);
    for (const poller of this.#pollers) poller.add(index, found ?? block);
    return isOwn ? undefined : found;
  }

  matches(index: number, expected: ExpectedBlock): Promise<boolean> {
    const known = this.#preloaded?.matches(index, expected);
    if (known !== undefined) return Promise.resolve(known);
    return this.#read({ kind: 'matches', log: this.#place.name, index, expected }, (query) =>
      this.#alone(query).matches(index, expected),
    );
  }

  async timeline(): Promise<string> {
    return this.#preloaded?.timeline ?? this.#statements.timeline();
  }

  async databaseId(): Promise<string> {
    return this.#preloaded?.databaseId ?? this.#statements.databaseId();
  }

  async range(): Promise<BlockRange> {
    const range = this.#preloaded?.range ?? (await this.#statements.range());
    // Wake the pollers, since the caller may be about to wait for the last block.
    this.#wake(range.last);
    return range;
  }

  async *read(from: number, to: number): AsyncGenerator<Uint8Array> {
    for (let next = from; next <= to;) {
      const known = this.#preloaded?.block(next);
      const blocks = known === undefined ? (await this.#statements.page(next, to)).blocks : [known];
      if (blocks.length === 0) throw new MemoirError('LogRefused', `PostgreSQL has no block ${next}`);
      yield* blocks;
      next += blocks.length;
    }
  }

  sliceBlocks(slices: readonly Slice<number>[]): Promise<readonly (Uint8Array | undefined)[]> {
    return this.#statements.slices('blocks', slices);
  }

  sliceValues(slices: readonly Slice<string>[]): Promise<readonly (Uint8Array | undefined)[]> {
    return this.#statements.slices('values', slices);
  }

  async *follow(from: number, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const { closing } = this.#live();
    if (signal.aborted || closing.aborted) return;
    const poller = new BlockPoller(from, {
      pool: this.#pool,
      idleLog: this.#idleLog,
      place: this.#place,
      read: (next, isLikely) => this.#poll(next, isLikely),
      onError: (cause) => this.#warnings.add(listenError(cause)),
    });
    const stopListening = [signal, closing].map((one) => onAbort(one, () => poller.stop()));
    this.#pollers.add(poller);
    try {
      yield* poller.blocks();
    } catch (error) {
      if (!poller.isStopped()) throw error;
    } finally {
      poller.stop();
      for (const stop of stopListening) stop();
      this.#pollers.delete(poller);
    }
  }

  async truncate(before: number): Promise<void> {
    const { first, last } = await this.range();
    const end = Math.min(before, last);
    // Remove blocks under the log's advisory lock, so that the removal cannot deadlock with an erasure.
    for (let from = first; from < end; from += BLOCKS_AT_ONCE)
      await this.transaction((tx) => tx.remove(Math.min(from + BLOCKS_AT_ONCE, end)));
  }

  async put(name: string, value: Uint8Array): Promise<void> {
    checkSize('value', value);
    const alone = async (query: Query): Promise<true> => {
      await this.#alone(query).put(name, value);
      return true;
    };
    if (this.#pool.size === 1 || value.length > GROUPED_VALUE_BYTES) await this.#live().run(alone);
    else await this.#shared.puts.run(this.#live(), { log: this.#place.name, name, value }, alone);
  }

  async putIf(name: string, value: Uint8Array, expected: Uint8Array | undefined): Promise<boolean> {
    checkSize('value', value);
    return this.#statements.putIf(name, value, expected);
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    const alone = async (query: Query): Promise<Uint8Array | false> => (await this.#alone(query).get(name)) ?? false;
    const value = this.#preloaded?.get(name) ?? (await this.#read({ kind: 'get', log: this.#place.name, name }, alone));
    return value === false ? undefined : value;
  }

  async list(prefix: string): Promise<readonly string[]> {
    return this.#preloaded?.list(prefix) ?? this.#statements.list(prefix);
  }

  discard(name: string): Promise<void> {
    return this.#live().run((query) => this.#alone(query).delete(name));
  }

  /** In a transaction, so that an attempt which arrives late is not committed, and cannot remove a newer value. */
  delete(name: string): Promise<void> {
    return this.transaction((tx) => tx.delete(name));
  }

  async transaction<A>(work: (tx: LogStatements) => Promise<A>, call: PostgresCall = {}): Promise<A> {
    const { blocks, name } = this.#place;
    return this.#live().run(async (query) => {
      await beginExclusive(query, digestOf(blocks, name));
      const result = await work(new LogStatements(query, this.#place));
      call.isCommitting = true;
      await query('commit');
      // The transaction may have appended a block.
      this.#wake();
      return result;
    }, call);
  }

  close(): Promise<void> {
    const client = this.#live();
    const closed = client.close();
    const { appends, puts, reads } = this.#shared;
    for (const queue of [appends, puts, reads]) queue.cancel(client);
    this.#pool.leave(client);
    return closed;
  }

  /** Returns the client for a call to the server. Drops the preloaded data, so that no later read sees older state. */
  #live(): PostgresClient {
    this.#preloaded = undefined;
    return this.#client;
  }

  /** Autocommit statements for this log only, not grouped with those of other logs. */
  #alone(query: Query): LogStatements {
    return new LogStatements(query, this.#place, this.#pool.size === 1 ? LOCK_MS : SHARED_LOCK_MS);
  }

  #append(request: AppendRequest, call: PostgresCall): Promise<AppendAnswer> {
    const { index, block, previous } = request;
    const append = async (to: LogStatements): Promise<AppendAnswer> => ({
      found: await to.append(index, block, previous),
    });
    if (index === 1) return this.transaction(append, call);
    const alone = (query: Query): Promise<AppendAnswer> => {
      call.isCommitting = true;
      return append(this.#alone(query));
    };
    if (this.#pool.size === 1 || block.length > GROUPED_BLOCK_BYTES) return this.#live().run(alone, call);
    return this.#shared.appends.run(this.#live(), request, alone, call);
  }

  #read<A extends ReadAnswer>(request: ReadRequest, alone: (query: Query) => Promise<A>): Promise<A> {
    return this.#shared.reads.run(this.#live(), request, alone) as Promise<A>;
  }

  /** Reads new blocks. Transient failures become warnings, so that a follower survives an outage of the server. */
  async #poll(from: number, isLikely: boolean): Promise<BlockPage> {
    const alone = async (query: Query): Promise<boolean> => (await this.#alone(query).range()).last >= from;
    try {
      const hasBlocks = isLikely || (await this.#read({ kind: 'reaches', log: this.#place.name, index: from }, alone));
      return hasBlocks ? await this.#statements.page(from) : NO_BLOCKS;
    } catch (error) {
      if (!(error instanceof MemoirError) || !(isTransient(error.cause) || isStandby(error.cause))) throw error;
      this.#warnings.add(error);
      return { blocks: [], isFull: true };
    }
  }

  #wake(last?: number): void {
    for (const poller of this.#pollers) poller.wake(last);
  }
}

function listenError(cause: unknown): MemoirError {
  const message = `LISTEN has failed, so the log is polled instead. ${postgresError(cause, false).message}`;
  return new MemoirError('LogRefused', message, { cause });
}

function checkSize(what: string, { length }: Uint8Array, limit = BYTES_MAX): void {
  if (length <= limit) return;
  const fields = { limit, actual: length };
  throw new MemoirError('LogRefused', `a ${what} of ${length} bytes exceeds the limit of ${limit}`, fields);
}
