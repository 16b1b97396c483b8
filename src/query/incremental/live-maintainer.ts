import { plainToJson } from '../../codecs/values/plain-json.js';
import type { AnyBatch } from '../../log/batch.js';
import type { SafeSink } from '../../log/streams/safe-sink.js';
import { MemoirError } from '../../platform/errors.js';
import { MAINTAINER } from '../../projections/views/live/maintainer.js';
import type { Equality, Maintainer, MaintainerHost, Stamped } from '../../projections/views/live/maintainer.js';
import type { Selection } from '../checked-query.js';
import { Run } from '../engine/run.js';
import { LiveResult, type Observer, type Surroundings } from './live-result.js';
import { Router } from './router.js';
import { Step } from './step.js';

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

/**
 * The live queries of a store that are data. For each batch, it routes the changes to the results that they can affect,
 * updates all of these, and only then calls subscribers, which may write, subscribe or change the schema.
 */
class LiveMaintainer implements Maintainer {
  readonly #host: MaintainerHost;
  readonly #surroundings: Surroundings;
  readonly #results = new Set<LiveResult>();
  /** The result that a new subscriber can share, by key. */
  readonly #shared = new Map<unknown, LiveResult>();
  #created = 0;
  /** The batch that was delivered last, and the results that it may change. */
  #offset = 0;
  #scheduled = new Set<LiveResult>();

  constructor(host: MaintainerHost) {
    this.#host = host;
    const schedule = (result: LiveResult): boolean => {
      if (result.offset >= this.#offset) return false;
      this.#scheduled.add(result);
      return true;
    };
    this.#surroundings = { router: new Router(), development: host.development, schedule };
  }

  subscribe(query: object, sink: SafeSink<Stamped<unknown>>, equal: Equality<never>): () => void {
    const { selection, observe } = (query as { readonly [SUBJECT]: Subject })[SUBJECT];
    const observer = observe(sink, equal);
    const { head } = this.#host.log;
    const key = keyOf(selection);
    const known = this.#shared.get(key);
    // A result lags while a subscriber writes. The new subscriber must see that write.
    const isCurrent = known !== undefined && Math.max(known.offset, this.#offset) === head;
    const result = isCurrent ? known : new LiveResult(key, selection, this.#created++);
    result.observers.add(observer);
    if (!isCurrent) {
      this.#results.add(result);
      this.#shared.set(key, result);
      this.#start(result);
    }
    notify(observer, result, head);
    return () => {
      result.observers.delete(observer);
      if (result.observers.size === 0) this.#remove(result);
    };
  }

  deliver({ offset, changes }: AnyBatch): void {
    this.#offset = offset;
    if (this.#results.size === 0) return;
    const before = this.#host.viewAt(offset - 1);
    // An erasure has overtaken the delivery, and may have changed this batch too.
    if (before === undefined) return this.#restart([...this.#results].filter((result) => result.offset < offset));
    const step = new Step(changes, new Run(before), new Run(this.#host.viewAt(offset)!));
    for (const change of changes) this.#surroundings.router.route(change.table, change, step);
    if (this.#scheduled.size === 0) return;
    const results = [...this.#scheduled].sort((a, b) => a.order - b.order);
    this.#scheduled = new Set();
    for (const result of results) this.#update(result, step);
    for (const result of results) notifyAll(result);
  }

  reset(): void {
    this.#offset = 0;
    this.#restart([...this.#results]);
  }

  #restart(results: readonly LiveResult[]): void {
    for (const result of results) this.#start(result);
    for (const result of results) notifyAll(result);
  }

  #start(result: LiveResult): void {
    const { head } = this.#host.log;
    this.#host.countRun();
    try {
      result.start(this.#surroundings, new Run(this.#host.viewAt(head)!), head);
    } catch (error) {
      this.#fail(result, error);
    }
  }

  #update(result: LiveResult, step: Step): void {
    this.#host.countRun();
    try {
      result.update(step, this.#offset);
    } catch (error) {
      // The tables of a projection cannot be read in the state before some rebuilds and erasures.
      if (error instanceof MemoirError && error.code === 'ProjectionStale') this.#start(result);
      else this.#fail(result, error);
    }
  }

  #fail(result: LiveResult, error: unknown): void {
    result.failure = { error };
    this.#remove(result);
  }

  #remove(result: LiveResult): void {
    result.stop();
    this.#results.delete(result);
    if (this.#shared.get(result.key) === result) this.#shared.delete(result.key);
  }
}

/** Queries with equal keys share one result. The text of a custom test does not say what it does. */
function keyOf(selection: Selection): unknown {
  const text = plainToJson(selection);
  return text.includes('"kind":"custom"') ? selection : text;
}

function notifyAll(result: LiveResult): void {
  for (const observer of Array.from(result.observers))
    if (result.observers.has(observer)) notify(observer, result, result.offset);
}

function notify(observer: Observer, result: LiveResult, offset: number): void {
  if (result.failure !== undefined) return observer.error(result.failure.error);
  try {
    observer.next(result, offset);
  } catch (error) {
    observer.error(error);
  }
}
