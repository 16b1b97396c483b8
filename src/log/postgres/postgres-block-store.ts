import { Cancellation, onAbort } from '../../platform/abort.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { BlockRange, BlockStore, ExpectedBlock, Slice } from '../blocks/block-store.js';
import { Warnings } from '../blocks/warnings.js';
import type { LogCaps } from '../byte-log.js';
import { AppendListener } from './append-listener.js';
import { BlockPoller } from './block-poller.js';
import { BLOCKS_AT_ONCE, LogStatements, type BlockPage, type LogPlace } from './log-statements.js';
import { PostgresClient, type PostgresCall } from './postgres-client.js';
import { readCopyRules, type CopyRules } from './postgres-copies.js';
import { isStandby, isTransient, postgresError } from './postgres-errors.js';
import type { PostgresOptions } from './postgres-options.js';
import { beginExclusive, channelOf, digestOf, openTables, readDurability } from './postgres-tables.js';

/** PostgreSQL takes 1 GB, but a block must also cross a slow link within the time limit. */
export const BYTES_MAX = 2 ** 23;

/** Stores the blocks and values of a log as rows of two tables. */
export class PostgresBlockStore implements BlockStore {
  readonly bytesMax = BYTES_MAX;
  readonly durability: LogCaps['durability'];
  readonly isLinearizable = true;
  readonly history = 'all';
  readonly notReached: readonly string[];
  readonly isCopy: CopyRules['isCopy'];
  readonly declaredCopy: string | undefined;
  readonly #client: PostgresClient;
  readonly #place: LogPlace;
  /** Each statement of these is repeated by itself. */
  readonly #statements: LogStatements;
  readonly #listener: AppendListener;
  readonly #pollers = new Set<BlockPoller>();
  readonly #warnings = new Warnings();

  private constructor(client: PostgresClient, place: LogPlace, durability: LogCaps['durability'], copies: CopyRules) {
    this.isCopy = copies.isCopy;
    this.declaredCopy = copies.declaredCopy;
    this.durability = durability;
    this.notReached = [
      `dead rows and statistics of ${place.blocks} and ${place.values}, until VACUUM (FULL, ANALYZE) rewrites them`,
      "PostgreSQL's WAL, on the server, on standbys and in archives, until it is recycled or deleted",
      'backups and dumps of the database, and snapshots that were made earlier',
    ];
    this.#client = client;
    this.#place = place;
    this.#statements = new LogStatements((text, values) => client.query(text, values), place);
    const onError = (cause: unknown): void => {
      const message = `LISTEN has failed, so the log is polled instead. ${postgresError(cause, false).message}`;
      this.#warnings.add(new MemoirError('LogRefused', message, { cause }));
    };
    this.#listener = new AppendListener({ client, place, wake: () => this.#wake(), onError });
  }

  /** Connects, and creates the tables if they are missing. @throws (rejects) `LogRefused` with the cause */
  static async open(options: PostgresOptions): Promise<PostgresBlockStore> {
    const client = new PostgresClient(options);
    try {
      const durability = await readDurability(client);
      const tables = await openTables(client, options.schema);
      const { name } = options;
      const place = { ...tables, name, channel: channelOf(tables, name), sender: platform.lineage() };
      const copies = await readCopyRules(client, options.isCopy);
      client.waitsForPrimary = true;
      return new PostgresBlockStore(client, place, durability, copies);
    } catch (error) {
      await client.close();
      throw error;
    }
  }

  onWarning(tell: (warning: MemoirError) => void): void {
    this.#warnings.sendTo(tell);
  }

