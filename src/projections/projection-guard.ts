import type { AnyBatch } from '../log/batch.js';
import type { Feed } from '../log/memory/feed.js';
import { validSince } from '../log/system-catalog/projection-dependencies.js';
import { isCurrentIn, projectionsIn, projectionStatus } from '../log/system-catalog/projection-versions.js';
import type { Sequences } from '../log/system-catalog/sequences.js';
import type { MemoirError } from '../platform/errors.js';
import type { TransactionHooks } from '../txn/transaction-hooks.js';
import type { OpenTransaction } from '../txn/transaction.js';
import { rebuiltBy, withReaders } from './building/projection-versions.js';
import type { ProjectionDefinition } from './definition/projection.js';
import type { ProjectionPast } from './past/projection-past.js';
import { refusalOf } from './past/refusals.js';
import type { Projector } from './projector.js';

export interface ProjectionGuardParts {
  readonly log: { readonly head: number };
  /** The store's metadata, including the effects of pending batches. */
  readonly pending: { readonly sequences: Sequences };
  readonly feed: Feed;
  readonly hooks: TransactionHooks<OpenTransaction>;
  readonly projector: Projector | undefined;
  readonly projectionPast: ProjectionPast;
}

/**
 * Keeps a process from reading or folding the rows of a projection that another version has made, or that have missed
 * batches. The batches of this process then mark the stored version, so that all processes, also later ones, know that
 * the rows have missed them.
 */
export class ProjectionGuard {
  readonly #parts: ProjectionGuardParts;
  #isActive = false;
  /** The last error that a transaction has got for a stale table. */
  #refusal: MemoirError | undefined;
  readonly #unknown = new Set<string>();
  /**
   * The projections whose rows changed when a release with different dependencies rebuilt them. Until that happens,
   * both releases keep folding, because different defaults, indexes or callbacks rarely change a result.
   */
  readonly #diverged = new Set<string>();

  constructor(parts: ProjectionGuardParts) {
    this.#parts = parts;
  }

  /** The projections that this process lacks, and that others have built while it was running. */
  get unknown(): ReadonlySet<string> {
    return this.#unknown;
  }

