import { detached } from '../../core/facade.js';

import type { Observer } from 'rxjs';

/** A value with its observers, as a `BehaviorSubject` of RxJS is, which would add a kilobyte to a page. */
export class LiveValue<A> {
  readonly #observers = new Set<Observer<A>>();
  #end: ((observer: Observer<A>) => void) | undefined;

  constructor(public value: A) {}

  /** Emits the value at once, unless it has ended. Returns the function that unsubscribes. */
  subscribe(observer: Observer<A>): () => void {
    if (this.#end !== undefined) this.#end(observer);
    else {
      this.#observers.add(observer);
      observer.next(this.value);
    }
    return () => void this.#observers.delete(observer);
  }

  next(value: A): void {
    this.value = value;
    // An observer that is added meanwhile has the value already.
    for (const observer of Array.from(this.#observers)) detached(() => observer.next(value));
  }

  /** @param end tells an observer why no value follows */
  end(end: (observer: Observer<A>) => void = (observer) => observer.complete()): void {
    this.#end ??= end;
    const observers = Array.from(this.#observers);
    this.#observers.clear();
    detached(() => observers.forEach(end));
  }
}
