import { put, remove, scanBy } from 'memoir/folds';
import { catchError, EMPTY, map, merge, mergeMap, of, retry, take, tap, throttleTime } from 'rxjs';
import { describe, expect, it } from 'vitest';

import { olderRules } from '../../../support/stores/older-rules.js';
import { keyed, payments, paymentStore, totalsOf, type Pipe } from '../../../support/stores/payment-pipelines.js';

const fail = (): never => {
  throw new Error('broken');
};

it.each<[string, Pipe]>([
  ['used setInterval', (input) => keyed(input).pipe(throttleTime(5))],
  ['used setInterval', (input) => keyed(input).pipe(tap(fail), retry({ delay: 5 }))],
  ['did not complete', (input) => keyed(input).pipe(tap(fail), retry({ delay: () => Promise.resolve() }))],
  ['put for totals without emitting', (input) => keyed(input).pipe(tap(({ row }) => put(input.saved.totals, row!)))],
  ['remove for totals without emitting', (input) => keyed(input).pipe(tap(() => remove(input.saved.totals, 'a')))],
])('a pipeline stops, case %#: %s', async (message, pipe) => {
  const { store, pay } = paymentStore();
  const original = setInterval;
  pay('ada', 1, 2);
  await expect(store.project(totalsOf(pipe))).rejects.toThrow(message);
  expect(setInterval).toBe(original);
});

it.each([1, 9])('scanBy applies a synchronous source once per event if a branch uses take(%i)', async (count) => {
  const { store, pay } = paymentStore();
  pay('ada', 0, 0);
  const pipe: Pipe = ({ events, saved }) => {
    const rows = of(1, 2).pipe(
      scanBy(
        saved.totals,
        () => 'all',
        (row, n) => ({ user: 'all', sum: (row?.sum ?? 0) + n }),
      ),
    );
    const copies = rows.pipe(map(({ row }) => put(saved.totals, { ...row!, user: 'copy' })));
    return events.pipe(mergeMap(() => merge(rows.pipe(take(count)), copies)));
  };
  expect([...(await store.project(totalsOf(pipe))).now().totals.scan()].map(({ sum }) => sum)).toEqual([6, 6]);
});

describe('writes that are created before any is emitted', () => {
  /** Adds each payment twice. A payment of 0 deletes the total, and then adds 1. */
  const twice: Pipe = (input) => {
    const { totals } = input.saved;
    const add = (user: string, sum: number) => put(totals, { user, sum: (totals.get(user)?.sum ?? 0) + sum });
    return payments(input).pipe(
      mergeMap(({ user, sum }) =>
        sum === 0 ? [remove(totals, user), add(user, 1)] : [add(user, sum), add(user, sum)],
      ),
    );
  };

  function totalsAfter(options: object) {
    const { store, pay } = paymentStore({ ...options, projections: [totalsOf(twice)] });
    return [2, 3, 0].map((sum) => pay('ada', sum) && store.now().totals.get('ada')?.sum);
  }

  it('all count', () => {
    expect(totalsAfter({})).toEqual([4, 10, 1]);
  });

  it('all count in the background', async () => {
    const { store, pay } = paymentStore();
    pay('ada', 2, 3);
    expect((await store.project(totalsOf(twice))).now().totals.get('ada')?.sum).toBe(10);
  });

  it('read the old row in an entry of 0.12', () => {
    expect(totalsAfter(olderRules({}))).toEqual([2, 5, 6]);
  });

  it('fail the transaction if one is invalid, even if the pipeline catches errors', () => {
    const invalid: Pipe = (input) =>
      payments(input).pipe(
        map(() => put(input.saved.totals, {} as never)),
        catchError(() => EMPTY),
      );
    const { pay } = paymentStore({ projections: [totalsOf(invalid)] });
    expect(() => pay('ada', 1)).toThrow('user is missing');
  });
});
