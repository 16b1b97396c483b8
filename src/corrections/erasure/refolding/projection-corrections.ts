import { applyChange } from '../../../engine/tables/apply-batch.js';
import type { AnyBatch } from '../../../log/batch.js';
import { lossSequences } from '../../../log/system-catalog/incomplete-ranges.js';
import { backfillEntry, clearKeptRows, lacksBackfill } from '../../../log/system-catalog/projection-dependencies.js';
import { MemoirError } from '../../../platform/errors.js';
import { refuseNewerEvents } from '../../../projections/building/newer-events.js';
import { obstaclesOf } from '../../../projections/building/obstacles.js';
import { rebuiltBy, upstreamOf, withReaders } from '../../../projections/building/projection-versions.js';
import { batchOfChanges } from '../../../projections/building/standalone-projection.js';
import {
  awaitsRebuild,
  isReplaced,
  splitAdjustment,
  Upstream,
  withUpstream,
  type Adjustment,
} from '../../../projections/chains/upstream.js';
import type { ProjectionDefinition } from '../../../projections/definition/projection.js';
import type { OpenTransaction } from '../../../txn/transaction.js';
import { changeOf } from '../../../txn/writes/row-change.js';
import type { ErasureParts } from '../erasure-parts.js';
import type { ErasureReceipt } from '../erasure-types.js';
import { eraseCopies } from '../redacting/erase-copies.js';
import type { Redactor } from '../redacting/redactor.js';
import type { History } from '../storage/history.js';
import { Refold } from './refold.js';
import { searchedLoss } from './searched-loss.js';

type Definitions = readonly ProjectionDefinition[];

/**
 * Corrects a store's projections for an erasure. A projection whose input changes is refolded. If that is impossible,
 * it folds the erasure as a normal change, and the caller must name it in `eraseIn` or `keep`.
 */
export class ProjectionCorrections {
  readonly searched: Definitions;
  readonly #parts: ErasureParts;
  readonly #all: Definitions;
  readonly #hasWholeLog: boolean;
  #refolded: Definitions = [];
  #refold: Refold | undefined;
  /** The projections that the refolded ones read, if a refold computes their rows from the log. */
  #upstream: readonly string[] = [];
  /** The newest batch of the history. */
  readonly #head: number;
  /** The newest batch that was folded again. */
  #last: Pick<AnyBatch, 'offset' | 'id'>;

