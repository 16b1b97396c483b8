// Keeps the live queries of a store up to date, if they are queries of `memoir/query`. A batch goes through three
// phases, each of which ends before the next begins:
//
//   route    each change goes to the trackers that it may concern, and those schedule their results
//   update   each scheduled result applies the batch, reading the states before and after it
//   notify   the subscribers of these results are called, older results first
//
// Subscribers may write, subscribe or change the schema, which invalidates the views of those two states. That is why
// none is called before all results are updated.
//
// The store must call `deliver` for every batch, in order, and `reset` when it has replaced its state. It must not
// deliver a batch during `subscribe` or another delivery, or reset during a delivery: an observer must get each edit.
// The head of the log may be ahead of the delivered batch.
//
// Subscribers can rely on this:
// - `subscribe` emits the result at the head before it returns, unless it needs a projection that is being rebuilt.
//   Such a result emits nothing until the swap, and is then read again.
// - A result applies a batch at most once. One that was read at the head skips the batches that it already includes.
// - A result that cannot apply a batch, because the state before it is not readable, is read again at the head.
// - Any other error in a result ends it for all its subscribers. An error in a subscriber's `equal` ends only that
//   subscription. Other results are not affected.
// - Subscribers of equal queries share one result, which is dropped when the last of them leaves.

import { plainToJson } from '../../codecs/values/plain-json.js';
import type { AnyBatch } from '../../log/batch.js';
import type { SafeSink } from '../../log/streams/safe-sink.js';
import { MemoirError } from '../../platform/errors.js';
import { runStepsNow } from '../../platform/async/steps.js';
import { MAINTAINER } from '../../engine/views/live/maintainer.js';
import type { Equality, Maintainer, MaintainerHost, Stamped } from '../../engine/views/live/maintainer.js';
import type { Selection } from '../checked-query.js';
import { Run } from '../engine/run.js';
import type { ListEdit } from './list-edit.js';
import { LiveResult, type Observer, type StoreContext } from './live-result.js';
import { Router } from './router.js';
import type { Step } from './step.js';

/** The key of the `Subject` of a query. */
const SUBJECT = Symbol('memoir.subject');

/** What is kept up to date for a query, and what its subscribers get. */
export interface Subject {
  readonly selection: Selection;
  readonly observe: (sink: SafeSink<Stamped<unknown>>, equal: Equality<never>) => Observer;
}

/** The properties by which a store hands a query to its `LiveMaintainer`. */
export function liveMembers(subject: Subject): object {
  return { [MAINTAINER]: LiveMaintainer, [SUBJECT]: subject };
}

class LiveMaintainer implements Maintainer {
  readonly #host: MaintainerHost;
  readonly #router = new Router();
  readonly #context: StoreContext;
  readonly #results = new Set<LiveResult>();
  /** The result that a new subscriber can share, by key. */
  readonly #shared = new Map<unknown, LiveResult>();
  /** The results that wait for the rebuild of a projection, with the error of their last read. */
  readonly #waiting = new Map<LiveResult, unknown>();
  #resultsCreated = 0;
  /** The offset of the batch that was delivered last. */
  #offset = 0;
  /** The results that the batch being routed may change. */
  #scheduled = new Set<LiveResult>();

  constructor(host: MaintainerHost) {
    this.#host = host;
    const schedule = (result: LiveResult): boolean => this.#schedule(result);
    this.#context = { router: this.#router, schedule };
  }

