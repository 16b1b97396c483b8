// Compares a projection if a fold of the whole log cannot decide. It takes the recorded rows of an earlier state, and
// folds the later batches into them. See docs/design/projections.md#without-the-first-batches.

import type { Engine } from '../../engine/tables/engine.js';
import type { AnyBatch, AnyChange } from '../../log/batch.js';
import { erasesOf } from '../../log/erasure/erasure-batch.js';
import { isCompacted } from '../../log/position.js';
import {
  acceptsRows,
  backfillsIn,
  validSince,
  wereRowsKept,
} from '../../log/system-catalog/projection-dependencies.js';
import type { Steps } from '../../platform/async/steps.js';
import { MemoirError } from '../../platform/errors.js';
import { isFoldError } from '../building/fold-retry.js';
import { selectionOf } from '../building/fold-selection.js';
import { newerEventIn } from '../building/newer-events.js';
import { rebuiltBy, startOfBuild, upstreamOf } from '../building/projection-versions.js';
import {
  applyLogged,
  applyToCopy,
  isUnreadableHistory,
  loadSnapshot,
  snapshotsUpTo,
  SnapshotUnusable,
} from '../building/recorded-start.js';
import { inputsIn, type ProjectionDefinition } from '../definition/projection.js';
import { isClose, type Difference } from '../row-differences.js';
import type { Check } from './check-input.js';
import { differencesFrom } from './compare-projection.js';
import { emptyEngineFor, foldAll, withCopiesIfNeeded, type Refolded } from './refold.js';

export interface RetainedComparison {
  readonly differences: readonly Difference[];
  /** The first error for which the comparison has begun later than it would have. */
  readonly failure: MemoirError | undefined;
  /** False if the folds have got no input, so that the comparison says nothing about them. */
  readonly hadInput: boolean;
  /** True if the comparison has begun after a repair. */
  readonly followsRepair: boolean;
}

interface Inputs {
  count: number;
  /** The first batch with an event that only a newer release folds. */
  firstNewer?: number;
}

/** @throws `HiddenState` if a pipeline has state outside its tables */
export function compareRetained(check: Check): Steps<RetainedComparison> {
  return new RetainedFold(check).compare();
}

class RetainedFold {
  readonly #check: Check;
  /** The snapshots that have not failed, oldest first. */
  #snapshots: readonly number[] = [];
  /** The snapshot of the present attempt, or the newest batch that the attempt has read. */
  #reached = 0;
  /** The batches up to this offset are not folded, because a fold has failed. */
  #skippedTo = 0;
  #foldFailures = 0;
  #failure: MemoirError | undefined;

  constructor(check: Check) {
    this.#check = check;
  }

  *compare(): Steps<RetainedComparison> {
    const { definition, owner, last } = this.#check;
    // The previous release had `keepRows: true`, so the rows may differ from every fold.
    if (!wereRowsKept(owner.metadata.sequences, definition.name))
      this.#snapshots = yield* snapshotsUpTo(this.#check, last.offset);
    while (this.#snapshots.length > 0) {
      try {
        return yield* this.#attempt();
      } catch (error) {
        this.#continueAfter(error);
      }
    }
    return { differences: [], failure: this.#failure, hadInput: false, followsRepair: false };
  }

  #continueAfter(error: unknown): void {
    if (isFoldError(error)) this.#skipFailedBatch(error.offset ?? this.#reached);
    else if (isUnreadableHistory(error) || error instanceof SnapshotUnusable)
      this.#snapshots = this.#snapshots.filter((offset) => offset > this.#reached);
    else throw error;
    // Retention has moved on, which is no fault.
    if (error instanceof MemoirError && !isCompacted(error)) this.#failure ??= error;
  }

