import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { Engine } from '../../../engine/tables/engine.js';
import { kindOf, type AnyBatch, type AnyChange } from '../../../log/batch.js';
import type { ErasuresSince } from '../../../log/erasure/erasures.js';
import { correctionSequences } from '../../../log/system-catalog/erasures.js';
import { lossSequences } from '../../../log/system-catalog/incomplete-ranges.js';
import { MemoirError } from '../../../platform/errors.js';
import { platform } from '../../../platform/platform.js';
import type { Revision } from '../../../projections/building/standalone-projection.js';
import { sourceBatches, upstreamIn } from '../../../projections/chains/source-batches.js';
import type { ProjectionDefinition } from '../../../projections/definition/projection.js';
import { canBuild } from '../../../projections/new-build.js';
import type { OpenTransaction } from '../../../txn/transaction.js';
import { changeOf } from '../../../txn/writes/row-change.js';
import type { ErasureParts } from '../erasure-parts.js';
import { eraseCopies } from '../redacting/erase-copies.js';
import { Redactor } from '../redacting/redactor.js';
import { eraseFromMemory, erasureOf } from '../storage/erase-from-memory.js';
import { batchesInMemory, forEachInSlices, History } from '../storage/history.js';
import { rowId, type CommittedPlan, type RowPatch, type StoreErasure } from '../targets/erasure-plan.js';
import { correctingChanges } from '../targets/row-patches.js';
import { addFollower, followersOf, stampWithSources, whenNotErasing, type FollowerParts } from './followers.js';
import { Refold } from './refold.js';
import { searchedLoss } from './searched-loss.js';

/** Extra work that a projection does with its next batch, to apply an erasure. */
export interface Correction extends Revision {
  /** The sequences of that batch. Known once `after` was called. */
  readonly sequences?: () => AnyBatch['sequences'];
}

/**
 * Propagates a store's erasures to a background projection. The rows folded so far may contain erased values, while the
 * remaining batches do not. So the projection is corrected with its next batch, however far behind it is.
 *
 * `erase` does not wait for a background projection, because the projection's retries can take minutes. Rows that
 * cannot be corrected are discarded, because a search for texts would leave derived values in them.
 */
export class FollowerErasures {
  readonly #follower: FollowerParts;
  readonly #remove: () => void;
  #since: ErasuresSince<StoreErasure>;
  /** Replacements for the batches up to an erasure, by offset. They have refolded upstream rows that the log lacks. */
  #refoldedInput: Map<number, AnyBatch> | undefined;

  constructor(follower: FollowerParts) {
    const { source } = follower;
    this.#follower = follower;
    this.#since = source.erasures.fromNow();
    this.#remove = addFollower(follower);
  }

  /** True if the next batch must be folded by `foldNext`. */
  get isPending(): boolean {
    return this.#since().length > 0;
  }

  /** True if the projection's copies of upstream tables come from a refold, and not only from logged changes. */
  get hasRefoldedSources(): boolean {
    return this.#refoldedInput !== undefined;
  }

