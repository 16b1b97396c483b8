import { detached } from '../../core/facade.js';

import type { Observer } from 'rxjs';

/** A minimal `BehaviorSubject`. The one from RxJS would add a kilobyte to the browser bundle. */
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
    // Iterate over a copy: an observer that subscribes during the loop gets the value from `subscribe`.
    for (const observer of Array.from(this.#observers)) detached(() => observer.next(value));
  }

  /** Ends all subscriptions. @param end signals completion or an error to each observer */
  end(end: (observer: Observer<A>) => void = (observer) => observer.complete()): void {
    this.#end ??= end;
    const observers = Array.from(this.#observers);
    this.#observers.clear();
    detached(() => observers.forEach(end));
  }
}
