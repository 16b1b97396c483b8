// What a store does when it finds state in the operators of a pipeline. A transaction that shows it fails, except in a
// state machine. If wrong rows may have been committed, this process also refuses reads of the pipeline's tables, and
// of those of its readers.
//
// While the tables cannot be read, `diff`, mirrors and streams that select the pipeline's rows throw `ProjectionStale`
// too. Streams of whole batches continue, because replicas need them. The commands of `createFsm` can still read the
// rows, so that all machines agree.

import type { StoreParts } from '../../core/store-parts.js';
import { MemoirError } from '../../platform/errors.js';
import { withReaders } from '../building/projection-versions.js';
import { DURABLE_ADVICE, type LastingRun, type StateSearch } from '../definition/pipeline-contract.js';
import { inputsIn, type ProjectionDefinition } from '../definition/projection.js';
import type { Projector } from '../projector.js';
import type { RefusedReads } from './refused-reads.js';
import { failBatch, SEARCH_OF_BUILD } from './state-search.js';

type Used = 'log' | 'feed' | 'engine' | 'committer';
type Parts = Pick<StoreParts, Used> & { readonly settings: StoreParts['settings'] & { readonly machine?: unknown } };

export class HiddenStates {
  /** For the store's transactions. */
  readonly search: StateSearch;
  /** Called when hidden state fails a transaction. */
  onFailedTransaction: (() => void) | undefined;
  readonly #parts: Parts;
  readonly #refused: RefusedReads;
  readonly #projector: () => Projector;
  /** The pipelines whose rows are refused, each with the batch that has shown its state. */
  readonly #found = new Map<ProjectionDefinition, number>();
  /** Where transactions have taken over the lasting subscription of a comparison, and its inputs until then. */
  readonly #handovers = new WeakMap<ProjectionDefinition, { readonly offset: number; readonly inputs: number }>();

  constructor(parts: Parts, refused: RefusedReads, projector: () => Projector) {
    this.#parts = parts;
    this.#refused = refused;
    this.#projector = projector;
    this.search = { ...SEARCH_OF_BUILD, onFound: (found, inputs) => this.#onFoundInTransaction(found, inputs) };
  }

  /** Reports a finding in the committed batches, and refuses reads from now on. */
  refuseReads(found: MemoirError, definitions = this.#projector().definitionsAt(this.#parts.log.head)): void {
    const definition = definitions.find(({ name }) => name === found.projection)!;
    if (this.#found.has(definition)) return;
    this.#add(definition, found.offset!);
    // A transaction may be running.
    void Promise.resolve().then(() => this.#parts.settings.onError(found));
  }

  /**
   * Gives transactions a lasting subscription that has folded the store's rows up to an offset. Returns false if they
   * are beyond that offset, or have found hidden state; the caller must then end the subscription.
   */
  continueWith(definition: ProjectionDefinition, lasting: LastingRun, offset: number): boolean {
    const { committer, log, engine, feed } = this.#parts;
    const watch = this.#projector().watchOf(definition);
    const isAtOffset = !feed.closed && log.head === offset && committer.pending.length === 0;
    if (watch === undefined || watch.hasFoundState || !isAtOffset) return false;
    watch.continueWith(lasting, engine);
    this.#handovers.set(definition, { offset, inputs: lasting.inputs });
    return true;
  }

  /** For a fork, which has the rows of its parent, or builds the same ones. */
  inherit(parent: HiddenStates): void {
    for (const [definition, offset] of parent.#found) this.#add(definition, offset);
  }

  readonly #check = (table: string): void => {
    const all = this.#projector().definitionsAt(this.#parts.log.head);
    for (const [pipeline, offset] of this.#found) {
      // Each store and each rebuild has its own copy of a definition.
      const isSame = (one: ProjectionDefinition): boolean => one.pipeline?.newRun === pipeline.pipeline!.newRun;
      const owner = withReaders(all, isSame).find(({ tables }) => tables.has(table));
      if (owner === undefined) continue;
      const message =
        `table ${table} may have wrong rows, because the pipeline ${pipeline.name} keeps state outside its tables, ` +
        `as batch ${offset} has shown. ${DURABLE_ADVICE}`;
      const fields = { reason: 'HiddenState', table, projection: owner.name, offset } as const;
      throw new MemoirError('ProjectionStale', message, fields);
    }
  };

  #add(definition: ProjectionDefinition, offset: number): void {
    this.#found.set(definition, offset);
    this.#refused.update(this.#check);
  }

  #onFoundInTransaction(found: MemoirError, inputs: number): void {
    const { definitions } = this.#projector();
    // Nodes have different second subscriptions, so none may reject an entry for what it finds.
    if (this.#parts.settings.machine !== undefined) return this.refuseReads(found, definitions);
    const definition = definitions.find(({ name }) => name === found.projection)!;
    if (!this.#isAllInput(definition, found.offset!, inputs)) this.refuseReads(found, definitions);
    this.onFailedTransaction?.();
    failBatch(found);
  }

  /** True if the log has exactly this many inputs before a batch. The second subscription has then checked them all. */
  #isAllInput(definition: ProjectionDefinition, offset: number, inputs: number): boolean {
    const { log } = this.#parts;
    const start = this.#handovers.get(definition) ?? { offset: 0, inputs: 0 };
    if (log.floor > start.offset + 1 || log.head !== offset - 1) return false;
    let count = start.inputs;
    for (let at = start.offset + 1; at < offset && count <= inputs; at++) count += inputsIn(definition, log.at(at));
    return count === inputs;
  }
}