  subscribe(query: object, sink: SafeSink<Stamped<unknown>>, equal: Equality<never>): () => void {
    const { selection, observe } = (query as { readonly [SUBJECT]: Subject })[SUBJECT];
    const observer = observe(sink, equal);
    const { head } = this.#host.log;
    const key = sharingKeyOf(selection);
    const result = this.#sharedAt(key, head) ?? this.#create(key, selection);
    result.observers.add(observer);
    if (!this.#waiting.has(result)) notify(observer, result, head);
    return () => {
      result.observers.delete(observer);
      if (result.observers.size === 0) this.#remove(result);
    };
  }

  deliver(batch: AnyBatch): void {
    this.#offset = batch.offset;
    if (this.#results.size > 0) this.#apply(batch);
    if (this.#waiting.size === 0) return;
    const rebuilt = [...this.#waiting].filter(([, error]) => !this.#host.awaitsRebuild(error));
    this.#restart(rebuilt.map(([result]) => result));
  }

  #apply({ offset, changes }: AnyBatch): void {
    const before = this.#host.viewAt(offset - 1);
    // An erasure ran before this delivery and may have rewritten the batch, so recompute the results.
    if (before === undefined) return this.#restart([...this.#results].filter((result) => result.offset < offset));
    const step = { before: new Run(before), after: new Run(this.#host.viewAt(offset)!) };
    for (const change of changes) this.#router.route(change.table, change, step);
    if (this.#scheduled.size === 0) return;
    const results = [...this.#scheduled].sort((a, b) => a.order - b.order);
    this.#scheduled = new Set();
    const edits = results.map((result) => this.#update(result, step));
    for (const [i, result] of results.entries()) this.#notifyAll(result, edits[i]);
  }

  reset(): void {
    this.#offset = 0;
    this.#restart([...this.#results]);
  }

  /** The shareable result for a key, unless it is behind the head, as happens while a subscriber writes. */
  #sharedAt(key: unknown, head: number): LiveResult | undefined {
    const result = this.#shared.get(key);
    if (result === undefined) return undefined;
    // A result also holds for the delivered batches that did not concern it.
    const validAt = Math.max(result.offset, this.#offset);
    return validAt === head ? result : undefined;
  }

  #create(key: unknown, selection: Selection): LiveResult {
    const result = new LiveResult(key, selection, this.#resultsCreated++);
    this.#results.add(result);
    this.#shared.set(key, result);
    this.#start(result);
    return result;
  }

  /** Returns false if the result already includes the batch that is being routed. */
  #schedule(result: LiveResult): boolean {
    if (result.offset >= this.#offset) return false;
    this.#scheduled.add(result);
    return true;
  }

  #restart(results: readonly LiveResult[]): void {
    for (const result of results) this.#start(result);
    for (const result of results) this.#notifyAll(result);
  }

  #start(result: LiveResult): void {
    const { head } = this.#host.log;
    this.#host.countRun();
    this.#waiting.delete(result);
    try {
      runStepsNow(result.start(this.#context, new Run(this.#host.viewAt(head)!), head));
    } catch (error) {
      this.#waitOrFail(result, error);
    }
  }

  #waitOrFail(result: LiveResult, error: unknown): void {
    try {
      if (!this.#host.awaitsRebuild(error)) throw error;
      result.stop();
      this.#waiting.set(result, error);
    } catch (failure) {
      this.#fail(result, failure);
    }
  }

  #update(result: LiveResult, step: Step): ListEdit | undefined {
    this.#host.countRun();
    try {
      return runStepsNow(result.update(step, this.#offset));
    } catch (error) {
      // Recompute the result if a projection's previous state is unreadable, as after some rebuilds and erasures.
      if (error instanceof MemoirError && error.code === 'ProjectionStale') this.#start(result);
      else this.#fail(result, error);
      return undefined;
    }
  }

  #fail(result: LiveResult, error: unknown): void {
    result.failure = { error };
    this.#remove(result);
  }

  #remove(result: LiveResult): void {
    result.stop();
    this.#results.delete(result);
    this.#waiting.delete(result);
    if (this.#shared.get(result.key) === result) this.#shared.delete(result.key);
  }

  #notifyAll(result: LiveResult, edit?: ListEdit): void {
    if (this.#waiting.has(result)) return;
    // Iterate over a copy, as a subscriber may add or remove others. `subscribe` has already notified new ones.
    for (const observer of Array.from(result.observers))
      if (result.observers.has(observer)) notify(observer, result, result.offset, edit);
  }
}

/** Queries with equal keys share one result. Custom conditions cannot be serialized, so those match by identity. */
function sharingKeyOf(selection: Selection): unknown {
  const text = plainToJson(selection);
  return text.includes('"kind":"custom"') ? selection : text;
}

function notify(observer: Observer, result: LiveResult, offset: number, edit?: ListEdit): void {
  if (result.failure !== undefined) return observer.error(result.failure.error);
  try {
    observer.next(result, offset, edit);
  } catch (error) {
    observer.error(error);
  }
}
