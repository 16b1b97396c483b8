import { renewedError } from '../../storage/blocks/block-chain.js';
import type { BlockLog } from '../../storage/blocks/block-log.js';
import type { BlockReader } from '../../storage/blocks/block-reader.js';
import { continues, isMarker, type Block } from '../../storage/blocks/block.js';
import { LogMoved } from '../../log/stored/log-moved.js';
import type { SharedLogPlan } from '../../storage/blocks/shared-log.js';
import type { LogEntry, WrittenSchema } from '../../log/byte-log.js';
import { storeFailedError } from '../../log/streams/store-failure.js';
import { Cancellation, onAbort } from '../../platform/async/abort.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { ignoreRejection } from '../../platform/async/promises.js';
import { settlesWithin } from '../../platform/async/settles-within.js';
import { timedOutError, unansweredError } from '../../txn/commit/commit-errors.js';
import type { CommitQueue } from '../../txn/commit/commit-queue.js';
import { FOREIGN_ERASURE } from '../../corrections/erasure/targets/erasure-plan.js';
import { buildRequiredIndexes, followRequiredIndexes } from '../../releases/schema-changes/required-indexes.js';
import type { FullParts } from '../full-parts.js';
import { readHistory, reloadState } from '../recovery/reload-state.js';
import { replaceHistory, replaceState } from '../restore.js';
import type { SnapshotSchedule } from '../writers/snapshot-schedule.js';
import { ReceivedBatches } from './received-batches.js';
import type { WriterElection } from './writer-election.js';
import { schemaInNotes } from '../../log/format/schema-notes.js';

/** The retry delay after the database has refused a read, in ms. */
const RETRY_MS = 100;

/** After an erasure, up to this many blocks are applied in the same step as the reloaded state. */
const BLOCKS_AHEAD = 1000;

/** True for errors about entries and snapshots that were removed or replaced, perhaps while they were read. */
export function isOutdatedRead(error: unknown): boolean {
  return error instanceof MemoirError && ['OffsetCompacted', 'OffsetInvalid', 'LineageChanged'].includes(error.code);
}

function unreadableError(cause: unknown): MemoirError {
  return new MemoirError('LogRefused', 'the log cannot be read any more', { cause });
}

function hasCurrentProjections({ projector, projectionGuard }: FullParts): boolean {
  return projector?.definitions.every((one) => !projectionGuard.isStale(one)) === true;
}

export interface BlockReceiverParts {
  readonly parts: FullParts;
  readonly queue: CommitQueue;
  readonly log: BlockLog;
  readonly election: WriterElection;
  readonly schedule: SnapshotSchedule;
  readonly plan: Pick<SharedLogPlan, 'timeoutMs'>;
}

/** Applies the blocks of other processes to a store, and reads the log again if it cannot be continued. */
export class BlockReceiver {
  readonly #parts: BlockReceiverParts;
  readonly #hasCalls: () => boolean;
  readonly #batches: ReceivedBatches;
  readonly #stopped = new AbortController();
  /** Called when blocks have been accepted, and when batches have been appended or applied. */
  #waiting = new Set<() => void>();
  #failure: { readonly cause: unknown } | undefined;
  /** Ends the wait for the block that has caused a conflict. */
  #conflict: Cancellation | undefined;
  /** The error of the last wait for a conflicting block that timed out. */
  #timeout: MemoirError | undefined;
  /** False while the store opens. Until then, its own unique indexes are the newest. */
  #followsIndexes = false;
  /** How often the log was read again. */
  reloads = 0;
  /** Resolves when the state may be replaced. Called while no append is in progress. */
  beforeReload = (): Promise<void> => Promise.resolve();

  /** @param hasCalls whether this process has transactions that have not ended */
  constructor(receiver: BlockReceiverParts, hasCalls: () => boolean) {
    this.#parts = receiver;
    this.#hasCalls = hasCalls;
    this.#batches = new ReceivedBatches(receiver.parts);
    receiver.queue.onConflict = () => void this.#timeOutConflict();
  }

  /** From now on, enforces the unique indexes of releases that open the log. */
  followIndexes(): void {
    const { engine, settings, feed } = this.#parts.parts;
    const { releases } = settings;
    if (releases === undefined) return;
    this.#followsIndexes = true;
    feed.add({ reset: () => releases.requiredIndexes && buildRequiredIndexes(engine, releases) });
  }

  #takeIndexesOf(written: WrittenSchema | undefined): void {
    const { engine, settings } = this.#parts.parts;
    if (this.#followsIndexes && written !== undefined)
      followRequiredIndexes(engine, settings.releases!, schemaInNotes(written.notes));
  }

  stop(): void {
    this.#stopped.abort();
    this.#conflict?.abort();
    this.notifyProgress();
  }

