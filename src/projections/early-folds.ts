// Lets a body read its own events in a projection that reads no tables. Each read first folds the events that the body
// has emitted since the previous one. These writes are undone after the body, and the batch is folded as usual, so it
// is the same whether or not the body has read. See docs/design/transactions.md#rules-for-writes.

import type { OutcomeRules } from '../core/outcome-rules.js';
import type { AnyChange, AnyEvent } from '../log/batch.js';
import type { EarlyFolds, FoldingBody } from '../txn/transaction-hooks.js';
import type { OpenTransaction } from '../txn/transaction.js';
import type { PipelineRun } from './definition/pipeline-contract.js';
import type { Projector } from './projector.js';
import { foldInMode, type Folds, type Runnable } from './run-folds.js';

type Body = FoldingBody<OpenTransaction>;

/** How far one projection has folded the events of a body. */
interface Progress {
  /** Has the same `tx` and the same subscription for all reads, so that they add up to one batch. */
  folds: Folds | undefined;
  events: number;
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

  constructor(projector: Projector, rules: OutcomeRules, body: Body) {
    this.#projector = projector;
    this.#rules = rules;
    this.#body = body;
  }

  catchUp(table: string): boolean {
    const one = this.#projector.writerOf(table);
    // A fold sees its sources as they are after the body.
    if (one === undefined || one.definition.sources.size > 0 || this.#rules.version < 2) return false;
    const progress = this.#progress.getOrInsertComputed(one, noProgress);
    if (progress.failure !== undefined) throw progress.failure.error;
    const { events = [] } = this.#body;
    const waiting = events.slice(progress.events);
    progress.events = events.length;
    if (waiting.some(({ type }) => one.definition.events.has(type))) this.#fold(one, progress, waiting);
    return true;
  }

  hasFolded(table: string): boolean {
    return this.#progress.get(this.#projector.writerOf(table)!)?.folds !== undefined;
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

  #fold(one: Runnable, progress: Progress, events: readonly AnyEvent[]): void {
    try {
      this.#body.foldEarly((tx) => {
        progress.folds ??= this.#foldsFor(one, tx);
        foldInMode(progress.folds, tx, NO_CHANGES, events, this.#projector.guard);
      });
    } catch (error) {
      progress.failure = { error };
      throw error;
    }
  }

  #foldsFor(one: Runnable, tx: OpenTransaction): Folds {
    const { definition, label, scope, flatEvents, copiers } = one;
    const context = one.contextOf(tx, this.#body);
    const pipeline = definition.pipeline && this.#takeRun(one);
    return { definition, contextOf: () => context, label, scope, pipeline, flatEvents, copiers };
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

function noProgress(): Progress {
  return { folds: undefined, events: 0, failure: undefined };
}
