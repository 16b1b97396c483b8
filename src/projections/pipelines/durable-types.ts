import type { MonoTypeOperatorFunction, Observable, OperatorFunction } from 'rxjs';

/** The option of every durable operator. */
export interface DurableOptions<A> {
  /** Returns the key of a value, as plain data. Each key has its own state. Default: one state for all values. */
  readonly per?: (value: A) => unknown;
}

/** What the function of `durable.step` returns. */
export interface DurableStep<S, B> {
  /** The next state. Undefined deletes the state. */
  readonly state: S | undefined;
  /** The values to emit. Default: none. */
  readonly emit?: readonly B[];
}

/**
 * RxJS operators that keep their state in a table, so that it commits with the batch and survives a restart. A
 * pipeline with `durable: true` gets them as `durable`.
 *
 * - The name identifies the state, and must be unique in the pipeline. Raise `version` when you change it.
 * - A state must be plain data, without Maps, Sets and instances of classes. An operator reads a copy. Except in
 *   `scan`, its properties are sorted by name. Each change logs the whole state, so prefer `per` to one large state.
 * - Several branches can subscribe to an operator, and its state still changes once for each value.
 * - Values that arrive during the subscription, as from `startWith`, give the state until one is stored.
 * - An operator cannot start within a batch, as inside `mergeMap`. Use `per` instead of `groupBy`.
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { ofType, pipeline, put } from 'memoir/folds';
 * import { map } from 'rxjs';
 *
 * const events = { PriceSet: t.strict({ cents: t.number }), Ordered: t.strict({ id: t.string, count: t.number }) };
 * const billing = pipeline({
 *   name: 'billing',
 *   events,
 *   tables: { bills: table(t.strict({ id: t.string, cents: t.number }), { primaryKey: 'id' }) },
 *   durable: true,
 *   pipe: ({ events, saved, durable }) =>
 *     events.pipe(
 *       ofType('Ordered'),
 *       durable.withLatestFrom('price', events.pipe(ofType('PriceSet'))),
 *       map(([order, price]) => put(saved.bills, { id: order.data.id, cents: order.data.count * price.data.cents })),
 *     ),
 * });
 * const store = createStore({ events, projections: [billing] });
 * store.transact((tx) => tx.emit('PriceSet', { cents: 250 }));
 * store.transact((tx) => tx.emit('Ordered', { id: 'o1', count: 2 }));
 * console.log(store.now().bills.get('o1')); // { id: 'o1', cents: 500 }
 * ```
 */
export interface DurableOperators {
  /**
   * As `scan` with a seed: emits each new state. The accumulator gets a copy, which it may change, with its properties
   * in their order. An object that it holds twice stays one. With `per`, the index counts the values of each key.
   *
   * If the accumulator returns its state, a part of it, or the same constant again, `===` holds for that value in
   * `pairwise` and in the `equals` of `distinctUntilChanged`. While the state is the seed, it is the seed object
   * itself. The accumulator then runs twice for each input, as it does when it returns another object that equals its
   * state.
   */
  readonly scan: <A, S>(
    name: string,
    accumulator: (state: S, value: A, index: number) => S,
    seed: S,
    options?: DurableOptions<A>,
  ) => OperatorFunction<A, S>;

  /** As `pairwise`: emits the previous and the current value, from the second value on. */
  readonly pairwise: <A>(name: string, options?: DurableOptions<A>) => OperatorFunction<A, [A, A]>;

  /**
   * As `distinctUntilChanged`: drops a value that equals the last one emitted. Without `equals`, it compares objects by
   * structure, since a stored object has no identity.
   */
  readonly distinctUntilChanged: <A>(
    name: string,
    options?: DurableOptions<A> & { readonly equals?: (previous: A, current: A) => boolean },
  ) => MonoTypeOperatorFunction<A>;

  /**
   * As `withLatestFrom`: pairs each value with the latest value of `other`, and drops it if there is none yet. With
   * `per`, it takes the latest for which `otherPer` has returned the same key.
   */
  readonly withLatestFrom: <A, B>(
    name: string,
    other: Observable<B>,
    keys?: { readonly per: (value: A) => unknown; readonly otherPer: (value: B) => unknown },
  ) => OperatorFunction<A, [A, B]>;

  /**
   * The general form. `next` gets a copy of the state, or undefined if there is none, and returns the next state and
   * the values to emit. Only this operator can delete a state.
   */
  readonly step: <A, S, B = never>(
    name: string,
    next: (state: S | undefined, value: A) => DurableStep<NoInfer<S>, B>,
    options?: DurableOptions<A>,
  ) => OperatorFunction<A, B>;
}
