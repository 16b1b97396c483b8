// What the log records about the verification of each projection. Every batch says which `codeVersion` gives the rows
// after it, or that none is known to. See docs/design/projections.md#verification.

import type { AnyBatch } from '../../log/batch.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import { isMigrated } from '../building/obstacles.js';
import { upstreamOf } from '../building/projection-versions.js';
import { awaitsRebuild } from '../chains/upstream.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import type { ProjectionParts } from '../projections-feature.js';
import { SHORT_LOG_MAX } from './code-version.js';
import type { RowKeeper } from './row-keeper.js';

export class VerifiedRecord {
  readonly #parts: ProjectionParts;
  readonly #isVerified: (definition: ProjectionDefinition) => boolean;
  /** The projections that the same code has verified before this store was opened. */
  readonly #trusted = new Set<string>();

  /** @param isVerified true if this process knows that the rows are those of the definition */
  constructor(parts: ProjectionParts, isVerified: (definition: ProjectionDefinition) => boolean) {
    this.#parts = parts;
    this.#isVerified = isVerified;
    const { projector, settings, transactions } = parts;
    if (projector !== undefined && settings.machine === undefined) transactions.hooks.add('stamp', this.#stamp);
  }

  /** True if the log says that this code gives the rows at its head, or after the batch that follows the head. */
  isRecorded(definition: ProjectionDefinition, next?: AnyBatch): boolean {
    const { settings, metadata, log, projector } = this.#parts;
    if (settings.codeVersion === undefined || (next?.offset ?? log.head) <= SHORT_LOG_MAX) return false;
    const recorded = projector!.recordOf(definition.name).codeVersionIn(metadata.sequences, next?.sequences);
    return recorded === settings.codeVersion && this.#isDeployed(definition);
  }

  trust({ name }: ProjectionDefinition): void {
    this.#trusted.add(name);
  }

  /**
   * True if a later start of the same code may skip the verification. That start cannot check the first batch of a
   * pipeline for hidden state, so the pipeline must have passed that check before.
   */
  isDue(definition: ProjectionDefinition): boolean {
    if (definition.keepRows || !this.#isVerified(definition) || !this.#isDeployed(definition)) return false;
    const watch = this.#parts.projector!.watchOf(definition);
    return watch === undefined || (!watch.hasFoundState && (watch.isTested || this.#trusted.has(definition.name)));
  }

  /** Appends a batch if the record is outdated, because the process may end before its next transaction. */
  async append(keeper: RowKeeper): Promise<void> {
    const { projector, log, settings } = this.#parts;
    const all = projector!.definitions;
    const isOutdated = (one: ProjectionDefinition): boolean =>
      !awaitsRebuild(this.#parts, one) && this.isRecorded(one) !== this.isDue(one);
    const hasOutdated = settings.codeVersion !== undefined && log.head > SHORT_LOG_MAX && all.some(isOutdated);
    if (!hasOutdated && !all.some(this.#hasNewDefinition)) return;
    const write = (tx: OpenTransaction): void => {
      for (const { name } of all.filter(this.#hasNewDefinition)) projector!.recordOf(name).writeAsEquivalent(tx);
    };
    // If this process cannot write now, its next batch has the record.
    await keeper.record?.(write).catch(() => undefined);
  }

  /**
   * True if a changed definition, such as one with a renamed field, has given the stored rows. Without the first
   * batches, its past cannot be computed again, so the recorded past stays valid for it.
   */
  readonly #hasNewDefinition = (definition: ProjectionDefinition): boolean => {
    const { projector, pending, retained, settings } = this.#parts;
    if (retained.retainedFrom === 1 || definition.from === 'rows' || definition.keepRows) return false;
    if (!this.#isVerified(definition) || awaitsRebuild(this.#parts, definition)) return false;
    return !isMigrated(definition, settings) && projector!.recordOf(definition.name).differsFrom(pending.sequences);
  };

  /** False if `store.rebuild` has replaced the projection, or one that it reads, with code that no version names. */
  #isDeployed(definition: ProjectionDefinition): boolean {
    const { projector, settings } = this.#parts;
    const isGiven = ({ tables }: ProjectionDefinition): boolean =>
      settings.projections.some((one) => one.tables === tables);
    return (
      projector!.definitions.every(isGiven) ||
      [definition, ...upstreamOf(projector!.definitions, [definition])].every(isGiven)
    );
  }

  readonly #stamp = (tx: OpenTransaction): void => {
    const { projector, settings } = this.#parts;
    const codeVersion = tx.offset > SHORT_LOG_MAX ? settings.codeVersion : undefined;
    for (const { definition, record } of projector!.recordsAt(Infinity)) {
      record.writeKeptRows(tx, definition.keepRows);
      const isVerified = codeVersion !== undefined && this.#isVerifiedAfter(tx, definition);
      record.writeCodeVersion(tx, isVerified ? codeVersion : undefined);
    }
  };

  /** After a rebuild, the readers of the rebuilt projection may need a verification of their own. */
  #isVerifiedAfter(tx: OpenTransaction, definition: ProjectionDefinition): boolean {
    const rebuilt = tx.changedSequences === undefined ? undefined : tx.meta['projection'];
    const { definitions } = this.#parts.projector!;
    const readsRebuilt =
      rebuilt !== undefined && upstreamOf(definitions, [definition]).some(({ name }) => name === rebuilt);
    return !readsRebuilt && this.isDue(definition);
  }
}
