import type { NoEvents } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import { detached } from '../../platform/async/async-context.js';
import type { Abort } from '../../platform/async/abort.js';
import { checkOptions, MemoirError } from '../../platform/errors.js';
import { createBatch, type AnyBatch, type AnyChange } from '../../log/batch.js';
import { NO_EVENTS } from '../../log/format/batch-coder.js';
import type { Listener } from '../../log/memory/feed.js';
import { compactedError, inFutureError, notKeptError, offsetOf, type Position } from '../../log/position.js';
import { storeFailedError } from '../../log/streams/store-failure.js';
import type { Skipped } from '../../log/skipped.js';
import { hashRows } from '../../features/state-hashes/rows-hash.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import { Engine } from '../../engine/tables/engine.js';
import { checkReplacement } from '../../projections/definition/projection-dependencies.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import { platform } from '../../platform/platform.js';
import { SerialQueue } from '../../platform/async/serial-queue.js';
import { FollowerErasures, type Correction } from '../../features/erasure/refolding/follower-erasure.js';
import type { FullParts } from '../full-parts.js';
import { replaceState } from '../restore.js';
import { refoldedBatches, type OlderBatches } from '../../projections/refolded-batches.js';
import { CHECK_PROJECTIONS, StoreReader } from '../store-reader.js';
import type { ProjectedStore, ProjectOptions } from '../types/readable-store.js';
import { checkProjection, skippedProjection } from '../../projections/check-projection.js';
import {
  discard,
  projectionMetadata,
  type CatchUpWaiter,
  type Hold,
  type ProjectedStart,
  type ProjectionState,
  type StartState,
} from './projection-start.js';
import { Restart } from './restart.js';
import { buildAborted } from '../../projections/build/online-build.js';
import { withParked, type Parked } from '../../projections/build/parked-batches.js';
import { retry, foldError } from '../../projections/build/fold-retry.js';
import { StandaloneProjection } from '../../projections/build/standalone-projection.js';
import { approximateBytes } from '../../features/encoding/stored-batches.js';
import { parkedSequences } from '../../txn/metadata/reserved-sequences.js';
import { withoutRecording } from '../../log/command-record.js';
import { copyRows } from '../../engine/tables/copy-rows.js';

/** Starts a projection of the store with these parts. */
type Follow = (
  source: FullParts,
  older: OlderBatches,
  projection: unknown,
  options: ProjectOptions,
) => Promise<unknown>;

