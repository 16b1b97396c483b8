import { hasOtherCode } from '../../../features/scrub/code-record.js';
import { createBatch, type AnyBatch, type AnyChange, type Meta } from '../../../log/batch.js';
import { validSinceEntry } from '../../../log/system-catalog/projection-dependencies.js';
import { projectionStatus } from '../../../log/system-catalog/projection-versions.js';
import { Cancellation } from '../../../platform/async/abort.js';
import { messageOf } from '../../../platform/error-message.js';
import { staleProjectionOf } from '../../../projections/past/refusals.js';
import type { ProjectionDefinition } from '../../../projections/definition/projection.js';
import { endRebuild, ProjectionRebuilder, type RebuildWriter } from '../../../projections/projection-rebuilder.js';
import type { RebuildStats, RebuildStatus } from '../../../projections/rebuild-status.js';
import type { OpenTransaction } from '../../../txn/transaction.js';
import { changeOf } from '../../../txn/writes/row-change.js';
import type { LogArchive } from '../../archive/log-archive.js';
import type { FullParts } from '../../full-parts.js';
import { RebuildScheduler } from '../../rebuilds/rebuild-scheduler.js';
import type { Proposer, RunExclusive } from './run-exclusive.js';
import { encodeWriteSet, repeatWrites, type WriteSet } from './write-set.js';

/**
 * The projections that `rebuild: 'online'` has left stale. Every node guards them, and the leader builds them. It also
 * rebuilds those that its own scrub finds to differ.
 */
export class ClusterRebuilds {
  readonly #parts: FullParts;
  #scheduler: RebuildScheduler | undefined;
  #runExclusive: RunExclusive | undefined;
  /** Defined between `start` and `stop`, which aborts it. */
  #leading: Cancellation | undefined;

