import { fromEvent, isObservable, lastValueFrom, map, takeUntil, type Observable } from 'rxjs';

import {
  CANCEL,
  describeUnstarted,
  elementsOf,
  isLeft,
  isRight,
  isPlainObject,
  MemoirError,
  showOutline,
  type EventSchemas,
  type Tables,
} from '../../core/facade.js';
import type {
  Block,
  Consumed,
  ConsumeOptions,
  Consumption,
  EffectContext,
  Policy,
  ReadableStore,
} from '../../store/facade.js';
import { checkHandler } from './outcomes.js';

/** A `Task`, a `TaskEither`, an Observable, or the `Either` of work that is already done. */
type Work = (() => Promise<unknown>) | Observable<unknown> | Outcome | readonly Outcome[];
type Outcome = { readonly _tag: 'Left' | 'Right' };

/**
 * Adapts an effect handler that returns a `Task`, a `TaskEither`, an Observable or an `Either`, or a promise of one.
 * The delivery is done when the task resolves or the Observable completes. A `left`, whether returned or emitted,
 * fails the attempt, and `retry.when` receives its value. That includes one in a list or object, as from `forkJoin` or
 * `Promise.all`. A task or an Observable in an array is refused, because the order of running them is your choice.
 *
 * When the context's `signal` aborts, an Observable is unsubscribed, and the delivery stays due. A task cannot be
 * interrupted, so pass the signal to what it calls.
 *
 * A `none` counts as success. It also adapts a handler of `handleMessages`.
 *
 * @example
 * ```ts
 * import { task as T } from 'fp-ts';
 * import * as t from 'io-ts';
 * import { createStore, effects } from 'memoir';
 * import { effectTask } from 'memoir/fp';
 *
 * const events = { Joined: t.strict({ name: t.string }) };
 * const greet = (name: string) => T.fromIO(() => console.log('hello', name)); // hello ada
 * const emails = effects({ name: 'emails', events, on: { Joined: effectTask(({ data }) => greet(data.name)) } });
 * const store = createStore({ events, effects: [emails] });
 * store.transact((tx) => tx.emit('Joined', { name: 'ada' }));
 * await store.effects.idle();
 * ```
 */
export function effectTask<Event, Context extends { readonly signal: AbortSignal } = EffectContext>(
  handler: (event: Event, context: Context) => Work | Promise<Work>,
): (event: Event, context: Context) => Promise<unknown> {
  checkHandler(handler);
  return (event, context) => run(() => handler(event, context), context.signal);
}

/**
 * `store.consume` for a handler that returns work, as described for {@link effectTask}. A `left` stops the consumer,
 * and the store's `onError` receives its value. The `signal` aborts when the consumer is closed or fails. Closing only
 * the store lets the consumer finish the batches that it has received.
 *
 * @example
 * ```ts
 * import { task as T } from 'fp-ts';
 * import * as t from 'io-ts';
 * import { createStore } from 'memoir';
 * import { consumeTasks } from 'memoir/fp';
 *
 * const store = createStore({ events: { Joined: t.strict({ name: t.string }) } });
 * const print = (offset: number) => T.fromIO(() => console.log('batch', offset)); // batch 1
 * consumeTasks(store, ({ offset }) => print(offset), { policy: { buffer: 100 } });
 * store.transact((tx) => tx.emit('Joined', { name: 'ada' }));
 * ```
 */
export function consumeTasks<
  S extends Tables,
  E extends EventSchemas,
  N extends keyof S & string,
  const P extends Policy | Block,
  M extends boolean = false,
>(
  store: ReadableStore<S, E>,
  handler: (item: Consumed<Pick<S, N>, E, P, M>, context: { readonly signal: AbortSignal }) => Work | Promise<Work>,
  options: ConsumeOptions<NoInfer<S>, N, NoInfer<keyof E & string>, P, M, Date>,
): Consumption {
  checkHandler(handler);
  const start = (item: never): Promise<unknown> => {
    const controller = new AbortController();
    const { signal } = controller;
    const done = run(() => handler(item, { signal }), signal);
    return Object.assign(done, { [CANCEL]: () => controller.abort() });
  };
  return store.consume(start as never, options as never);
}

/** Resolves with the last value of the work, so that the store refuses it if that is another task or Observable. */
async function run(handler: () => unknown, signal: AbortSignal): Promise<unknown> {
  const work = await handler();
  if (isLeft(work) || isRight(work)) return valueOf(work);
  if (Array.isArray(work) && checkElements(work).every(isRight)) return elementsOf(work).map(valueOf);
  signal.throwIfAborted();
  if (typeof work === 'function') return valueOf(await (work as () => unknown)());
  if (!isObservable(work)) {
    const message = `the handler must return a Task, an Observable or an Either, got ${showOutline(work)}`;
    throw new MemoirError('OptionInvalid', message);
  }
  // An abort must be an error, because a completion would count as a delivery.
  const aborted = fromEvent(signal, 'abort').pipe(map(() => signal.throwIfAborted()));
  return lastValueFrom(work.pipe(map(valueOf), takeUntil(aborted)), { defaultValue: undefined });
}

/** Unwraps an `Either`, and returns other values unchanged. @throws the value of a `left` */
function valueOf(result: unknown): unknown {
  // oxlint-disable-next-line typescript/only-throw-error -- `retry.when` and `onError` get the program's own value
  if (isLeft(result)) throw result.left ?? new Error('the handler failed with an empty Left');
  if (Array.isArray(result)) checkElements(result);
  if (isRight(result)) return result.right;
  // `forkJoin` and `sequenceS` collect results in an object.
  if (isPlainObject(result)) elementsOf(Object.values(result)).filter(isLeft).forEach(valueOf);
  return result;
}

/** Returns the elements. @throws the value of a `left`; `OptionInvalid` for work that has not started */
function checkElements(array: readonly unknown[]): readonly unknown[] {
  const elements = elementsOf(array);
  elements.forEach(valueOf);
  const work = elements.map(describeUnstarted).find(Boolean);
  if (work === undefined) return elements;
  const message = `the handler produced an array with ${work}. Combine the elements with sequenceArray or forkJoin`;
  throw new MemoirError('OptionInvalid', message);
}