  /** Without a later snapshot, each failure skips twice as many batches, which limits the number of attempts. */
  #skipFailedBatch(offset: number): void {
    const head = this.#check.last.offset;
    const next = this.#snapshots.find((snapshot) => snapshot >= offset && snapshot < head);
    this.#skippedTo = next ?? Math.min(head, offset + 2 ** this.#foldFailures++ - 1);
  }

  *#attempt(): Steps<RetainedComparison> {
    const check = this.#check;
    const { definition, owner } = check;
    const oldest = (this.#reached = this.#snapshots[0]!);
    const replacement = yield* this.#lastReplacement(oldest);
    const replacedAt = replacement?.offset ?? 0;
    // Only a snapshot has the rows of a rebuild that has no batch, or whose batch was too large to list them all.
    const unlogged = validSince(owner.metadata.sequences, definition.name) ?? 0;
    const firstUsable =
      replacement?.meta['checksum'] === undefined ? (unlogged > replacedAt ? unlogged : 0) : replacedAt;
    if (firstUsable > oldest) return this.#refuseSnapshot(firstUsable - 1);
    // A build from a snapshot can be repeated as long as that snapshot is retained.
    const buildStart =
      replacement && rebuiltBy(replacement) === definition.name ? startOfBuild(replacement) : undefined;
    const repeatsBuild = buildStart !== undefined && buildStart >= Math.max(oldest, this.#skippedTo);
    const start = repeatsBuild ? buildStart : Math.max(oldest, replacedAt, this.#skippedTo);
    const inputs: Inputs = { count: 0 };
    const folded = yield* withCopiesIfNeeded((copiesSources) =>
      this.#foldFrom(start, copiesSources, repeatsBuild ? Infinity : replacedAt, inputs),
    );
    // The logged changes before a rebuild are those of an earlier fold, so they cannot stand in for the present one.
    if ((inputs.firstNewer ?? Infinity) < replacedAt) {
      this.#skippedTo = replacedAt;
      return yield* this.#attempt();
    }
    const found = yield* differencesFrom(check, folded);
    const followsRepair = replacement?.meta['repair'] === true;
    return { differences: found, failure: this.#failure, hadInput: inputs.count > 0, followsRepair };
  }

  /** @param replacedAt a snapshot before this offset need not have the rows of the projection */
  *#foldFrom(start: number, copiesSources: boolean, replacedAt: number, inputs: Inputs): Steps<Refolded> {
    const check = this.#check;
    const { definition, owner, log, last } = check;
    const snapshot = (this.#reached = this.#snapshots.findLast((offset) => offset <= start)!);
    const engine = emptyEngineFor(check, copiesSources);
    const hasRows = yield* loadSnapshot(check, snapshot, engine, [definition]);
    if (!hasRows && snapshot >= replacedAt) return this.#refuseSnapshot(snapshot);
    yield* applyLogged(check, engine, snapshot, start);
    const onBatch = (batch: AnyBatch): void => {
      this.#reached = batch.offset;
      inputs.count += inputsIn(definition, batch);
    };
    function* foldable(batches: Iterable<AnyBatch>): Generator<AnyBatch> {
      for (const batch of batches) {
        onBatch(batch);
        if (newerEventIn(definition, batch, owner.settings) === undefined) yield batch;
        else {
          inputs.firstNewer ??= batch.offset;
          takeLoggedChanges(engine, definition, batch);
        }
      }
    }
    const input = log.read(last.offset, selectionOf([definition], copiesSources), start + 1);
    return yield* foldAll(check, (fold) => input((batches) => fold(foldable(batches))), engine);
  }

  /** Gives up the snapshots up to an offset. */
  #refuseSnapshot(offset: number): never {
    this.#reached = offset;
    throw new SnapshotUnusable();
  }

  /** The newest batch after an offset that has given the projection rows which its folds have not computed. */
  *#lastReplacement(after: number): Steps<AnyBatch | undefined> {
    const { definition, owner, log, last } = this.#check;
    const chain = [...upstreamOf(owner.projector!.definitions, [definition]), definition];
    let found: AnyBatch | undefined;
    const input = log.read(last.offset, { tables: [], events: [] }, after + 1);
    yield* input((batches) => {
      for (const batch of batches) {
        this.#reached = batch.offset;
        if (replacesRows(batch, chain)) found = batch;
      }
    });
    return found;
  }
}

/** @param chain a projection, after those that it reads */
function replacesRows(batch: AnyBatch, chain: readonly ProjectionDefinition[]): boolean {
  const { offset, meta, sequences } = batch;
  if (sequences === undefined) return false;
  const rebuilt = rebuiltBy(batch);
  const { name } = chain.at(-1)!;
  if (erasesOf(batch) !== undefined || rebuilt === name || backfillsIn(sequences).includes(name)) return true;
  // A reader that is not rebuilt folds the changed rows of a rebuild, which only a plain rebuild lists exactly.
  if (chain.some((one) => one.name === rebuilt) && ('rows' in meta || 'checksum' in meta)) return true;
  // These batches record the dependencies of rows that the folds have written.
  if (offset === 1 || 'continuedProjections' in meta || 'verified' in meta) return false;
  return acceptsRows(sequences, name);
}

/**
 * After a rollback, a batch can have events that only the newer release folds, so its logged changes stand in for the
 * fold. A row that has differed before the batch stays as it is, so that the comparison finds it.
 */
function takeLoggedChanges(engine: Engine, { tables }: ProjectionDefinition, { offset, changes }: AnyBatch): void {
  const continues = ({ table: name, key, before }: AnyChange): boolean => {
    const table = engine.tables.get(name)!;
    return isClose(before, table.rowByKey(table.toPrimaryKey(key)));
  };
  applyToCopy(engine, { offset, changes: changes.filter((change) => !tables.has(change.table) || continues(change)) });
}
