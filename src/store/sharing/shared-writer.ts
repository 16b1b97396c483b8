import { currentSchema } from '../../codecs/evolution/current-schema.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import type { AnyBatch } from '../../log/batch.js';
import { ANY_PROCESS, isMarker, LogMoved, type Block } from '../../log/blocks/block.js';
import type { BlockLog } from '../../log/blocks/block-log.js';
import type { Entry } from '../../log/byte-log.js';
import { onAbort } from '../../platform/abort.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { SerialQueue } from '../../platform/serial-queue.js';
import { ignoreRejection } from '../../platform/promises.js';
import { settlesWithin } from '../../platform/settles-within.js';
import type { VerifiedSnapshot } from '../../projections/snapshots/verified-snapshot.js';
import type { CommitQueue } from '../../txn/commit/commit-queue.js';
import { MemoryCommitter } from '../../txn/commit/committer.js';
import type { AnyBody, AnyTransactOptions } from '../../txn/transaction-runner.js';
import { ProjectionRebuilder } from '../projections/projection-rebuilder.js';
import { entryDecoder } from '../recovery/read-log.js';
import { logReadOptions } from '../recovery/recover-store.js';
import { replaceState } from '../recovery/restore.js';
import { BatchApplier } from '../replication/batch-applier.js';
import { readState } from '../replication/read-state.js';
import type { StoreParts } from '../store-parts.js';
import type { RestoreOptions } from '../types/options.js';
import type { DurableWriter } from '../writers/durable-writer.js';
import type { SnapshotSchedule } from '../writers/snapshot-schedule.js';
import type { StoreWriter } from '../writers/store-writer.js';
import type { AppendTurns } from './append-turns.js';
import type { WriterElection } from './writer-election.js';
import { missingUpgrades } from '../upgrades/pending-upgrades.js';
import { runUpgrades } from '../upgrades/run-upgrades.js';

/** Errors for entries and snapshots that were removed or replaced, perhaps while they were read. */
const OUTDATED: readonly string[] = ['OffsetCompacted', 'OffsetInvalid', 'LineageChanged'];

export interface SharedWriterParts {
  readonly parts: StoreParts;
  readonly queue: CommitQueue;
  readonly writer: DurableWriter;
  readonly log: BlockLog;
  readonly election: WriterElection;
  readonly turns: AppendTurns;
  readonly schedule: SnapshotSchedule;
}

/**
 * Commits to a log that other processes write to, too, and applies their batches. Transactions that were not in the log
 * yet when another process appended are reverted, and run again on the new state.
 */
export class SharedWriter implements StoreWriter {
  readonly #parts: SharedWriterParts;
  readonly #applier: BatchApplier;
  readonly #ends = new AbortController();
  /** Called when blocks have been accepted, and when batches have been appended or applied. */
  #waiting = new Set<() => void>();
  /** Calls that have not ended. */
  readonly #calls = new Set<Promise<unknown>>();
  /** Decodes the blocks of other processes, as long as the number of tables is the same. */
  #decoder: { readonly tables: number; readonly decode: (entry: Entry) => AnyBatch } | undefined;
  #following: Promise<void> = Promise.resolve();
  #closed: Promise<void> | undefined;
  readonly #markers = new SerialQueue();
  #nextMarker: Promise<void> | undefined;
  #upgradeFailure: { readonly error: unknown } | undefined;

  constructor(shared: SharedWriterParts) {
    const { feed, retention, engine, allMetadata, transactions } = shared.parts;
    const committer = new MemoryCommitter(shared.parts.log, feed, retention);
    this.#parts = shared;
    this.#applier = new BatchApplier({ engine, committer, allMetadata, transactions });
    const { queue, log } = shared;
    const { onAppended } = queue;
    log.onAccepted = (block) => {
      shared.turns.record(block);
      this.#advanced();
    };
    queue.onAppended = (batches, bytes) => {
      onAppended(batches, bytes);
      this.#advanced();
    };
  }

  start(): void {
    this.#following = this.#follow();
  }

