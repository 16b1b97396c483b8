import * as t from 'io-ts';
import { createStore, event, table, type MemoirError, type Store } from 'memoir';
import { ofType, pipeline, put, scanBy, type PipelineOptions } from 'memoir/folds';
import { filter, finalize, groupBy, map, mergeMap, scan } from 'rxjs';

export const users = table(t.strict({ id: t.string, city: t.string }), { primaryKey: 'id' });
export const Payment = t.strict({ user: t.string, sum: t.number });
export const events = {
  Paid: event(Payment, { personal: [] }),
  Left: event(t.strict({ user: t.string }), { personal: [] }),
};
const Total = t.strict({ user: t.string, sum: t.number });
export const tables = { totals: table(Total, { primaryKey: 'user', indexes: { bySum: ['sum'] } }) };

export type Pipe = PipelineOptions<typeof tables, { users: typeof users }, typeof events>['pipe'];

export const totalsOf = (pipe: Pipe) => pipeline({ name: 'totals', sources: { users }, events, tables, pipe });

export const payments = (input: Parameters<Pipe>[0]) =>
  input.events.pipe(
    ofType('Paid'),
    map(({ data }) => data),
  );

export const keyed = (input: Parameters<Pipe>[0]) =>
  payments(input).pipe(
    filter(({ sum }) => sum > 0),
    scanBy(
      input.saved.totals,
      ({ user }) => user,
      (row, { user, sum }) => ({ user, sum: (row?.sum ?? 0) + sum }),
    ),
  );

const grouped =
  (isSeeded: boolean): Pipe =>
  (input) =>
    payments(input).pipe(
      groupBy(({ user }) => user),
      mergeMap((group) =>
        group.pipe(
          scan((total, { sum }) => total + sum, isSeeded ? (input.saved.totals.get(group.key)?.sum ?? 0) : 0),
          map((sum) => put(input.saved.totals, { user: group.key, sum })),
        ),
      ),
    );

export const seeded = grouped(true);
export const unseeded = grouped(false);

/** Writes a row only for the n-th payment of a subscription. */
export const onlyAt =
  (n: number): Pipe =>
  (input) =>
    payments(input).pipe(
      filter((_, index) => index === n - 1),
      map((payment) => put(input.saved.totals, payment)),
    );

/** Rolls back a write to `users`, after which the second subscription is new, and cannot check the next batch. */
export function restartSearch(store: object): void {
  try {
    (store as Store<{ users: typeof users }>).transact((tx) => {
      tx.users.put({ id: 'nobody', city: '' });
      throw new RangeError('rolled back');
    });
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
  }
}

/** A pipeline that counts its subscriptions. */
export function counted(pipe: Pipe) {
  const subscriptions = { started: 0, open: 0 };
  const definition = totalsOf((input) => {
    subscriptions.started++;
    subscriptions.open++;
    return pipe(input).pipe(finalize(() => subscriptions.open--));
  });
  return { definition, subscriptions };
}

interface Options {
  readonly events?: typeof events;
  readonly projections?: readonly ReturnType<typeof totalsOf>[];
  readonly keep?: { readonly batches: number };
}

export function paymentStore(options: Options = {}) {
  const errors: MemoirError[] = [];
  const onError = (error: unknown): void => void errors.push(error as MemoirError);
  const store = createStore({ tables: { users }, events, onError, checkPurity: { every: 1 }, ...options });
  /** Appends one batch, and returns its offset. */
  const pay = (user: string, ...sums: readonly number[]): number => {
    store.transact((tx) => sums.map((sum) => tx.emit('Paid', { user, sum })));
    return store.head;
  };
  return { store, errors, pay };
}
