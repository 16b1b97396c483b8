// These are functions because users implement `ReadableStore`, so adding methods to it would break their code.

import type { Observable } from 'rxjs';

import type { Events } from '../codecs/definitions/event-types.js';
import type { Tables } from '../codecs/definitions/table-types.js';
import type { ReadOptions } from '../history/past-types.js';
import { queryWork, type PastWork, type PastWorkOptions } from '../history/read-at.js';
import type { TimelineOptions, TimelinePoint } from '../history/timeline/timeline-types.js';
import type { Position } from '../log/position.js';
import { runSteps, settled, type Steps } from '../platform/async/steps.js';
import { checkOptions, MemoirError, show } from '../platform/errors.js';
import type { View } from '../engine/views/view-types.js';
import type { ViewFacade } from '../engine/views/view.js';
import type { Projection, TablesOf } from '../projections/definition/projection-types.js';
import { internalsOf, PAST } from './internals.js';
import type { StoreWith } from './types/store-with.js';
import type { ReadableStore } from './types/readable-store.js';

/** The option of `readAt` and `timeline` that asks projections which are not deployed. */
export interface WithProjections<P extends readonly Projection[]> {
  /**
   * Projections that are folded from the log for this read, as if the store had always had them. Nothing is written.
   * One with the name of a projection of the store replaces it. Pass the same objects again to continue from their
   * cached states. Default: none.
   *
   * The replacement also applies to the projections that read it. If it drops a table or changes its fields, pass new
   * versions of that table's readers, too. Otherwise, reading them throws `ProjectionStale`. A pipeline works too, if
   * it keeps its state in tables.
   */
  readonly projections?: P;
}

/** The tables of a store, and those of further projections. */
export type TablesWith<S extends Tables, P extends readonly Projection[]> = P extends readonly []
  ? S
  : Omit<S, keyof TablesOf<P>> & TablesOf<P>;

/**
 * Runs a query on the state after a batch, or at a time. It loads only the rows, tables and indexes that the query
 * reads, in time slices.
 *
 * On a shared log, the process first catches up if the Date is at or after its newest batch. If the database is
 * unreachable, the read waits or fails.
 *
 * A primary key lookup is cheap at any age, because the log is indexed. A scan or a count of an old state first loads
 * that table as it was. The store caches such tables, so a second read near the same moment is faster.
 *
 * The function that you pass to `transact` is synchronous, so it cannot await a read of the past. Read the past before
 * the transaction, or use `transactAsync`. Event streams are the exception: a transaction can read them with
 * `tx.stream`, however old their events are.
 *
 * @example
 * ```ts
 * import { createStore, readAt, table } from 'memoir';
 * import { z } from 'zod';
 *
 * const prices = table(z.object({ id: z.string(), cents: z.int() }), { primaryKey: 'id' });
 * const store = createStore({ tables: { prices } });
 * store.transact((tx) => tx.prices.put({ id: 'tea', cents: 300 }));
 * store.transact((tx) => tx.prices.put({ id: 'tea', cents: 350 }));
 * console.log(await readAt(store, 1, (db) => db.prices.get('tea')?.cents)); // 300
 * ```
 *
 * @param query a synchronous function of the view, without side effects: it runs again if it has had to wait for rows
 * @throws (rejects) the errors of `asOf`, `WaitAborted`, `LazyResult`, what the query throws, and `UntrackedRead` if it
 *   reads through the store
 */
export async function readAt<
  S extends Tables,
  E extends Events,
  A,
  const P extends readonly Projection[] = readonly [],
>(
  store: ReadableStore<S, E> | StoreWith<S, E>,
  at: number | Date | Position,
  query: (view: View<TablesWith<S, P>>) => A,
  options: ReadOptions & WithProjections<P> = {},
): Promise<A> {
  checkArguments('readAt', store, query);
  checkOptions('readAt', options, ['signal', 'projections']);
  if (options.projections !== undefined && internalsOf(store)[PAST] === undefined)
    throw new MemoirError('OptionInvalid', 'projections needs the store itself, not a wrapper');
  return (await runSteps(workOnPast(store, at, queryWork(query), { ...options, label: 'readAt()' }))) as A;
}

/**
 * The result of a query through time: at each change, or at intervals. Without `to`, it goes on with new batches until
 * the store closes. It fails with `LineageChanged` after a restore, and after an erasure, then with the reason
 * `HistoryErased`.
 *
 * With `every`, days, weeks, months and years keep their local time when the clocks change. Hours and shorter units are
 * elapsed time. Each point shows the state at its time, so the point of 3 March includes the changes of 2 March. Points
 * do not wait for a slow subscriber.
 *
 * Without `every`, the query runs after each batch that changes something that it has read. For a sum over a large
 * table, use `every`, or read a projection that keeps the sum.
 *
 * @example
 * ```ts
 * import { createStore, table, timeline } from 'memoir';
 * import { z } from 'zod';
 *
 * const tickets = table(z.object({ id: z.string() }), { primaryKey: 'id' });
 * const store = createStore({ tables: { tickets } });
 * for (const id of ['t1', 't2']) store.transact((tx) => tx.tickets.insert({ id }));
 * const sizes = timeline(store, (db) => db.tickets.size, { to: store.head });
 * await sizes.forEach(({ offset, value }) => console.log(offset, value)); // 1 1, then 2 2
 * ```
 *
 * @param query as for `readAt`; it may read only its view, and its result must not depend on `view.offset`
 */
export function timeline<S extends Tables, E extends Events, A, const P extends readonly Projection[] = readonly []>(
  store: ReadableStore<S, E> | StoreWith<S, E>,
  query: (view: View<TablesWith<S, P>>) => A,
  options: TimelineOptions & WithProjections<P> = {},
): Observable<TimelinePoint<A>> {
  checkArguments('timeline', store, query);
  const past = internalsOf(store)[PAST]?.();
  if (past !== undefined) return past.timeline(query, options) as Observable<TimelinePoint<A>>;
  throw new MemoirError('OptionInvalid', 'timeline needs the store itself, not a wrapper');
}

/** As `PastReads.workAt`. A user's wrapper of a store loads its whole state. */
export function* workOnPast<A>(
  store: Pick<ReadableStore<Tables>, 'asOf'>,
  point: number | Date | Position,
  work: PastWork<A>,
  options: PastWorkOptions,
): Steps<A> {
  const past = internalsOf(store)[PAST]?.();
  if (past !== undefined) return yield* past.workAt(point, work, options);
  const { label, signal } = options;
  using view = yield* settled(store.asOf(point, { label, ...(signal && { signal }) }));
  return yield* work(view as unknown as ViewFacade, () => 0);
}

function checkArguments(name: string, store: unknown, query: unknown): void {
  if (typeof (store as Partial<ReadableStore<Tables>> | undefined)?.asOf !== 'function')
    throw new MemoirError('OptionInvalid', `${name} needs a store of memoir as its first argument`);
  if (typeof query !== 'function')
    throw new MemoirError('OptionInvalid', `the query of ${name} must be a function of a view, got ${show(query)}`);
}
