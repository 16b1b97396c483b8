// What a store does when it finds state in the operators of a pipeline. A transaction that shows it fails, except in a
// state machine. If wrong rows may have been committed, the pipeline's tables and those of its readers cannot be read.
// The log records that, and the record holds for the same version and text until a scrub of the whole log finds none.
// The record survives a restart. To recover, the user replaces the operator with a durable one, such as `durable.scan`,
// and raises the pipeline's `version`.
//
// While the tables cannot be read, `diff`, mirrors and streams that select the pipeline's rows throw `ProjectionStale`
// too. Streams of whole batches continue, because replicas need them. The commands of `createFsm` can still read the
// rows, so that all machines agree.

import type { StoreParts } from '../../core/store-parts.js';
import type { AnyBatch } from '../../log/batch.js';
import { hiddenStateSequence } from '../../log/system-catalog/projection-dependencies.js';
import type { SequenceEntry } from '../../log/system-catalog/sequences.js';
import { MemoirError } from '../../platform/errors.js';
import { digestOf } from '../building/dependency-record.js';
import { withReaders } from '../building/projection-versions.js';
import { codeOf } from '../definition/fold-indexes.js';
import { DURABLE_ADVICE, type LastingRun, type StateSearch } from '../definition/pipeline-contract.js';
import { inputsIn, type ProjectionDefinition } from '../definition/projection.js';
import type { Projector } from '../projector.js';
import type { RefusedReads } from './refused-reads.js';
import { failBatch, searchWhileRunning } from './state-search.js';

type Used = 'log' | 'feed' | 'transactions' | 'metadata' | 'engine' | 'committer';
type Parts = Pick<StoreParts, Used> & { readonly settings: StoreParts['settings'] & { readonly machine?: unknown } };

export class HiddenStates {
  /** For the store's transactions. */
  readonly search: StateSearch;
  readonly #parts: Parts;
  readonly #refused: RefusedReads;
  readonly #projector: () => Projector;
  /** The pipelines whose rows are refused, each with the batch that has shown its state; undefined for a record. */
  readonly #found = new Map<ProjectionDefinition, number | undefined>();
  /** Where transactions have taken over the scrub's second subscription, and its inputs until then. */
  readonly #handovers = new WeakMap<ProjectionDefinition, { readonly offset: number; readonly inputs: number }>();
  /** What the next batch records, unless the log has it. */
  readonly #due = new Map<string, number>();
  #appendBatch: (() => void) | undefined;
  #hasUncheckedInput = false;
  #scrubbedAt = 0;

