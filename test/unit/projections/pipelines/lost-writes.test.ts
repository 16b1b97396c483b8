import { put, remove, scanBy } from 'memoir/folds';
import { map, merge, mergeMap, of, retry, take, tap, throttleTime } from 'rxjs';
import { expect, it } from 'vitest';

import { keyed, paymentStore, totalsOf, type Pipe } from '../../../support/stores/payment-pipelines.js';

const fail = (): never => {
  throw new Error('broken');
};

it.each<[string, Pipe]>([
  ['used setInterval', (input) => keyed(input).pipe(throttleTime(5))],
  ['used setInterval', (input) => keyed(input).pipe(tap(fail), retry({ delay: 5 }))],
  ['subscribed to its input', (input) => keyed(input).pipe(tap(fail), retry({ delay: () => Promise.resolve() }))],
  ['put for totals without emitting', (input) => keyed(input).pipe(tap(({ row }) => put(input.saved.totals, row!)))],
  ['remove for totals without emitting', (input) => keyed(input).pipe(tap(() => remove(input.saved.totals, 'a')))],
])('a pipeline stops in production, case %#: %s', async (message, pipe) => {
  const { store, pay } = paymentStore({ mode: 'production' });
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