  constructor(parts: FullParts) {
    this.#parts = parts;
    parts.scrub.repairer = (definition) => this.#repair(definition);
    if (parts.settings.rebuild !== 'online') return;
    const defer = (): void => parts.rebuilds.defer(this.#stale);
    parts.projectionGuard.activate();
    parts.feed.add({ reset: defer });
    defer();
  }

  get isPending(): boolean {
    return this.#stale.length > 0;
  }

  /** The stale projections that are built from the log. They are the same on all nodes. */
  get needingHistory(): readonly string[] {
    return this.#stale.filter(({ from }) => from === 'log').map(({ name }) => name);
  }

  /** True if the folder of this node has every batch. Without a folder, each activation discards the history. */
  get hasWholeHistory(): boolean {
    return this.#archive?.floor === 1;
  }

  /** False if this node's scrub has found no rows that a leader would repair, and can find none. */
  get mayNeedRepair(): boolean {
    return this.#repairs && this.#parts.scrub.stats().some(({ state }) => state === 'pending' || state === 'different');
  }

  /** True until the promise of `waitForScrub` resolves. */
  get waitsForScrub(): boolean {
    return this.#parts.scrub.isAwaited;
  }

  /** True while deleting the first batches could prevent a repair, or lose a finding of hidden state. */
  get isScrubPending(): boolean {
    return this.#repairs && this.#parts.retained.retainedFrom === 1 && this.#parts.scrub.needsWholeLog;
  }

  /**
   * Runs the scrub at full speed, as far as an opening would wait for it. Call it after `start`.
   *
   * @param previous of the release whose text counts as the recorded one
   */
  async waitForScrub(previous: ClusterRebuilds | undefined): Promise<void> {
    if (!this.#repairs) return;
    const old = previous === undefined ? [] : previous.#parts.settings.projections;
    // The scrub reports a failed repair, and the cluster goes on with its rows.
    await this.#parts.scrub.waitIfNeeded((one) => hasOtherCode(one, old)).catch(() => undefined);
  }

  get status(): RebuildStatus {
    return this.#parts.rebuilds;
  }

  /** Makes the handler of an entry fail if it reads a stale table. Under rules version 0, it can catch the error. */
  guarded<P extends readonly unknown[], A>(handler: (...args: P) => A): (...args: P) => A {
    const { settings, projectionGuard, rebuilds } = this.#parts;
    if (!rebuilds.hasStale || settings.rules.version < 1) return handler;
    return (...args) => projectionGuard.withoutStaleReads(() => handler(...args));
  }

  /** What the answer to an entry says, if its command has failed on a stale table while `isPending`. */
  reasonToWait(error: unknown) {
    const projection = staleProjectionOf(error) ?? this.#stale[0]!.name;
    return { code: 'ProjectionStale', message: messageOf(error), projection };
  }

  stats(): readonly RebuildStats[] {
    return this.#parts.rebuilds.stats();
  }

  /** Builds the stale projections in the background, and repairs those that differ, until `stop`. */
  start(runExclusive: RunExclusive): void {
    this.#runExclusive = runExclusive;
    this.#leading ??= new Cancellation();
    this.#parts.scrub.retry();
    if (!this.isPending) return;
    const writer = this.#writer((work) => this.#runExclusive!(work));
    this.#scheduler ??= new RebuildScheduler({ parts: this.#parts, writer });
    this.#scheduler.setActive(true);
  }

  stop(): void {
    this.#scheduler?.setActive(false);
    this.#leading?.abort();
    this.#leading = undefined;
  }

  /** Appends the batch with the rebuilt rows, and returns its offset. No folds run: readers are stale, or included. */
  swap(writeSet: WriteSet, id: string, meta: Meta): number {
    const { transactions, projector } = this.#parts;
    const name = writeSet.rebuilds!;
    const write = (tx: OpenTransaction): readonly AnyChange[] => {
      repeatWrites(tx, writeSet);
      projector!.recordVersions(tx, name);
      tx.setSequence(...validSinceEntry(name, tx.offset));
      return tx.engine.changes(changeOf);
    };
    const batch = transactions.append(write, meta, id);
    endRebuild(this.#parts, name, batch);
    return batch.offset;
  }

  /** Holds all commands for the whole rebuild, so that none decides on rows that are known to be wrong. */
  async #repair(definition: ProjectionDefinition): Promise<string | undefined> {
    const leading = this.#leading;
    if (!this.#repairs) return 'the active release is of memoir 0.12. Activate a new one';
    if (leading === undefined) return 'only the leader rebuilds them, for all nodes';
    await this.#runExclusive!((proposer) => {
      const writer = this.#writer((work) => work(proposer));
      return new ProjectionRebuilder(this.#parts, writer).repairDifference(definition, leading);
    });
    return undefined;
  }

  #writer(runExclusive: RunExclusive): RebuildWriter {
    return {
      readOlder: (last) => this.#archive?.readOlder(last),
      replicate: (definition, finish) => runExclusive((proposer) => this.#propose(proposer, definition, finish)),
    };
  }

  async #propose(
    { at, propose }: Proposer,
    { name, version }: ProjectionDefinition,
    finish: () => readonly AnyChange[],
  ): Promise<AnyBatch> {
    const labels = { offset: this.#parts.log.head + 1, at, id: undefined, meta: { projection: name, version } };
    const batch = createBatch({ ...labels, changes: finish(), events: [] });
    await propose(await encodeWriteSet(this.#parts, { batch, rebuilds: name }));
    return batch;
  }

  /** False under rules version 0, whose release may still run on nodes that never repair. */
  get #repairs(): boolean {
    return this.#parts.settings.rules.version >= 1;
  }

  get #stale(): readonly ProjectionDefinition[] {
    const { settings, metadata } = this.#parts;
    return settings.projections.filter(({ name }) => projectionStatus(metadata.sequences, name) === 'missed');
  }

  get #archive(): LogArchive | undefined {
    return this.#parts.retained.archive as LogArchive | undefined;
  }
}
