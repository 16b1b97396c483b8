// What a store does when it finds state in the operators of a pipeline. A transaction that shows it fails, except in a
// state machine. If wrong rows may have been committed, the pipeline's tables and those of its readers cannot be read
// while the store has that definition.

import type { StoreParts } from '../../core/store-parts.js';
import { detached } from '../../platform/async/async-context.js';
import { MemoirError } from '../../platform/errors.js';
import { withReaders } from '../building/projection-versions.js';
import { DURABLE_ADVICE, type StateSearch } from '../definition/pipeline-contract.js';
import { inputsIn, type ProjectionDefinition } from '../definition/projection.js';
import type { ProjectionPast } from '../past/projection-past.js';
import type { Projector } from '../projector.js';
import { failBatch, searchWhileRunning } from './state-search.js';

type Parts = Pick<StoreParts, 'log' | 'feed' | 'views' | 'liveQueries' | 'transactions'> & {
  readonly settings: StoreParts['settings'] & { readonly machine?: unknown };
};

export class HiddenStates {
  /** For the store's transactions. */
  readonly search: StateSearch;
  readonly #parts: Parts;
  readonly #past: ProjectionPast;
  readonly #projector: () => Projector;
  /** The pipelines whose rows are refused, each with the batch that has shown its state. */
  readonly #found = new Map<ProjectionDefinition, number>();

  constructor(parts: Parts, past: ProjectionPast, projector: () => Projector) {
    this.#parts = parts;
    this.#past = past;
    this.#projector = projector;
    this.search = searchWhileRunning(parts.settings, (found, inputs) => this.#onFoundInTransaction(found, inputs));
  }

  /** Reports a finding in the committed batches, and refuses reads from now on. */
  refuseReads(found: MemoirError, definitions = this.#projector().definitionsAt(this.#parts.log.head)): void {
    const { settings, feed, liveQueries } = this.#parts;
    const definition = definitions.find(({ name }) => name === found.projection)!;
    if (this.#found.has(definition)) return;
    this.#add(definition, found.offset!);
    const notify = (): void => {
      settings.onError(found);
      if (!feed.closed) feed.after(() => detached(() => liveQueries.reset()));
    };
    // A transaction may be running.
    void Promise.resolve().then(notify);
  }

  /** For a fork, which has the rows of its parent, or builds the same ones. */
  inherit(parent: HiddenStates): void {
    for (const [definition, offset] of parent.#found) this.#add(definition, offset);
  }

  /** @throws `ProjectionStale` if the rows of a table are refused */
  check(table: string): void {
    const { settings, transactions, log } = this.#parts;
    // Other nodes may not have found the state, and a command must have the same outcome on all.
    if (this.#found.size === 0 || (settings.machine !== undefined && transactions.isOpen)) return;
    const all = this.#projector().definitionsAt(log.head);
    for (const [pipeline, offset] of this.#found) {
      // Each store and each rebuild has its own copy of a definition.
      const isSame = (one: ProjectionDefinition): boolean => one.pipeline?.newRun === pipeline.pipeline!.newRun;
      const owner = withReaders(all, isSame).find(({ tables }) => tables.has(table));
      if (owner === undefined) continue;
      const message =
        `table ${table} may have wrong rows, because the pipeline ${pipeline.name} keeps state outside its tables, ` +
        `as batch ${offset} has shown. ${DURABLE_ADVICE}`;
      throw new MemoirError('ProjectionStale', message, {
        reason: 'HiddenState',
        table,
        projection: owner.name,
        offset,
      });
    }
  }

  #add(definition: ProjectionDefinition, offset: number): void {
    const { views, transactions } = this.#parts;
    if (this.#found.size === 0) {
      this.#past.restrict((check) => (table, at) => {
        this.check(table);
        check(table, at);
      });
      transactions.hooks.set('checkBodyRead', 'projections', (table) => this.check(table));
    }
    this.#found.set(definition, offset);
    // The newest view keeps the readers that it has checked.
    views.reset();
  }

  #onFoundInTransaction(found: MemoirError, inputs: number): void {
    const { definitions } = this.#projector();
    // Nodes have different second subscriptions, so none may reject an entry for what it finds.
    if (this.#parts.settings.machine !== undefined) return this.refuseReads(found, definitions);
    const definition = definitions.find(({ name }) => name === found.projection)!;
    if (!this.#isAllInput(definition, found.offset!, inputs)) this.refuseReads(found, definitions);
    failBatch(found);
  }

  /** True if the log has exactly this many inputs before a batch. The second subscription has then checked them all. */
  #isAllInput(definition: ProjectionDefinition, offset: number, inputs: number): boolean {
    const { log } = this.#parts;
    if (log.floor > 1 || log.head !== offset - 1) return false;
    let count = 0;
    for (let at = 1; at < offset && count <= inputs; at++) count += inputsIn(definition, log.at(at));
    return count === inputs;
  }
}