  /**
   * Upgrades data of older releases, and rebuilds projections that other programs have not kept up to date, before this
   * process accepts transactions.
   */
  async prepare(): Promise<void> {
    const { parts, writer, log, schedule } = this.#parts;
    try {
      await runUpgrades({ parts, writer, log, schedule, repeat: (attempt) => this.#attempts(attempt) });
    } catch (error) {
      this.#upgradeFailure = { error };
      this.#advanced();
      throw error;
    }
    const commit = <A>(append: () => A): Promise<A> => this.#attempts(() => writer.commit(append));
    await new ProjectionRebuilder(parts, { commit, readOlder: (last) => writer.readOlder(last) }).rebuildStale();
  }

  /** Resolves when this or another process has run the upgrades. @throws (rejects) what one of them has thrown here */
  async whenUpgraded(): Promise<void> {
    const { parts } = this.#parts;
    const { settings, log, metadata } = parts;
    while (missingUpgrades(settings.upgrades, { head: log.head, sequences: metadata.sequences }).length > 0) {
      if (this.#upgradeFailure !== undefined) throw this.#upgradeFailure.error;
      parts.streams.checkOpen();
      await this.#nextAdvance();
    }
  }

  checkWritable(): void {
    this.#parts.writer.checkWritable();
    this.#parts.election.checkWriter();
  }

  checkSequences(): void {
    if (this.#parts.log.writer !== ANY_PROCESS) return;
    const message =
      'nextId cannot be used in transactAsync while other processes write, too: take the number in a `transact`';
    throw new MemoirError('OptionInvalid', message, { path: 'writers' });
  }

  async transact(body: AnyBody, options: AnyTransactOptions): Promise<unknown> {
    const { parts, writer } = this.#parts;
    const start = platform.elapsed();
    try {
      if (this.#closed !== undefined) parts.streams.checkOpen();
      const value = await this.#repeat(() => writer.transactOnce(body, options));
      parts.writes.durations.record(platform.elapsed() - start);
      return value;
    } catch (error) {
      parts.writes.countError(error);
      // A caller that tries again at once must let the log answer, or another process give up writing.
      if (error instanceof MemoirError && error.code === 'LogRefused') await platform.pause();
      throw error;
    }
  }

  async transactOnce(body: AnyBody, options: AnyTransactOptions): Promise<unknown> {
    this.checkWritable();
    return this.#parts.writer.transactOnce(body, options);
  }

  async commit<A>(append: () => A): Promise<A> {
    return this.#repeat(() => this.#parts.writer.commit(append));
  }

  async restore(snapshot: Uint8Array | VerifiedSnapshot, options: RestoreOptions): Promise<void> {
    return this.#repeat(() => this.#parts.writer.restore(snapshot, options));
  }

  readOlder(last: number): AsyncIterable<AnyBatch> | undefined {
    return this.#parts.writer.readOlder(last);
  }

  async saveSnapshot(): Promise<number> {
    return this.#parts.writer.saveSnapshot();
  }

  /** Resolves when every batch has been applied that any process had appended before the call. */
  async sync(): Promise<void> {
    this.#parts.parts.streams.checkOpen();
    const last = await this.#parts.log.lastIndex();
    if (last !== undefined) return this.#waitFor(last);
    // All calls that were made before a marker is appended can wait for the same one.
    this.#nextMarker ??= this.#markers.run(() => {
      this.#nextMarker = undefined;
      return this.#appendMarker();
    });
    return this.#nextMarker;
  }

  async #appendMarker(): Promise<void> {
    const { log } = this.#parts;
    for (;;) {
      const next = (log.newest?.index ?? 0) + 1;
      try {
        await log.appendMarker();
        return;
      } catch (error) {
        // Whether the empty block was stored does not matter to callers.
        this.#parts.parts.streams.checkOpen();
        if (!(error instanceof LogMoved)) throw error;
        await this.#waitFor(next);
      }
    }
  }

  /** Commits pending transactions, then lets another process write. */
  async close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    const { election, writer, log } = this.#parts;
    while (this.#calls.size > 0) await Promise.allSettled(this.#calls);
    log.stopRepeating();
    await election.close();
    this.#ends.abort();
    this.#advanced();
    try {
      await writer.close();
    } finally {
      await this.#following;
      // Calls that wait find out that the store is closed.
      this.#advanced();
    }
  }

  /** Runs a transaction again until no other process was first. @throws `LogRefused` if another process writes alone */
  #repeat<A>(attempt: () => Promise<A>): Promise<A> {
    const { election } = this.#parts;
    const call = this.#attempts(() => {
      election.checkWriter();
      return attempt();
    });
    this.#calls.add(call);
    const end = (): void => void this.#calls.delete(call);
    call.then(end, end);
    return call;
  }

  async #attempts<A>(attempt: () => Promise<A>): Promise<A> {
    const { queue, turns, log } = this.#parts;
    for (;;) {
      if (log.writer === ANY_PROCESS) await turns.ready();
      try {
        return await attempt();
      } catch (error) {
        if (!(error instanceof LogMoved)) throw error;
      }
      if (log.writer === ANY_PROCESS) turns.ask();
      while (queue.isSuspended && !this.#isOver()) await this.#nextAdvance();
    }
  }

  /** Runs until the store is closed or the log cannot be read any more, which is reported. */
  async #follow(): Promise<void> {
    let isOutdated = false;
    while (!this.#isOver()) {
      const ending = new AbortController();
      const stopListening = onAbort(this.#ends.signal, () => ending.abort());
      try {
        if (isOutdated) await this.#reload();
        isOutdated = false;
        // Ends only when this store or its connection is closed.
        return await this.#receiveAll(ending.signal);
      } catch (error) {
        const code = error instanceof MemoirError ? error.code : '';
        if (this.#isOver() || code === 'StoreClosed') return;
        if (OUTDATED.includes(code)) isOutdated = true;
        else if (code === 'LogRefused') await platform.wait(100, this.#ends.signal);
        else this.#fail(error);
      } finally {
        stopListening();
        ending.abort();
        // Until the state is up to date, the log refuses appends, and transactions run again.
        this.#parts.queue.resume();
        this.#advanced();
      }
    }
  }

  /** Ends the store, because the log cannot be read any more. */
  #fail(error: unknown): void {
    if (this.#isOver()) return;
    const { parts, queue, election } = this.#parts;
    this.#ends.abort();
    // Without heartbeats, another process takes over.
    void election.close();
    queue.takeBack(() => new MemoirError('LogRefused', 'the log cannot be read any more', { cause: error }));
    parts.settings.onError(error);
    parts.streams.close();
  }

  async #receiveAll(signal: AbortSignal): Promise<void> {
    const { log, queue } = this.#parts;
    const blocks = log.blocks(signal);
    for (let next = blocks.next(); ;) {
      const { done, value: block } = await next;
      if (done === true) return;
      next = blocks.next();
      // It is awaited later, unless receiving this block fails.
      ignoreRejection(next);
      try {
        await this.#receive(block);
      } finally {
        // While further blocks are waiting, an append would be refused.
        const mayAppend = this.#calls.size > 0 && block.endsTurn !== true;
        if (queue.isSuspended && !(mayAppend && (await settlesWithin(1, next)))) queue.resume();
        this.#advanced();
      }
    }
  }

  /** A method, so that the compiler does not assume that it is unchanged after an await. */
  #isOver(): boolean {
    return this.#ends.signal.aborted;
  }

  async #receive(block: Block): Promise<void> {
    const { log, queue, election, schedule, parts } = this.#parts;
    const newest = log.newest!;
    if (block.index <= newest.index) return;
    if (block.process === log.process) {
      // Own batches are applied when their append resolves.
      if (block.bodies.length > 0 || block.generation !== newest.generation) return;
      log.accept(block);
      return election.update();
    }
    // Before a later marker, the answer to an own append is missing.
    if (isMarker(block, newest) && block.index === newest.index + 1) return log.accept(block);
    await queue.suspend();
    const { index, generation } = log.newest!;
    if (block.index <= index) return;
    if (block.generation !== generation || block.index > index + 1)
      throw new MemoirError('LineageChanged', 'another process has restored the log');
    const batches = await this.#decode(block);
    parts.feed.after(() => {
      queue.takeBack(() => new LogMoved(block.index));
      for (const [i, batch] of batches.entries()) {
        this.#applier.apply(batch);
        parts.log.keepBytes(block.bodies[i]!, block.schema!);
        parts.gaps.addBatch(batch);
      }
    });
    parts.retention.trim();
    log.accept(block);
    schedule.count(
      batches.length,
      block.bodies.reduce((sum, { length }) => sum + length, 0),
    );
    // The process whose block makes a snapshot due saves it.
    if (schedule.isDue) schedule.startOver();
    election.update();
  }

  async #decode(block: Block): Promise<readonly AnyBatch[]> {
    const { log, parts } = this.#parts;
    const { metadata, engine } = parts;
    const entries = await log.entries(block);
    const tables = engine.tables.size;
    // A table was added.
    if (this.#decoder?.tables !== tables) this.#decoder = { tables, decode: this.#createDecoder() };
    const { decode } = this.#decoder;
    return entries.map((entry) => {
      const batch = decode(entry);
      if (metadata.lastPartial === batch.offset) metadata.partial.add(batch.offset);
      return batch;
    });
  }

  #createDecoder(): (entry: Entry) => AnyBatch {
    const { log, parts } = this.#parts;
    const { settings, engine, metadata, gaps } = parts;
    const today = currentSchema({ ...settings, definitions: engine.definitions });
    const onSchema = (written: StoreSchema, from: number): void => gaps.addSchema(written, today, from);
    return entryDecoder({ ...logReadOptions(settings, log, today, metadata), onSchema });
  }

  /** Reads the log again and replaces the state: it was restored, or has dropped batches before they were read. */
  async #reload(): Promise<void> {
    const { log, queue, parts, election } = this.#parts;
    await queue.suspend();
    // `log` moves together with the state: an append after unread blocks would damage the log.
    const latest = await log.latest();
    const state = await readState(parts, latest);
    const isReplaced = log.newest!.generation !== latest.newest!.generation;
    log.newest = latest.newest;
    queue.takeBack(() => new LogMoved(log.newest!.index));
    replaceState(parts, state, log.lineage, isReplaced);
    queue.resume();
    this.#advanced();
    election.update();
    await log.findFloor();
  }

  async #waitFor(index: number): Promise<void> {
    const { log, parts } = this.#parts;
    while ((log.newest?.index ?? 0) < index || parts.log.head < log.head) {
      parts.streams.checkOpen();
      await this.#nextAdvance();
    }
  }

  async #nextAdvance(): Promise<void> {
    await new Promise<void>((resolve) => this.#waiting.add(resolve));
  }

  #advanced(): void {
    const waiting = this.#waiting;
    this.#waiting = new Set();
    for (const resolve of waiting) resolve();
  }
}
