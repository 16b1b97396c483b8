// Lets a body read its own events in a projection whose sources it does not change. Each read first folds the events
// that the body has emitted since the previous one. These writes are undone after the body, and the batch is folded as
// usual, so it is the same whether or not the body has read. See docs/design/transactions.md#rules-for-writes.

import type { OutcomeRules } from '../core/outcome-rules.js';
import type { AnyChange, AnyEvent } from '../log/batch.js';
import type { EarlyFolds, FoldingBody } from '../txn/transaction-hooks.js';
import { SeededValues } from '../txn/seeded-values.js';
import type { OpenTransaction } from '../txn/transaction.js';
import { changeOf } from '../txn/writes/row-change.js';
import { upstreamOf } from './building/projection-versions.js';
import type { PipelineRun } from './definition/pipeline-contract.js';
import { hasInput } from './definition/projection.js';
import { refuseChangedSources } from './pending-input.js';
import type { Projector } from './projector.js';
import { foldGuarded, type Folds, type Runnable } from './run-folds.js';

type Body = FoldingBody<OpenTransaction>;

/** How far one projection has folded the events of a body. */
interface Progress {
  /** Has the same `tx` and the same subscription for all reads, so that they add up to one batch. */
  folds: Folds | undefined;
  events: number;
  /** What it has written for the changes from before the body. */
  changes: readonly AnyChange[];
  /** The error of a fold. Its rows are incomplete since, so each later read throws it, too. */
  failure: { readonly error: unknown } | undefined;
}

const NO_CHANGES: readonly AnyChange[] = [];

/** The unused run of each pipeline. Creating one takes longer than most transactions. */
const spareRuns = new WeakMap<Runnable, PipelineRun>();

export class BodyFolds implements EarlyFolds {
  readonly #projector: Projector;
  readonly #rules: OutcomeRules;
  readonly #body: Body;
  readonly #progress = new Map<Runnable, Progress>();
  /** The tables of projections with sources in which the body has read its own events. */
  readonly #read = new Set<string>();

  constructor(projector: Projector, rules: OutcomeRules, body: Body) {
    this.#projector = projector;
    this.#rules = rules;
    this.#body = body;
  }

  catchUp(table: string): boolean {
    const one = this.#projector.writerOf(table);
    if (one === undefined || this.#rules.version < 2) return false;
    if (one.definition.sources.size > 0) {
      const hasEvents = one.definition.events.keys().some((type) => this.#body.hasEmitted(type));
      if (!hasEvents || this.#rules.version < 3) return false;
      refuseChangedSources(this.#projector.definitions, table, this.#body);
      this.#read.add(table);
    }
    const progress = this.#progressOf(one);
    const { events = [] } = this.#body;
    const waiting = events.slice(progress.events);
    progress.events = events.length;
    if (waiting.some(({ type }) => one.definition.events.has(type))) this.#fold(one, progress, NO_CHANGES, waiting);
    return true;
  }

  hasFolded(table: string): boolean {
    return this.#progress.get(this.#projector.writerOf(table)!)?.folds !== undefined;
  }

  checkSources(): void {
    for (const table of this.#read) refuseChangedSources(this.#projector.definitions, table, this.#body);
    this.#read.clear();
  }

  end(): void {
    for (const [one, { folds, failure }] of this.#progress) {
      const run = folds?.pipeline;
      if (run === undefined) continue;
      const isUsable = failure === undefined && run.isSubscribed;
      run.unsubscribe();
      if (isUsable) spareRuns.set(one, run);
    }
    this.#progress.clear();
  }

  /** @throws the error of an earlier fold */
  #progressOf(one: Runnable): Progress {
    const progress = this.#progress.get(one) ?? this.#start(one);
    if (progress.failure !== undefined) throw progress.failure.error;
    return progress;
  }

  /** The batch folds its changes before its events. Some changes precede the body, such as those of expired rows. */
  #start(one: Runnable): Progress {
    const { definition } = one;
    let changes = definition.sources.size === 0 ? NO_CHANGES : this.#body.earlierChanges();
    for (const { tables } of changes.length === 0 ? [] : upstreamOf(this.#projector.definitions, [definition])) {
      const upstream = this.#projector.writerOf(tables.keys().next().value!);
      if (upstream !== undefined) changes = changes.concat(this.#progressOf(upstream).changes);
    }
    const progress: Progress = { folds: undefined, events: 0, changes: NO_CHANGES, failure: undefined };
    this.#progress.set(one, progress);
    if (hasInput(definition, { changes, events: [] })) this.#fold(one, progress, changes, []);
    return progress;
  }

  #fold(one: Runnable, progress: Progress, changes: readonly AnyChange[], events: readonly AnyEvent[]): void {
    try {
      this.#body.foldEarly((tx) => {
        const { savepoint } = tx.engine;
        progress.folds ??= this.#foldsFor(one, tx);
        foldGuarded(progress.folds, tx, changes, events, this.#projector.guardLevel);
        if (changes.length > 0) progress.changes = tx.engine.changes(changeOf, savepoint);
      });
    } catch (error) {
      progress.failure = { error };
      throw error;
    }
  }

  #foldsFor(one: Runnable, tx: OpenTransaction): Folds {
    const { definition, label, scope, copiers } = one;
    const context = one.contextOf(tx, this.#body);
    const pipeline = definition.pipeline && this.#takeRun(one);
    // The context refuses to draw a number for a batch that is only provisional.
    const batchValues =
      this.#body.isProvisional === true ? context : new SeededValues(tx.offset, tx.at, definition.name);
    return { definition, contextOf: () => context, label, batchValues, scope, pipeline, copiers };
  }

  #takeRun(one: Runnable): PipelineRun {
    const spare = spareRuns.get(one);
    spareRuns.delete(one);
    if (spare !== undefined) return spare;
    // The subscription that writes the batch reports the same errors.
    const run = one.definition.pipeline!.newRun('build', { rules: this.#rules, onError: () => {} });
    run.onFailure = () => spareRuns.delete(one);
    return run;
  }
}