  constructor(parts: Parts, refused: RefusedReads, projector: () => Projector) {
    this.#parts = parts;
    this.#refused = refused;
    this.#projector = projector;
    this.search = {
      ...searchWhileRunning(parts.settings, (found, inputs) => this.#onFoundInTransaction(found, inputs)),
      onEnd: () => void (this.#hasUncheckedInput = true),
    };
  }

  get hasFindings(): boolean {
    return this.#found.size > 0;
  }

  /** Refuses the rows that the log records as wrong, now and later. Call it when the scrub starts. */
  start(): void {
    const { log, feed, transactions, settings } = this.#parts;
    this.#scrubbedAt = log.head;
    // Nodes find state at different times, and must write equal batches.
    if (settings.machine !== undefined) return;
    const load = (batch?: AnyBatch): void => this.#load(batch);
    feed.add({ deliver: (batch) => batch.sequences && load(batch), reset: load });
    transactions.hooks.add('stamp', (tx) => {
      if (this.#due.size > 0) for (const entry of this.#due) tx.setSequence(...entry);
    });
    load();
  }

  /** Lets a finding be recorded at once, since every later transaction may fail. */
  recordWith(appendBatch: () => void): void {
    this.#appendBatch = appendBatch;
    this.#flush();
  }

  /** True once for each doubling of the log after transactions have ended their search, so the cost stays linear. */
  isScrubDue(offset: number): boolean {
    if (!this.#hasUncheckedInput || offset < 2 * this.#scrubbedAt) return false;
    this.#scrubbedAt = offset;
    return true;
  }

  /** Reports a finding in the committed batches, and refuses reads from now on. */
  refuseReads(found: MemoirError, definitions = this.#projector().definitionsAt(this.#parts.log.head)): void {
    const { settings } = this.#parts;
    const definition = definitions.find(({ name }) => name === found.projection)!;
    if (this.#found.get(definition) !== undefined) return;
    this.#add(definition, found.offset);
    if (settings.machine === undefined) this.#due.set(...recordOf(definition));
    const notify = (): void => {
      this.#flush();
      settings.onError(found);
    };
    // A transaction may be running.
    void Promise.resolve().then(notify);
  }

  isRecorded({ name }: ProjectionDefinition): boolean {
    return (this.#parts.metadata.sequences.get(hiddenStateSequence(name)) ?? 0) !== 0;
  }

  /** Withdraws a record, after searching the whole log: a function that the pipeline calls may have been corrected. */
  acquit(definition: ProjectionDefinition): void {
    if (this.#found.get(definition) !== undefined) return;
    this.#due.set(hiddenStateSequence(definition.name), 0);
    if (this.#found.delete(definition)) this.#refused.update(this.#check);
  }

  /** Gives transactions the scrub's second subscription. Returns false if they need none, or are beyond its offset. */
  continueWith(definition: ProjectionDefinition, lasting: LastingRun, offset: number): boolean {
    const { committer, log, engine, feed } = this.#parts;
    const watch = this.#projector().watchOf(definition);
    if (watch?.hasEnded !== false || feed.closed || log.head !== offset || committer.pending.length > 0) return false;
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
        `as ${offset === undefined ? 'the log records' : `batch ${offset} has shown`}. ${DURABLE_ADVICE}`;
      const fields = { table, projection: owner.name, ...(offset !== undefined && { offset }) };
      throw new MemoirError('ProjectionStale', message, { reason: 'HiddenState', ...fields });
    }
  };

  #add(definition: ProjectionDefinition, offset: number | undefined): void {
    this.#found.set(definition, offset);
    this.#refused.update(this.#check);
  }

  /** Takes the records of a batch, or all. Another process may have written them. */
  #load(batch: AnyBatch | undefined): void {
    const { log, metadata } = this.#parts;
    for (const definition of this.#projector().definitionsAt(log.head)) {
      if (definition.pipeline === undefined) continue;
      const sequence = hiddenStateSequence(definition.name);
      const value = batch === undefined ? (metadata.sequences.get(sequence) ?? 0) : batch.sequences![sequence];
      if (value === undefined) continue;
      if (this.#due.get(sequence) === value) this.#due.delete(sequence);
      if (this.#found.get(definition) !== undefined) continue;
      if (value === recordOf(definition)[1]) this.#add(definition, undefined);
      else if (this.#found.delete(definition)) this.#refused.update(this.#check);
    }
  }

  #flush(): void {
    const { metadata, feed } = this.#parts;
    const isMissing = ([sequence, value]: SequenceEntry) => value !== 0 && metadata.sequences.get(sequence) !== value;
    if (!feed.closed && [...this.#due].some(isMissing)) this.#appendBatch?.();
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
    const start = this.#handovers.get(definition) ?? { offset: 0, inputs: 0 };
    if (log.floor > start.offset + 1 || log.head !== offset - 1) return false;
    let count = start.inputs;
    for (let at = start.offset + 1; at < offset && count <= inputs; at++) count += inputsIn(definition, log.at(at));
    return count === inputs;
  }
}

function recordOf({ name, version, ownCode }: ProjectionDefinition): SequenceEntry {
  return [hiddenStateSequence(name), 1 + digestOf([version, ownCode.map(codeOf)])];
}