  /** Call if other processes write to the log, or if this one writes before its projections are rebuilt. */
  activate(): void {
    const { projector, feed, hooks } = this.#parts;
    if (this.#isActive) return;
    this.#isActive = true;
    if (projector === undefined) return;
    projector.findStale = (tx, rebuilt) => this.#staleIn(tx, rebuilt);
    hooks.set('checkTable', 'projections', (tx, table) => this.#checkRead(tx, table));
    feed.add({ deliver: (batch) => this.#addOwnBatch(batch) });
    this.reset();
  }

  /** Lets the store write although these projections could not be rebuilt. Those that are stale cannot be read. */
  refuse(unbuilt: readonly ProjectionDefinition[]): void {
    const { projector, log } = this.#parts;
    for (const { name } of unbuilt) projector!.resume(name);
    this.activate();
    this.update(log.head);
  }

  /** Recomputes which projections are stale. Clears earlier ranges, so states of an older version stay readable. */
  reset(): void {
    this.#parts.projectionPast.stale.clear();
    this.addState();
  }

  /** Records which projections are stale in a state that was just loaded. */
  addState(): void {
    if (!this.#isActive) return;
    const { log, pending, projectionPast } = this.#parts;
    projectionPast.addState(pending.sequences);
    this.update(log.head);
  }

  /** Must be called for each batch of another process, after `ProjectionPast.addBatch` and before it is delivered. */
  addBatch(batch: AnyBatch): void {
    if (!this.#isActive) return;
    const { offset, sequences } = batch;
    for (const name of projectionsIn(sequences)) if (this.#parts.projector?.has(name) !== true) this.#unknown.add(name);
    for (const { name } of this.#definitions) this.#addVersion(name, batch);
    this.update(offset);
  }

  /** Records which projections can be read from an offset on. The pending metadata must be that of this offset. */
  update(offset: number): void {
    if (!this.#isActive) return;
    const stale = withReaders(this.#definitions, (one) => offset > 0 && this.isStale(one));
    for (const one of this.#definitions) this.#parts.projectionPast.stale.set(one, offset, stale.includes(one));
  }

  /** True if the projection needs a rebuild, ignoring upstream projections. */
  isStale(definition: ProjectionDefinition): boolean {
    const { name } = definition;
    const { pending, projector, projectionPast } = this.#parts;
    if (!isCurrentIn(pending.sequences, definition) || projectionPast.atHead.hasMissedBatches(name)) return true;
    const change = projector!.changeOf(name, pending.sequences);
    return change !== undefined && (change.forbidsUse || this.#diverged.has(name));
  }

  /** Runs the handler of a command. @throws the error of a stale table, even if the handler has caught it */
  withoutStaleReads<A>(handler: () => A): A {
    const before = this.#refusal;
    try {
      const result = handler();
      // The caller refuses a promise, and must get it to handle its rejection.
      if (this.#refusal === before || result instanceof Promise) return result;
    } catch (error) {
      if (this.#refusal === before) throw error;
    }
    throw this.#refusal!;
  }

  /** Call with the error of a table that will be readable later, so that a handler cannot hide it. */
  noteRefusal(error: MemoirError): MemoirError {
    return (this.#refusal = error);
  }

  #checkRead(tx: OpenTransaction, table: string): void {
    const { projectionPast } = this.#parts;
    if (!projectionPast.stale.hasOpenRange) return;
    const owner = this.#staleIn(tx, this.#rebuiltIn(tx)).find(({ tables }) => tables.has(table));
    const refusal = owner && refusalOf((name, at) => projectionPast.stale.check(name, at), table, tx.offset - 1);
    if (refusal !== undefined) throw this.noteRefusal(refusal);
  }

  /**
   * True if a transaction only rebuilds a projection that has missed batches. It must not mark others as stale, or two
   * releases would rebuild in turn forever. Downstream projections were already marked together with this one.
   */
  isCatchingUp(tx: OpenTransaction): boolean {
    const name = this.#isActive ? this.#rebuiltIn(tx) : undefined;
    return name !== undefined && projectionStatus(tx.storedSequences, name) === 'missed';
  }

  /** Records a batch of this process. It also gets those of others, which is harmless: `addBatch` has handled them. */
  #addOwnBatch(batch: AnyBatch): void {
    if (batch.sequences === undefined) return;
    const { pending, projector, projectionPast } = this.#parts;
    for (const { name } of this.#definitions) {
      const status = projectionStatus(batch.sequences, name);
      if (status === undefined) continue;
      if (status === 'missed' && projectionStatus(pending.sequences, name) === 'missed')
        projectionPast.addMissed(name, batch.offset);
      if (rebuiltBy(batch) === name && projector!.changeOf(name, pending.sequences) === undefined)
        this.#diverged.delete(name);
    }
  }

  get #definitions(): readonly ProjectionDefinition[] {
    return this.#parts.projector?.definitions ?? [];
  }

  #addVersion(name: string, batch: AnyBatch): void {
    const { pending, projector, projectionPast } = this.#parts;
    const { offset, sequences = {} } = batch;
    if (projectionStatus(sequences, name) !== 'current' || offset === 1) return;
    // A version without a rebuild comes from an older memoir, which folds even into stale rows. Treat it as a gap.
    if (rebuiltBy(batch) !== name) return projectionPast.addMissed(name, offset);
    // Another process has rebuilt the projection. It may still be suspended here, after a failed rebuild.
    projector!.resume(name);
    const hasChangedRows = validSince(sequences, name) !== undefined;
    if (hasChangedRows && projector!.changeOf(name, pending.sequences) !== undefined) this.#diverged.add(name);
  }

  #rebuiltIn({ meta, changedSequences }: OpenTransaction): string | undefined {
    return changedSequences && rebuiltBy({ meta, sequences: Object.fromEntries(changedSequences) });
  }

  /** The stale projections of a transaction, except suspended ones, which are rebuilt before writes are accepted. */
  #staleIn(tx: OpenTransaction, rebuilt: string | undefined): readonly ProjectionDefinition[] {
    const { projector } = this.#parts;
    if (tx.offset === 1) return [];
    const isStale = (one: ProjectionDefinition): boolean =>
      one.name !== rebuilt && !projector!.isSuspended(one.name) && this.isStale(one);
    return withReaders(this.#definitions, isStale);
  }
}
