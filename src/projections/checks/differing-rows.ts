// What a store does when its folds give other rows than the log has recorded. The tables of the projection, and those
// of the projections that depend on it, cannot be read until it is rebuilt, or the scrub finds its rows equal.
// Transactions go on folding, so the first one with input records the batch that differs for later processes. If that
// would spoil rows that no rebuild can restore, and undoing the change would still help, the transaction is refused.
// See src/projections/README.md#changed-folds.

import type { StoreParts } from '../../core/store-parts.js';
import {
  backfillsIn,
  mixedSequence,
  ORIGINS,
  originSequence,
} from '../../log/system-catalog/projection-dependencies.js';
import { MemoirError } from '../../platform/errors.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import { rebuiltBy, withReaders } from '../building/projection-versions.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import type { Projector } from '../projector.js';
import type { RefusedReads } from './refused-reads.js';

type Parts = Pick<StoreParts, 'log' | 'retained' | 'transactions' | 'metadata'> & {
  readonly settings: { readonly machine?: unknown; readonly isReadOnly: boolean; readonly isForTool: boolean };
};

type SequenceNames = Readonly<Record<'origin' | 'mixed', string>>;

export const KEEP_ROWS = 'If a change is meant only for new batches, give the projection `keepRows: true`';

export class DifferingRows {
  readonly #parts: Parts;
  readonly #refused: RefusedReads;
  readonly #projector: Projector | undefined;
  /** By projection: the newest batch that is known to differ. */
  readonly #found = new Map<string, number>();
  /** Those that differed when the store opened, so that this process has not yet folded into their rows. */
  readonly #untouched = new Set<string>();
  /** The projections whose earlier batches differ although their rows are right, until a batch has recorded that. */
  readonly #acquitted = new Set<string>();
  /** The projections that this process has compared without a finding. */
  readonly #compared = new Set<string>();

  constructor(parts: Parts, refused: RefusedReads, projector: Projector | undefined) {
    this.#parts = parts;
    this.#refused = refused;
    this.#projector = projector;
    if (projector === undefined || parts.settings.machine !== undefined) return;
    const sequences = new Map(
      projector.definitions.map(({ name }) => [name, { origin: originSequence(name), mixed: mixedSequence(name) }]),
    );
    parts.transactions.hooks.add('stamp', (tx) => {
      for (const { definition } of projector.recordsAt(Infinity))
        this.#record(tx, definition, sequences.get(definition.name)!);
    });
  }

  has(projection: string): boolean {
    return this.#found.has(projection);
  }

  add(projection: string, offset: number): void {
    const earlier = this.#found.get(projection);
    this.#found.set(projection, Math.max(offset, earlier ?? 0));
    if (earlier === undefined) this.#updateReads();
  }

  /** As `add`, before the first transaction of this process. */
  addAtOpening(projection: string, offset: number): void {
    this.#untouched.add(projection);
    this.add(projection, offset);
  }

  /** Call if the log agrees with the folds of this process, which may then withdraw the finding of another one. */
  confirm(projection: string): void {
    this.#compared.add(projection);
  }

  /** Call if the rows after a batch equal a new fold. A difference in a later batch stays. */
  acquit(projection: string, offset: number): void {
    if ((this.#found.get(projection) ?? Infinity) > offset) return;
    this.#found.delete(projection);
    this.#untouched.delete(projection);
    this.#compared.add(projection);
    this.#acquitted.add(projection);
    this.#updateReads();
  }

  /** Forgets all findings, for example because another state has replaced the store's. */
  clear(): void {
    this.#acquitted.clear();
    this.#compared.clear();
    this.#untouched.clear();
    if (this.#found.size === 0) return;
    this.#found.clear();
    this.#updateReads();
  }

  #updateReads(): void {
    // These stores write no mix of two folds, and may run with other settings than the program.
    const { isReadOnly, isForTool, machine } = this.#parts.settings;
    if (!isReadOnly && !isForTool && machine === undefined) this.#refused.update(this.#check);
  }

  readonly #check = (table: string): void => {
    const all = this.#projector!.definitionsAt(this.#parts.log.head);
    for (const [changed, offset] of this.#found) {
      const owner = withReaders(all, ({ name }) => name === changed).find(({ tables }) => tables.has(table));
      if (owner === undefined) continue;
      const message =
        `table ${table} may have wrong rows, because the log has other rows for the projection ${changed} than the ` +
        `folds of this process give, as batch ${offset} has shown. They can be read when they are rebuilt; ` +
        `\`stats().scrub\` says what prevents that. Otherwise, undo the change of the folds. ${KEEP_ROWS}`;
      throw new MemoirError('ProjectionStale', message, {
        reason: 'FoldChanged',
        table,
        projection: owner.name,
        offset,
      });
    }
  };

  #record(tx: OpenTransaction, definition: ProjectionDefinition, { origin, mixed }: SequenceNames): void {
    const { name, keepRows } = definition;
    const isKept = tx.storedSequences.get(origin) === ORIGINS.keptOnPurpose;
    const isMixed = (tx.storedSequences.get(mixed) ?? 0) > 0;
    if (!keepRows && !isKept && !isMixed && this.#found.size + this.#acquitted.size === 0) return;
    const isAcquitted = this.#acquitted.delete(name);
    const isRebuild = isRebuildOf(tx, name);
    const differing = keepRows || isRebuild ? undefined : this.#found.get(name);
    if (differing !== undefined) {
      if (isMixed || !hasWrittenInput(tx, definition)) return;
      const isIrreparable = definition.from === 'log' && this.#parts.retained.retainedFrom > 1;
      if (isIrreparable && this.#untouched.has(name) && !tx.isErasure) throw wouldMixRows(name, differing);
      return tx.setSequence(mixed, differing);
    }
    if (keepRows) tx.setSequence(origin, ORIGINS.keptOnPurpose);
    else if (isKept || isAcquitted) tx.recordSequence(origin, ORIGINS.oneFold);
    if (isMixed && (keepRows || isRebuild || this.#compared.has(name))) tx.setSequence(mixed, 0);
  }
}

function wouldMixRows(projection: string, offset: number): MemoirError {
  const message =
    `the transaction has input for the projection ${projection}, whose folds give other rows than the log has, as ` +
    `batch ${offset} has shown. Without the first batches of the log, no rebuild could separate the results of the ` +
    `two folds again. Undo the change of the folds. ${KEEP_ROWS}`;
  return new MemoirError('ProjectionStale', message, { reason: 'FoldChanged', projection, offset });
}

function isRebuildOf({ meta, changedSequences }: OpenTransaction, projection: string): boolean {
  if (changedSequences === undefined) return false;
  const sequences = Object.fromEntries(changedSequences);
  const rebuilt = rebuiltBy({ meta, sequences });
  return rebuilt === projection || (rebuilt !== undefined && backfillsIn(sequences).includes(projection));
}

function hasWrittenInput(tx: OpenTransaction, { changes, events }: ProjectionDefinition): boolean {
  return changes.keys().some((table) => tx.hasWritten(table)) || events.keys().some((type) => tx.hasEmitted(type));
}
