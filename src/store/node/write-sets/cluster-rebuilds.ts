import { createBatch, type AnyBatch, type AnyChange, type Meta } from '../../../log/batch.js';
import { validSinceEntry } from '../../../log/system-catalog/projection-dependencies.js';
import { projectionStatus } from '../../../log/system-catalog/projection-versions.js';
import type { ProjectionDefinition } from '../../../projections/definition/projection.js';
import { endRebuild, type RebuildWriter } from '../../../projections/projection-rebuilder.js';
import type { RebuildStats } from '../../../projections/rebuild-status.js';
import type { OpenTransaction } from '../../../txn/transaction.js';
import { changeOf } from '../../../txn/writes/row-change.js';
import type { LogArchive } from '../../archive/log-archive.js';
import type { FullParts } from '../../full-parts.js';
import { RebuildScheduler } from '../../rebuilds/rebuild-scheduler.js';
import type { RunExclusive } from './run-exclusive.js';
import { encodeWriteSet, repeatWrites, type WriteSet } from './write-set.js';

/** The projections that `rebuild: 'online'` has left stale. Every node guards them, and the leader builds them. */
export class ClusterRebuilds {
  readonly #parts: FullParts;
  #scheduler: RebuildScheduler | undefined;
  #runExclusive: RunExclusive | undefined;

  constructor(parts: FullParts) {
    this.#parts = parts;
    if (parts.settings.rebuild !== 'online') return;
    const defer = (): void => parts.rebuilds.defer(this.#stale);
    parts.projectionGuard.activate();
    parts.feed.add({ deliver() {}, reset: defer, end() {} });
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

  stats(): readonly RebuildStats[] {
    return this.#parts.rebuilds.stats();
  }

  /** Builds the stale projections in the background, until `stop`. */
  start(runExclusive: RunExclusive): void {
    if (!this.isPending) return;
    const writer: RebuildWriter = {
      readOlder: (last) => this.#archive?.readOlder(last),
      replicate: (definition, finish) => this.#propose(definition, finish),
    };
    this.#runExclusive = runExclusive;
    this.#scheduler ??= new RebuildScheduler({ parts: this.#parts, writer });
    this.#scheduler.setActive(true);
  }

  stop(): void {
    this.#scheduler?.setActive(false);
  }

  /** Appends the batch with the rebuilt rows, and returns its offset. No folds run: dependent projections are stale. */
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

  #propose({ name, version }: ProjectionDefinition, finish: () => readonly AnyChange[]): Promise<AnyBatch> {
    return this.#runExclusive!(async ({ at, propose }) => {
      const labels = { offset: this.#parts.log.head + 1, at, id: undefined, meta: { projection: name, version } };
      const batch = createBatch({ ...labels, changes: finish(), events: [] });
      await propose(await encodeWriteSet(this.#parts, { batch, rebuilds: name }));
      return batch;
    });
  }

  get #stale(): readonly ProjectionDefinition[] {
    const { settings, metadata } = this.#parts;
    return settings.projections.filter(({ name }) => projectionStatus(metadata.sequences, name) === 'missed');
  }

  get #archive(): LogArchive | undefined {
    return this.#parts.retained.archive as LogArchive | undefined;
  }
}