  /** The batch that the projection must fold in place of a logged one. */
  inputFor(logged: AnyBatch): AnyBatch {
    if (this.#refoldedInput === undefined) return logged;
    this.#refoldedInput.delete(logged.offset - 1);
    return rebased(this.#refoldedInput.get(logged.offset) ?? logged, this.#follower.parts.engine);
  }

  /** Call when the projection has been built again. */
  forget(): void {
    this.#refoldedInput = undefined;
    this.#since = this.#follower.source.erasures.fromNow();
  }

  /** For a projection that cannot be corrected: if it may have erased values, clears it and those that follow it. */
  clearIfPending(): void {
    if (!this.isPending) return;
    this.forget();
    for (const { clear } of [this.#follower, ...followersOf(this.#follower.parts)]) clear();
  }

  close(): void {
    this.#remove();
    this.forget();
  }

  /**
   * Corrects the projection and its history. Does nothing if the source is erased or restored meanwhile.
   *
   * @param skipped the batches that the projection has parked
   * @param fold folds the next batch, unless the projection has ended or must be built again
   * @returns an error if the erased history cannot be folded; nothing has changed then
   */
  async foldNext(
    skipped: readonly number[],
    fold: (batch: AnyBatch, correction: Correction | undefined) => Promise<void>,
  ): Promise<MemoirError | undefined> {
    const { source, parts } = this.#follower;
    await whenNotErasing(source);
    const stamp = stampWithSources(source);
    const plans = this.#since().flatMap((erasure) => erasure.plans());
    if (plans.length === 0) return undefined;
    const prepared = await this.#prepare(plans, skipped);
    if (!stamp.isValid) return undefined;
    if (prepared instanceof MemoirError) return prepared;
    const { redactors, correction } = prepared;
    const offset = parts.log.head + 1;
    const later = source.erasures.fromNow();
    const end = parts.erasures.begin(erasureOf(redactors));
    try {
      const sequences = () => ({ ...correction!.sequences?.(), ...correctionSequences(offset) });
      const batch = this.#refoldedInput?.get(offset) ?? source.retained.find(offset);
      if (batch !== undefined) await fold(batch, correction && { ...correction, sequences });
      if (parts.log.head < offset) return undefined;
      this.#since = later;
      // Yield first, so that waiting followers get the batch before it is redacted in memory.
      await platform.pause();
      for (const redactor of redactors) await forEachInSlices(eraseFromMemory(parts, redactor, offset));
      return undefined;
    } finally {
      end(parts.log.head >= offset);
    }
  }

  async #prepare(plans: readonly CommittedPlan[], skipped: readonly number[]) {
    const { source, older, parts } = this.#follower;
    const definition = this.#follower.definition();
    const redactors = plans.map((plan) => redactorFor(plan, parts, definition));
    if (canBuild(source, older, definition)) {
      if (definition.from === 'log') for (const one of redactors) touchUpstream(one, upstreamIn(source, definition));
      if (!redactors.some((redactor) => redactor.affects(definition))) return { redactors, correction: undefined };
      const refold = await this.#refold(definition, redactors, skipped);
      return refold instanceof MemoirError ? refold : { redactors, correction: replacement(refold, redactors, parts) };
    }
    for (const { searched } of redactors) for (const table of definition.tables.keys()) searched.set(table, Infinity);
    // Finds the rows that only earlier states have.
    const erasure = erasureOf(redactors);
    const history = new History(parts, batchesInMemory(parts));
    await history.forEachBatch((batch) => void erasure.batch(batch)).finally(() => history.close());
    return { redactors, correction: search(redactors, definition, parts) };
  }

  /** Folds again what the projection has folded. Returns an error if that is impossible. */
  async #refold(definition: ProjectionDefinition, redactors: readonly Redactor[], skipped: readonly number[]) {
    const { source, parts } = this.#follower;
    const redactor = redactors.at(-1)!;
    const history = new History(parts, batchesInMemory(parts));
    const redactRow = rowRedactor(redactors);
    const refold = new Refold({ parts, definitions: [definition], redactor, redactRow, correctedAt: history.head + 1 });
    const isSkipped = new Set(skipped);
    const fold = (batch: AnyBatch): void => {
      if (isSkipped.has(batch.offset)) refold.skip(batch);
      else refold.fold(batch, parts.log.find(batch.offset)?.changes);
    };
    try {
      const erasure = erasureOf(redactors);
      // The source must keep its first batches until they are read.
      const release = source.retention.pinBatches(`the projection ${definition.name}`, () => 1);
      // The projection's history may be longer than that of the source.
      await history.forEachBatch((batch) => void erasure.batch(batch)).finally(release);
      for (const { findings } of redactors) for (const touched of findings.touched) redactor.findings.touch(...touched);
      if (definition.from === 'log') await this.#refoldSource(refold, history, fold);
      else {
        await refold.load(history);
        await history.forEachBatch((batch) => fold(erasure.batch(batch)));
      }
      return refold;
    } catch (error) {
      if (error instanceof MemoirError && error.code !== 'StoreClosed') return refoldError(definition, error);
      throw error;
    } finally {
      history.close();
      refold.unsubscribe();
    }
  }

  /** Refolds from the source's log: the projection's own batches have no events, and begin only where it was built. */
  async #refoldSource(refold: Refold, history: History, fold: (batch: AnyBatch) => void): Promise<void> {
    const { source, older, parts } = this.#follower;
    const { floor, head } = history;
    const definition = this.#follower.definition();
    const later = upstreamIn(source, definition).length === 0 ? undefined : new Map<number, AnyBatch>();
    const last = later === undefined ? head : source.log.head;
    refold.startComparing(history);
    if (last === 0) return;
    await forEachInSlices(sourceBatches(source, older, definition, last), (batch) => {
      parts.streams.checkOpen();
      if (batch.offset > head) later!.set(batch.offset, batch);
      else fold(batch);
      return batch.offset + 1 === floor ? refold.compareOldest(history) : undefined;
    });
    this.#refoldedInput = later;
  }
}

/** Marks upstream tables as affected. A build folds upstream rows that were never logged, which `erase` can miss. */
function touchUpstream({ findings }: Redactor, upstream: readonly ProjectionDefinition[]): void {
  for (const one of upstream)
    for (const table of one.tables.keys()) findings.touchTable(table, findings.firstTouched(one));
}

function refoldError({ name: projection }: ProjectionDefinition, cause: MemoirError): MemoirError {
  const message =
    `the projection ${projection} could not be recomputed after an erasure, so it discards its rows and starts over. ` +
    `It must accept erased values and missing rows. ${cause.message}`;
  return new MemoirError('ProjectionFailed', message, { reason: 'HistoryErased', projection, cause });
}

/** Creates a projection's redactor. Ignores patches for source tables that have the name of a projection table. */
function redactorFor({ plan, offset }: CommittedPlan, parts: ErasureParts, definition: ProjectionDefinition): Redactor {
  const { tables, sources } = definition;
  const [target, ...others] = plan.patches;
  // The next batch corrects the copies of the sources. It may have refolded rows that the source's log lacks until the
  // erasure's own batch, and must keep them.
  const untilCorrected = (patch: RowPatch): RowPatch =>
    sources.has(patch.table) ? { ...patch, to: Math.min(patch.to ?? Infinity, parts.log.head + 1) } : patch;
  const patches: [RowPatch, ...RowPatch[]] = [
    tables.has(target.table) ? { ...target, table: '' } : target,
    ...others.filter(({ table }) => !tables.has(table)).map(untilCorrected),
  ];
  const searched = plan.searched.filter(([table]) => !tables.has(table));
  const redactor = Redactor.of({ plan: { ...plan, patches, searched }, offset }, parts);
  for (const table of tables.keys()) redactor.owners.set(table, definition.name);
  return redactor;
}

function rowRedactor(redactors: readonly Redactor[]) {
  return (table: string, key: unknown, row: Row, offset: number): Row | undefined =>
    redactors.reduce<Row | undefined>((left, redactor) => left && redactor.row(table, key, left, offset), row);
}

/** Replaces all tables by those that were folded again, before the batch is folded. */
function replacement(refold: Refold, redactors: readonly Redactor[], { log }: ErasureParts): Correction {
  return {
    before(tx, batch) {
      refold.replaceTables(tx, refold.tables);
      return rebased(batch, tx.engine);
    },
    after: (tx) => changesOf(tx, redactors),
    sequences: () => refold.sequences(log.head + 1),
  };
}

/** Folds the erasure as a change of the sources, together with the batch, and then applies `eraseIn` to the tables. */
function search(redactors: readonly Redactor[], definition: ProjectionDefinition, parts: ErasureParts): Correction {
  const { sources, tables } = definition;
  const redactRow = rowRedactor(redactors);
  return {
    before({ engine, offset }, batch) {
      const inBatch = new Set(batch.changes.map(({ table, key }) => rowId(table, key)));
      const erased: AnyChange[] = [];
      for (const name of sources.keys()) {
        const table = engine.tables.get(name)!;
        for (const [, row] of table.rows.entries()) {
          const key = row && table.keyOf(row);
          const redacted = row && redactRow(name, key, row, offset - 1);
          if (redacted !== row && !inBatch.has(rowId(name, key))) erased.push(changeOf(table, row, redacted));
        }
      }
      return rebased({ ...batch, changes: [...erased, ...batch.changes] }, engine);
    },
    after(tx) {
      for (const redactor of redactors) for (const table of tables.keys()) eraseCopies(tx, table, redactor);
      return changesOf(tx, redactors);
    },
    sequences() {
      const offset = parts.log.head + 1;
      const incomplete = redactors.flatMap((one) => searchedLoss(definition, one, offset, false));
      return lossSequences({ incomplete, removals: [] }, parts.metadata.sequences, offset);
    },
  };
}

function changesOf(tx: OpenTransaction, redactors: readonly Redactor[]): readonly AnyChange[] {
  return correctingChanges(
    tx,
    redactors.flatMap(({ patches }) => patches.all),
  );
}

/** Rewrites a batch's changes so that each `before` is the projection's current row. */
function rebased(batch: AnyBatch, { tables }: Engine): AnyBatch {
  const changes = batch.changes.flatMap(({ table: name, key, after }) => {
    const table = tables.get(name);
    const before = table?.rowByKey(table.toPrimaryKey(key));
    return (before ?? after) === undefined ? [] : [{ table: name, key, kind: kindOf(before, after), before, after }];
  });
  return { ...batch, changes };
}