  /** @throws `LogRefused` or `StoreClosed` once stopped, since nothing would resume the queue after a conflict */
  checkReceiving(): void {
    if (this.#failure !== undefined) throw unreadableError(this.#failure.cause);
    if (this.#isStopped()) throw new MemoirError('StoreClosed', 'the store is closed; it can only be read');
  }

  /** Resolves when the blocks that have stopped the queue are applied. @throws (rejects) `LogRefused` if none comes */
  async whenResumed(): Promise<void> {
    const earlier = this.#timeout;
    while (this.#parts.queue.isSuspended && !this.#isStopped()) await this.nextProgress();
    if (this.#timeout !== earlier) throw this.#timeout!;
  }

  /** Rejects the waiting transactions if no block arrives after a conflict. Later ones try to append again. */
  async #timeOutConflict(): Promise<void> {
    if (this.#isStopped()) return;
    const { queue, plan } = this.#parts;
    const conflict = new Cancellation();
    this.#conflict = conflict;
    await platform.wait(plan.timeoutMs, conflict);
    if (conflict.aborted) return;
    const error = unansweredError(timedOutError(plan.timeoutMs, undefined));
    this.#timeout = error;
    queue.takeBack(() => error);
    this.#resume();
    this.notifyProgress();
  }

  /** Stops appends. The receiver always resumes them, even after an error. */
  #suspend(): Promise<void> {
    this.#conflict?.abort();
    return this.#parts.queue.suspend();
  }

  #resume(): void {
    this.#conflict?.abort();
    this.#parts.queue.resume();
  }

  /** If a read has found a newer erasure in the log, resolves when this store has applied it. */
  async whenErased(): Promise<void> {
    while (this.#parts.log.isBehindErasure && !this.#isStopped()) await this.nextProgress();
  }

  /** Runs until the store is closed or the log cannot be read any more, which is reported. */
  async run(): Promise<void> {
    let isOutdated = false;
    while (!this.#isStopped()) {
      const ending = new AbortController();
      const stopListening = onAbort(this.#stopped.signal, () => ending.abort());
      try {
        if (isOutdated) await this.#reload();
        isOutdated = false;
        await this.#receiveAll(ending.signal);
        // `#receiveAll` ends only when this store or its connection is closed.
        this.#disconnect(new MemoirError('StoreClosed', 'the connection to the database is closed'));
      } catch (error) {
        const code = error instanceof MemoirError ? error.code : '';
        if (this.#isStopped()) return;
        if (code === 'StoreClosed') this.#disconnect(error);
        else if (isOutdatedRead(error)) isOutdated = true;
        else if (code !== 'LogRefused') this.#fail(error);
        else {
          this.#parts.log.report(error);
          await platform.wait(RETRY_MS, this.#stopped.signal);
        }
      } finally {
        stopListening();
        ending.abort();
        // Resuming is safe: until the state is up to date, the log refuses appends, and transactions are retried.
        this.#resume();
        this.notifyProgress();
      }
    }
  }

  /** Refuses further transactions. The program has closed the connection itself, so this is not reported. */
  #disconnect(cause: unknown): void {
    if (this.#isStopped()) return;
    this.#failure = { cause };
    this.stop();
  }

  /** Closes the store, because the log cannot be read any more. */
  #fail(error: unknown): void {
    if (this.#isStopped()) return;
    const { parts, queue, election } = this.#parts;
    this.#failure = { cause: error };
    this.stop();
    // Stop the heartbeats, so that another process takes over.
    void election.close();
    queue.takeBack(() => unreadableError(error));
    parts.feed.failure = storeFailedError(error);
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
      // The next block is awaited later, unless receiving this block fails.
      ignoreRejection(next);
      try {
        await this.#receive(block);
      } finally {
        // Keep the queue suspended while more blocks are waiting, since an append would conflict.
        const mayAppend = this.#hasCalls() && block.endsTurn !== true;
        if (queue.isSuspended && !(mayAppend && (await settlesWithin(1, next)))) this.#resume();
        this.notifyProgress();
      }
    }
  }

  /** A method, so that the compiler does not assume that it is unchanged after an await. */
  #isStopped(): boolean {
    return this.#stopped.signal.aborted;
  }

  async #receive(block: Block): Promise<void> {
    const { log, queue, election } = this.#parts;
    const newest = log.newest!;
    if (block.index <= newest.index) return;
    log.checkNext(block);
    if (block.process === log.process && block.epoch === newest.epoch && block.generation === newest.generation) {
      if (block.bodies.length === 0) {
        log.accept(block);
        return election.update();
      }
      // This process's batches are applied when their append resolves. If it rejects, they are read from the log.
      await queue.whenAppended();
      if (block.index <= log.newest!.index) return;
    }
    // A gap before a marker means that an append of this process is still unacknowledged.
    if (isMarker(block, newest) && block.index === newest.index + 1) return log.accept(block);
    await this.#suspend();
    const { index } = log.newest!;
    if (block.index <= index) return;
    log.checkNext(block);
    if (!continues(block, log.newest!) || block.index > index + 1)
      throw new MemoirError('LineageChanged', 'another process has restored the log, or renewed its lineage');
    log.checkNotErased(block);
    const recorded = block.bodies.length === 0 ? await log.newestSchema(block) : undefined;
    if (recorded !== undefined) this.#parts.parts.settings.releases?.learn(schemaInNotes(recorded.notes));
    const entries = await log.entries(block);
    const hasOtherSchema = block.schema !== log.newest!.schema;
    this.#apply(block, entries);
    if (hasOtherSchema) this.#takeIndexesOf(recorded ?? entries.at(-1)?.schema);
  }

  /** Applies the block after the newest one, while the queue is suspended. */
  #apply(block: Block, entries: readonly LogEntry[]): void {
    const { log, queue, election, schedule, parts } = this.#parts;
    this.#batches.apply(entries, log, () => queue.takeBack(() => new LogMoved(block.index)));
    log.accept(block);
    this.#batches.checkLateWrites(entries);
    schedule.count(
      entries.length,
      block.bodies.reduce((sum, { length }) => sum + length, 0),
    );
    // Only reset the schedule: the snapshot is saved by the process whose block has made it due.
    if (schedule.isDue) schedule.startOver();
    if (election.failure !== undefined && hasCurrentProjections(parts)) election.endPause();
    election.update();
  }

  /** Reads the log again and replaces the state: it was restored, has lost its end, or has dropped unread batches. */
  async #reload(): Promise<void> {
    const { log, queue, parts, election } = this.#parts;
    await this.#suspend();
    await this.beforeReload();
    // Use a separate reader: if `log` got ahead of the state, an append after unread blocks would damage the log.
    const latest = await log.latest();
    if (await this.#reloadErased(latest)) return;
    const state = await reloadState(parts, latest);
    const recorded = await latest.newestSchema();
    const before = log.newest!;
    const newest = latest.newest!;
    const isErased = latest.erasure !== log.erasure;
    log.moveTo(newest);
    queue.takeBack(() => new LogMoved(newest.index));
    const end = isErased ? parts.erasures.begin(FOREIGN_ERASURE) : undefined;
    this.#batches.reset();
    replaceState(parts, state, log.lineage, !continues(newest, before));
    this.#takeIndexesOf(recorded);
    end?.(true);
    this.reloads++;
    this.#resume();
    this.notifyProgress();
    if (newest.epoch === before.epoch) election.update();
    else {
      election.prepareAgain();
      parts.settings.onError(renewedError(before.head, newest));
    }
    await log.findFloor();
  }

  /**
   * Reloads the state and the history after another process has erased values, without resetting streams.
   * The log does not say which values those were. Returns false if the log has changed in other ways, too.
   */
  async #reloadErased(latest: BlockReader): Promise<boolean> {
    const { log, queue, parts } = this.#parts;
    if (log.isOutdated || latest.erasure === log.erasure || !continues(latest.newest!, log.newest!)) return false;
    const same = await readHistory(parts, latest);
    if (same === undefined) return false;
    // Projections lack some rows until the batch of the erasure, so apply it before any reader runs.
    const next: (readonly [Block, readonly LogEntry[]])[] = [];
    for await (const block of latest.readBlocks(log.newest!.index + 1))
      if (next.push([block, await latest.entries(block)]) === BLOCKS_AHEAD) break;
    const recorded = await latest.newestSchema(next.at(-1)?.[0] ?? log.newest);
    if (recorded !== undefined) parts.settings.releases?.learn(schemaInNotes(recorded.notes));
    queue.takeBack(() => new LogMoved(latest.newest!.index));
    replaceHistory(parts, same.state, same.history);
    log.erasure = latest.erasure;
    this.reloads++;
    for (const [block, entries] of next) if (block.index > log.newest!.index) this.#apply(block, entries);
    this.#takeIndexesOf(recorded);
    this.#resume();
    this.notifyProgress();
    return true;
  }

  /** Resolves when a block is applied, or when the log was read again: it may then end before that index. */
  async waitFor(index: number, reloads = this.reloads): Promise<void> {
    const { log, parts } = this.#parts;
    const isBehind = (): boolean => log.isOutdated || log.newest!.index < index || parts.log.head < log.head;
    while (this.reloads === reloads && isBehind()) {
      this.checkReceiving();
      await this.nextProgress();
    }
  }

  async nextProgress(): Promise<void> {
    await new Promise<void>((resolve) => this.#waiting.add(resolve));
  }

  notifyProgress(): void {
    const waiting = this.#waiting;
    this.#waiting = new Set();
    for (const resolve of waiting) resolve();
  }
}