/** A projection that follows a store at its own pace: a read-only store with tables, log and history of its own. */
export class ProjectionFollower<S extends Tables>
  extends StoreReader<S, NoEvents>
  implements ProjectedStore<S>, Listener
{
  readonly #parts: FullParts;
  readonly #start: ProjectedStart;
  #state: StandaloneProjection;
  /** The folds to use from now on, also after a rebuild. */
  #definition: ProjectionDefinition;
  #parked: readonly Parked[];
  #hold: Hold;
  #failure: MemoirError | undefined;
  /** The caller of `project`, while it waits. It gets a failure instead of `onError`. */
  #waiter: CatchUpWaiter | undefined;
  /** True if `replay` has changed the folds, so that earlier batches were folded by others. */
  #hasMixedFolds = false;
  readonly #closing = new AbortController();
  /** True after the source was restored, until the projection has been rebuilt. */
  #isOutdated = false;
  readonly #restart = new Restart();
  /** Ends the wait for new batches. */
  #wake: () => void = () => {};
  readonly #erasures: FollowerErasures;
  /** Folding, replaying and rebuilding: one at a time. */
  readonly #work = new SerialQueue();
  readonly #leave: (() => void)[];

  constructor(start: ProjectedStart, follow: Follow) {
    const { source, parts, start: state } = start;
    const older: OlderBatches = {
      readOlder: (last) => refoldedBatches(source, start.older, this.#definition, last),
    };
    super({
      parts,
      project: (projection, options) => follow(parts, older, projection, options),
      close: () => this.close(),
    });
    this.#start = start;
    this.#parts = parts;
    this.#waiter = start.waiter;
    this.#state = state.state;
    this.#definition = state.state.definition;
    this.#parked = state.parked;
    this.#hold = this.#heldBy(state);
    this.#erasures = new FollowerErasures({ source, older: start.older, parts, definition: () => this.#definition });
    const { name } = this.#definition;
    this.#leave = [source.feed.add(this), source.subscribers.add('project', name, () => this.head)];
    void detached(() => this.#follow());
  }

  get lag(): number {
    const { head } = this.#start.source.log;
    return this.#restart.isPending ? Math.max(1, head) : Math.max(0, head - this.head);
  }

  get parked(): readonly Parked[] {
    return this.#parked.map((one) => ({ ...one }));
  }

  get failure(): MemoirError | undefined {
    return this.#failure;
  }

  override async waitFor(point: number | Position, options: { readonly signal?: Abort } = {}): Promise<void> {
    checkOptions('waitFor', options, ['signal']);
    try {
      if (this.#restart.isPending) await this.#restart.ended(options.signal);
      await super.waitFor(point, options);
    } catch (error) {
      const cause = this.#failure;
      if (cause === undefined || !(error instanceof MemoirError) || error.code !== 'StoreClosed') throw error;
      const fields = {
        reason: 'StoreFailed',
        cause,
        ...(error.offset !== undefined && { offset: error.offset }),
      } as const;
      throw new MemoirError('StoreClosed', `${this.#definition.name} has stopped: ${cause.message}`, fields);
    }
  }

  override [CHECK_PROJECTIONS](): readonly Skipped[] {
    const skipped =
      this.#parked.length > 0 || this.#hasMixedFolds || this.#isOutdated
        ? skippedProjection(this.#definition.name, 'Stale', 'which has parked batches or needs a rebuild')
        : checkProjection(this.#definition, this.#parts, this.#start.source);
    return skipped === undefined ? [] : [skipped];
  }

  deliver(): void {
    const { erasures, retention } = this.#start.source;
    // It cannot fold until the erasure is over, and must not be overtaken meanwhile.
    if (erasures.isRunning) {
      const release = retention.pinBatches(`the projection ${this.#definition.name}`, () => this.head + 1);
      this.#hold.release();
      this.#hold = { head: () => this.head, release };
    }
    this.#wake();
  }

  reset(): void {
    this.#isOutdated = true;
    this.#restart.begin();
    this.#wake();
  }

  end(): void {
    this.#parts.feed.failure ??= this.#start.source.feed.failure;
    this.close();
  }

  override close(): void {
    if (this.#isOver()) return;
    this.#closing.abort();
    this.#waiter?.reject(new MemoirError('StoreClosed', `the store closed before ${this.#definition.name} caught up`));
    this.#restart.close();
    for (const leave of this.#leave) leave();
    this.#erasures.close();
    this.#hold.release();
    this.#wake();
    this.#parts.streams.close();
    this.#parts.log.close();
    this.#state.unsubscribe();
  }

  async replay(offset: number, next?: unknown): Promise<void> {
    this.#parts.streams.checkOpen();
    const definition = next === undefined ? this.#definition : checkReplacement(this.#definition, next);
    try {
      await this.#work.run(() => this.#goBack(offset, definition));
    } finally {
      this.#wake();
    }
  }

  async #follow(): Promise<void> {
    try {
      while (!this.#isOver()) {
        this.#beginTurn();
        if (this.#isOutdated) await this.#work.run(() => this.#rebuild());
        else if (this.lag > 0) await this.#work.run(() => this.#foldSome());
        else await this.#nextBatch();
        await platform.pause();
      }
    } catch (error) {
      if (this.#isOver()) return;
      this.#failure = error as MemoirError;
      this.#parts.feed.failure = storeFailedError(error);
      if (this.#waiter === undefined) this.#parts.settings.onError(error);
      else this.#waiter.reject(error);
      this.close();
    }
  }

  /** Keeps a pipeline subscribed, and resolves `project` once the projection has caught up. */
  #beginTurn(): void {
    if (!this.#isOutdated) this.#withoutWrites(() => this.#state.subscribe(this.head, () => this.#wake()));
    if (this.#waiter === undefined) return;
    if (this.#isOutdated) throw buildAborted(this.#definition.name);
    if (this.head < this.#waiter.head) return;
    this.#waiter.resolve();
    this.#waiter = undefined;
  }

  /** Folds must write neither to this store nor to the source. */
  #withoutWrites(work: () => void): void {
    this.#start.source.transactions.forbidDuring(() => this.#parts.transactions.forbidDuring(work));
  }

  /** Waits for a batch. Having folded everything, the projection stops holding batches, unless `hold` is set. */
  async #nextBatch(): Promise<void> {
    if (!this.#start.plan.hold) this.#hold.release();
    await new Promise<void>((resolve) => (this.#wake = resolve));
  }

  /** A method, so that the compiler does not assume that it is unchanged after an await. */
  #isOver(): boolean {
    return this.#closing.signal.aborted;
  }

  async #foldSome(): Promise<void> {
    const { retained: log } = this.#start.source;
    for (let left = this.#start.plan.batches; left > 0 && this.lag > 0 && !this.#isOutdated; left--) {
      if (this.head + 1 < log.floor) return this.#overtaken();
      await (this.#erasures.isPending ? this.#foldErased() : this.#foldNext(log.at(this.head + 1)));
      if (this.#isOver()) return;
    }
  }

  async #foldErased(): Promise<void> {
    const skipped = this.#parked.flatMap(({ offset, change }) => (change === undefined ? [offset] : []));
    await this.#erasures.foldNext(skipped, async (correction) => {
      const batch = this.#start.source.retained.find(this.head + 1);
      if (batch !== undefined && !this.#isOver() && !this.#isOutdated) await this.#foldNext(batch, correction);
    });
  }

  /** Folds a batch, retries as the plan says, and skips it if that fails. A pipeline has only one attempt. */
  async #foldNext(batch: AnyBatch, correction?: Correction): Promise<void> {
    const fold = (): void =>
      this.#apply(batch, (take) => this.#state.fold(batch, take, correction), correction?.sequences);
    if (this.#state.definition.pipeline !== undefined) return fold();
    const first = foldError(fold);
    if (first === undefined) return;
    const tries = retry(this.#start.plan, first, fold);
    let next = tries.next();
    for (; next.done !== true; next = tries.next()) {
      await platform.wait(next.value, this.#closing.signal);
      if (this.#isOver() || this.#isOutdated) return;
    }
    if (next.value !== undefined) this.#park(batch, next.value, correction);
  }

  /** Skips a batch and reports it. */
  #park(batch: AnyBatch, error: MemoirError, correction: Correction | undefined): void {
    const { offset } = batch;
    const { plan } = this.#start;
    this.#parked = withParked(this.#parked, { offset, error }, plan);
    const sequences: Sequences = () => ({ ...correction?.sequences?.(), ...parkedSequences([offset]) });
    this.#apply(batch, (take) => this.#state.skip(batch, take, correction), sequences);
    plan.onError(error);
  }

  #apply({ offset, at, id, hasGeneratedId, meta }: AnyBatch, work: Work, sequencesOf: Sequences | undefined): void {
    const { engine, metadata } = this.#parts;
    const { committer } = this.#start;
    let made: AnyBatch | undefined;
    const folding = (): void =>
      work((changes) => {
        const sequences = sequencesOf?.();
        made = createBatch({
          offset,
          at,
          id,
          hasGeneratedId,
          meta: withoutRecording(meta),
          changes,
          events: NO_EVENTS,
          sequences,
        });
        committer.prepare(made);
      });
    this.#withoutWrites(folding);
    metadata.apply(made!);
    committer.commit(made!, engine.version, approximateBytes(made!));
  }

  /** Called when the source has dropped batches that were yet to be folded. */
  async #overtaken(): Promise<void> {
    const { retained: log } = this.#start.source;
    if (this.#definition.from === 'log' && log.retainedFrom > 1) throw compactedError(log, this.head + 1);
    await this.#rebuild();
  }

  /** Builds a new state. If the source is restored in the meantime, the next turn builds it again. */
  async #rebuild(definition = this.#definition): Promise<void> {
    const before = { isOutdated: this.#isOutdated, definition: this.#definition };
    this.#isOutdated = false;
    this.#definition = definition;
    let built: StartState;
    try {
      built = await this.#start.build(definition, this.#closing.signal);
    } catch (error) {
      if (this.#isRestored()) return;
      this.#parts.streams.checkOpen();
      // The caller gets the error; the projection is as it was before.
      this.#isOutdated = before.isOutdated;
      if (!before.isOutdated) this.#definition = before.definition;
      throw error;
    }
    if (this.#isOver() || this.#isRestored()) return discard(built);
    // Before the new state is adopted, since a listener that hears of the reset may close the projection.
    this.#hold.release();
    this.#hold = this.#heldBy(built);
    this.#hasMixedFolds = false;
    this.#erasures.forget();
    this.#take(built);
  }

  /** A method for the same reason as `#isOver`. */
  #isRestored(): boolean {
    return this.#isOutdated;
  }

  #heldBy({ hold }: StartState): Hold {
    hold.head = () => this.head;
    return hold;
  }

  /** Returns to the state before a batch, from which it is folded again. */
  async #goBack(point: number, definition: ProjectionDefinition): Promise<void> {
    const { log: own, engine, reconstruction, retention, settings, streams } = this.#parts;
    const { retained: log } = this.#start.source;
    streams.checkOpen();
    if (this.#isOutdated) return this.#rebuild(definition);
    const offset = offsetOf(log, point);
    if (offset > log.head) throw inFutureError(log, offset);
    const isGone = offset < Math.max(log.floor, own.floor);
    if (isGone && this.#parked.some((one) => one.offset === offset)) return this.#rebuild(definition);
    if (offset < log.floor) throw compactedError(log, offset);
    if (offset < own.floor) throw notKeptError(own, 'the state of the projection', offset - 1, own.floor);
    const before = Math.min(offset - 1, this.head);
    if (this.#parts.incomplete.has(definition.name, before)) return this.#rebuild(definition);
    const { tables } = engine;
    const lease =
      before >= retention.oldestInMemory
        ? { tables, version: retention.versions.at(before) }
        : reconstruction.stateAt(before);
    const made = new Engine(definitionsOf(engine), settings.filterRows, engine.version);
    copyRows(lease.tables, lease.version, made);
    const at = own.timeOf(before);
    const rows = await hashRows(made, settings.stateHash, platform);
    // If the source was restored in the meantime, the next turn rebuilds the projection with these folds.
    this.#hasMixedFolds ||= definition !== this.#definition && before > 0;
    this.#definition = definition;
    streams.checkOpen();
    if (this.#isRestored()) return;
    const parked = this.#parked.filter((one) => one.offset <= before);
    const state = new StandaloneProjection({ engine: made, definition, settings });
    this.#take({ state, rows, head: before, at, parked });
  }

  #take(reached: ProjectionState): void {
    const { engine } = reached.state;
    this.#state.unsubscribe();
    this.#state = reached.state;
    // `adopt` moves the tables into the store's own engine.
    this.#state.engine = this.#parts.engine;
    this.#parked = reached.parked;
    this.#restart.end();
    const { head, at } = reached;
    const { settings, log } = this.#start.source;
    replaceState(this.#parts, { engine, head, at, ...projectionMetadata(reached, settings) }, log.lineage);
  }
}

/** Returns the sequences of a batch that has been folded. */
type Sequences = () => AnyBatch['sequences'];

/** Folds a batch and passes its changes on, while they can still be undone. */
type Work = (take: (changes: readonly AnyChange[]) => void) => void;