  async append(index: number, block: Uint8Array, previous?: ExpectedBlock): Promise<Uint8Array | undefined> {
    checkSize('block', block);
    const call: PostgresCall = {};
    const append = (statements: LogStatements): Promise<Uint8Array | undefined> =>
      statements.append(index, block, previous);
    const found = await (index === 1 ? this.transaction(append, call) : this.#write(append, call)).catch(
      (cause: unknown) => {
        if (call.isUncertain !== true || !(cause instanceof MemoirError) || cause.code !== 'OffsetCompacted')
          throw cause;
        throw new MemoirError('OutcomeUnknown', `block ${index} was removed before it was known whose it was`, {
          cause,
        });
      },
    );
    // An attempt whose answer was lost has stored it.
    const isOwn = found === undefined || (call.isUncertain === true && Buffer.compare(found, block) === 0);
    for (const poller of this.#pollers) poller.add(index, found ?? block);
    return isOwn ? undefined : found;
  }

  matches(index: number, expected: ExpectedBlock): Promise<boolean> {
    return this.#statements.matches(index, expected);
  }

  timeline(): Promise<string> {
    return this.#statements.timeline();
  }

  async range(): Promise<BlockRange> {
    const range = await this.#statements.range();
    // The caller may be about to wait for the last block.
    this.#wake(range.last);
    return range;
  }

  async *read(from: number, to: number): AsyncGenerator<Uint8Array> {
    for (let next = from; next <= to;) {
      const { blocks } = await this.#statements.page(next, to);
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
    const { closing } = this.#client;
    if (signal.aborted || closing.aborted) return;
    const ending = new Cancellation();
    const stopListening = [signal, closing].map((one) => onAbort(one, () => ending.abort()));
    const poller = new BlockPoller(from, this.#listener);
    this.#pollers.add(poller);
    this.#listener.start();
    try {
      yield* poller.blocks((next) => this.#poll(next), ending);
    } catch (error) {
      if (!ending.aborted) throw error;
    } finally {
      for (const stop of stopListening) stop();
      this.#pollers.delete(poller);
    }
  }

  async truncate(before: number): Promise<void> {
    const { first, last } = await this.range();
    const end = Math.min(before, last);
    // In transactions, which cannot deadlock with an erasure.
    for (let from = first; from < end; from += BLOCKS_AT_ONCE)
      await this.transaction((tx) => tx.remove(Math.min(from + BLOCKS_AT_ONCE, end)));
  }

  async put(name: string, value: Uint8Array): Promise<void> {
    checkSize('value', value);
    await this.#statements.put(name, value);
  }

  async putIf(name: string, value: Uint8Array, expected: Uint8Array | undefined): Promise<boolean> {
    checkSize('value', value);
    return this.#statements.putIf(name, value, expected);
  }

  get(name: string): Promise<Uint8Array | undefined> {
    return this.#statements.get(name);
  }

  list(prefix: string): Promise<readonly string[]> {
    return this.#statements.list(prefix);
  }

  /** In a transaction, so that an attempt which arrives late is not committed, and cannot remove a newer value. */
  delete(name: string): Promise<void> {
    return this.transaction((tx) => tx.delete(name));
  }

  async transaction<A>(work: (tx: LogStatements) => Promise<A>, call: PostgresCall = {}): Promise<A> {
    const { blocks, name } = this.#place;
    return this.#client.run(async (query) => {
      await beginExclusive(query, digestOf(blocks, name));
      const result = await work(new LogStatements(query, this.#place));
      call.isCommitting = true;
      await query('commit');
      // It may have appended a block.
      this.#wake();
      return result;
    }, call);
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  /** Runs statements that commit by themselves. */
  #write<A>(work: (statements: LogStatements) => Promise<A>, call: PostgresCall): Promise<A> {
    return this.#client.run((query) => {
      call.isCommitting = true;
      return work(new LogStatements(query, this.#place));
    }, call);
  }

  /** A follower outlasts a server that is down. */
  async #poll(from: number): Promise<BlockPage> {
    try {
      return await this.#statements.page(from);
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

function checkSize(what: string, { length }: Uint8Array): void {
  if (length <= BYTES_MAX) return;
  const fields = { limit: BYTES_MAX, actual: length };
  throw new MemoirError('LogRefused', `a ${what} of ${length} bytes exceeds the limit of ${BYTES_MAX}`, fields);
}