  /** @param failed the projections that an earlier attempt could not fold again */
  constructor(parts: ErasureParts, history: History, failed: ReadonlySet<string>) {
    this.#parts = parts;
    this.#all = parts.projector?.definitions ?? [];
    this.#hasWholeLog = history.floor === 1;
    this.searched = withReaders(this.#all, (one) => failed.has(one.name) || !this.#mayRefold(one));
    this.#head = history.head;
    this.#last = { offset: history.head, id: parts.committer.find(history.head)?.id };
  }

  get refolded(): Definitions {
    return this.#refolded;
  }

  get lostHistory(): ErasureReceipt['lostHistory'] {
    return this.#refold?.lostHistory ?? [];
  }

  /**
   * Refolds the history, which the redactor must already have scanned.
   *
   * @throws `ProjectionFailed`, `ImpureFold`, or `ProjectionStale` at an event that only a newer release folds
   */
  async refold(history: History, redactor: Redactor): Promise<void> {
    const definitions = this.#affected(redactor);
    this.#refolded = definitions;
    if (definitions.length === 0) return;
    const refold = new Refold({ parts: this.#parts, definitions, redactor, redactRow: redactor.row.bind(redactor) });
    this.#refold = refold;
    if (definitions.some(({ from }) => from === 'log'))
      this.#upstream = upstreamOf(this.#all, definitions).map(({ name }) => name);
    await refold.load(history);
    const { upstream, adjustment } = await this.#verifiedUpstream(history, redactor);
    await history.forEachBatch((batch) => {
      refuseNewerEvents(definitions, batch, this.#parts.settings);
      refold.fold(this.#input(batch, redactor, upstream), batch.changes);
      return batch.sequences && refold.compareConverted(batch, history);
    });
    if (adjustment !== undefined) {
      const { folded, copied } = splitAdjustment(adjustment, definitions);
      const last = { offset: history.head, at: this.#parts.log.timeOf(history.head) };
      refold.skip(batchOfChanges(copied, last));
      refold.fold(batchOfChanges(folded, last), []);
    }
    // Old snapshots and replicas can have states before the oldest batch.
    if (history.floor > 1) for (const table of tablesOf(definitions)) redactor.searched.set(table, history.floor - 1);
  }

  /** A refold cannot start over, so a first pass finds the upstream projections that can be folded again. */
  async #verifiedUpstream(
    history: History,
    redactor: Redactor,
  ): Promise<{ upstream?: Upstream; adjustment?: Adjustment }> {
    if (this.#upstream.length === 0) return {};
    return withUpstream(this.#parts, this.#refolded, async (upstream) => {
      if (upstream === undefined) return {};
      await history.forEachBatch((batch) => void this.#input(batch, redactor, upstream));
      const adjustment = await upstream.compare(history.state);
      return { upstream: new Upstream(this.#parts, upstream.definitions), adjustment };
    });
  }

  #input(batch: AnyBatch, redactor: Redactor, upstream: Upstream | undefined): AnyBatch {
    const redacted = redactor.batch(batch);
    return upstream === undefined ? redacted : this.#parts.transactions.forbidDuring(() => upstream.convert(redacted));
  }

  /**
   * Folds the batches up to an offset that were appended since. Yields after each.
   *
   * @param onRevision gets the offset of each batch from which on the redactor treats a row differently
   */
  *catchUp(redactor: Redactor, to: number, onRevision: (offset: number) => void): Generator<undefined> {
    const { committer } = this.#parts;
    while (this.#last.offset < Math.min(to, committer.head, redactor.last - 1) && !this.#isReverted) {
      const batch = committer.find(this.#last.offset + 1)!;
      if (this.#rebuildsUpstream(batch)) return;
      refuseNewerEvents(this.#refolded, batch, this.#parts.settings);
      const redacted = redactor.batch(batch);
      const revisions = this.#refold?.revisions;
      this.#refold?.fold(redacted, batch.changes);
      if (this.#refold?.revisions !== revisions) onRevision(batch.offset);
      this.#last = batch;
      yield undefined;
    }
  }

  /**
   * True if a rebuild has replaced a projection since the history was read, or the rows of an upstream projection. The
   * refold has computed those rows itself, so it would count the changes of that rebuild twice.
   */
  get wasRebuilt(): boolean {
    const { committer } = this.#parts;
    for (let offset = this.#head + 1; offset <= committer.head; offset++)
      if (this.#rebuildsUpstream(committer.find(offset))) return true;
    return isReplaced(this.#parts, this.#all);
  }

  #rebuildsUpstream(batch: AnyBatch | undefined): boolean {
    const name = batch && rebuiltBy(batch);
    return name !== undefined && this.#upstream.includes(name);
  }

  /** True if a projection was rebuilt meanwhile, or new batches affect another one. */
  isOutdated(redactor: Redactor): boolean {
    return this.wasRebuilt || this.#isReverted || this.#affected(redactor).length > this.#refolded.length;
  }

  /** Corrects the projections in the erasure's transaction. @param own that transaction's batch, redacted */
  write(tx: OpenTransaction, own: AnyBatch, redactor: Redactor): void {
    const { engine } = tx;
    const { projector } = this.#parts;
    this.#refold?.replaceTables(tx);
    for (const change of this.#refold?.preview(own) ?? []) applyChange(engine, tx.offset, change);
    for (const { name, tables } of this.searched) {
      projector!.foldInto(name, tx, engine.changes(changeOf));
      for (const table of tables.keys()) eraseCopies(tx, table, redactor);
      // Mark the projection, so that later builds cannot reintroduce the texts. Such builds need the whole log.
      if (this.#hasWholeLog && !lacksBackfill(tx.storedSequences, name))
        tx.setSequence(...backfillEntry(name, 'searched'));
    }
    for (const { name } of this.#refolded) clearKeptRows(tx, name);
    const incomplete = this.searched.flatMap((one) => searchedLoss(one, redactor, tx.offset, this.#hasWholeLog));
    const ofSearch = lossSequences({ incomplete, removals: [] }, tx.storedSequences, tx.offset);
    for (const entry of Object.entries({ ...this.#refold?.sequences(tx.offset), ...ofSearch }))
      tx.recordSequence(...entry);
  }

  /** The names of the projections that `error` prevents from being refolded. */
  failedBy(error: unknown): readonly string[] {
    if (!(error instanceof MemoirError)) return [];
    // A projection that awaits its rebuild gets all its new rows in the erasure's batch. Leave it out before others.
    const stale = withReaders(this.#all, (one) => awaitsRebuild(this.#parts, one));
    const unbuilt = this.#refolded.filter((one) => stale.includes(one));
    if (error.code === 'BatchTooLarge' && unbuilt.length > 0) return unbuilt.map(({ name }) => name);
    const isCause = ({ name, from }: ProjectionDefinition): boolean =>
      error.code === 'BatchTooLarge' ? from === 'log' : error.projection === name;
    return this.#refolded.filter(isCause).map(({ name }) => name);
  }

  /** True if a pending batch was folded, and another process has written to the log first. */
  get #isReverted(): boolean {
    const { offset, id } = this.#last;
    return this.#refold !== undefined && (this.#parts.committer.find(offset)?.id ?? id) !== id;
  }

  /** With `skipBackfill` or `keepRows`, a refold would also change unrelated rows. */
  #mayRefold(projection: ProjectionDefinition): boolean {
    const obstacles = obstaclesOf(projection, this.#parts.metadata.sequences, {
      hasWholeLog: this.#hasWholeLog,
      tolerated: projection.from === 'rows' ? ['searched', 'noBackfill'] : ['searched'],
    });
    return obstacles.length === 0;
  }

  #affected(redactor: Redactor): Definitions {
    return withReaders(this.#all, (one) => redactor.affects(one)).filter((one) => !this.searched.includes(one));
  }
}

export function tablesOf(definitions: Definitions): readonly string[] {
  return definitions.flatMap(({ tables }) => [...tables.keys()]);
}
