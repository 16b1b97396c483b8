// What a store does once it has found state in the operators of a pipeline.
import { createStore, type MemoirError } from 'memoir';
import { count, groupBy } from 'memoir/folds';
import { serve } from 'memoir/server';
import { filter, firstValueFrom, tap } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';

import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { authenticate } from '../../../support/servers/served-bank.js';
import { callerOf } from '../../../support/servers/served-desk.js';
import {
  events,
  keyed,
  onlyAt,
  paymentStore,
  restartSearch,
  totalsOf,
  unseeded,
  users,
} from '../../../support/stores/payment-pipelines.js';

const failed = { code: 'ProjectionFailed', reason: 'HiddenState', projection: 'totals' };
const refused = { code: 'ProjectionStale', reason: 'HiddenState' };
const ones = (length: number) => Array.from({ length }, () => 1);

describe('hidden state', () => {
  it('fails the transaction and each later one with input, and leaves the earlier rows readable', () => {
    const { store, pay, errors } = paymentStore({ projections: [totalsOf(unseeded)] });
    pay('ada', 3);
    for (const user of ['ada', 'ada', 'bob']) {
      const error = errorOf(() => pay(user, 4));
      expect(error).toMatchObject({ ...failed, offset: 2 });
      expect(error.message).toMatch(/`durable: true`.*durable\.scan, durable\.pairwise/);
    }
    store.transact(() => {}, { meta: { note: 'no input' }, evenEmpty: true });
    expect([store.head, store.now().totals.get('ada')?.sum, errors]).toEqual([2, 3, []]);
  });

  it('names the row only in the first error, which an erasure cannot reach', () => {
    const { pay } = paymentStore({ projections: [totalsOf(unseeded)] });
    pay('Lovelace', 3);
    const [first, second] = [1, 2].map(() => errorOf(() => pay('Lovelace', 4))) as [MemoirError, MemoirError];
    expect([first.message.includes('Lovelace'), second.message.includes('Lovelace')]).toEqual([true, false]);
    expect(second.cause).toBeUndefined();
  });

  /** A store that has committed the wrong total 4, and has then found the state. */
  function withWrongRow() {
    const totals = totalsOf(unseeded);
    const bySum = groupBy({ name: 'bySum', of: totals.tables, by: 'sum', measures: { n: count() } });
    const errors: unknown[] = [];
    const onError = (error: unknown) => void errors.push(error);
    const store = createStore({ tables: { users }, events, projections: [totals, bySum], onError });
    const pay = (sum: number) => store.transact((tx) => tx.emit('Paid', { user: 'ada', sum }));
    pay(3);
    restartSearch(store);
    pay(4);
    return { store, pay, errors, totals, find: () => expect(errorOf(() => pay(5))).toMatchObject(failed) };
  }

  it('makes each read of the pipeline and its readers throw, if a batch was not checked', async () => {
    const { store, errors, find } = withWrongRow();
    const live: unknown[] = [];
    const push = (value: unknown) => void live.push(value);
    store.live((db) => db.totals.get('ada')?.sum).subscribe({ next: push, error: push });
    expect(store.now().totals.size).toBe(1);
    find();
    for (const table of ['totals', 'bySum'] as const) {
      const reads = [
        () => store.now()[table].size,
        () => store.read((db) => db[table].size),
        () => store.asOf(1)[table].size,
        () => store.transact((tx) => tx[table].size),
      ];
      for (const read of reads) expect(errorOf(read)).toMatchObject({ ...refused, table, projection: table });
    }
    expect(errorOf(() => store.history('totals', 'ada'))).toMatchObject(refused);
    await expect(store.transactAsync((tx) => Promise.resolve(tx.totals.size))).rejects.toMatchObject(refused);
    expect([store.now().users.size, live, errors]).toMatchObject([0, [4, refused], [{ reason: 'HiddenState' }]]);
  });

  it('is refused by a diff and by streams that select the table, but not by those of whole batches', async () => {
    const { store, find } = withWrongRow();
    find();
    for (const options of [{}, { tables: ['bySum'] }] as const)
      expect(errorOf(() => store.diff(0, 2, options))).toMatchObject(refused);
    expect(store.diff(0, 2, { tables: ['users'] })).toEqual([]);
    for (const selected of [{ tables: ['totals'] }, { tables: ['bySum'] }, { kinds: ['insert'] }] as const) {
      await expect(store.follow({ from: 1, ...selected }).next()).rejects.toMatchObject(refused);
      await expect(firstValueFrom(store.changes({ from: 1, ...selected }))).rejects.toMatchObject(refused);
    }
    for (const options of [{}, { events: ['Paid'] }, { tables: ['totals'], erasures: 'replicate' }] as const)
      expect(await store.follow({ from: 2, ...options }).next()).toMatchObject({ value: { offset: 2 } });
  });

  it('ends a subscription before a batch with such rows', async () => {
    const { store, find } = withWrongRow();
    find();
    const batches = store.changes({ from: 1, tables: ['totals'], after: undefined });
    await expect(
      firstValueFrom(
        batches.pipe(
          tap(({ ack }) => ack()),
          filter(({ changes }) => changes.length > 0),
        ),
      ),
    ).rejects.toMatchObject(refused);
  });

  it('is refused by a server, which also ends the sync streams that have the rows', async () => {
    const { store, find } = withWrongRow();
    const handler = serve(store, { authenticate, access: { totals: { read: () => true, past: true } } });
    onTestFinished(() => handler.close());
    const { read, follow, sync } = callerOf(handler, 'ada');
    const running = await sync([{ from: 'totals' }]);
    expect(JSON.stringify(await running.next())).toContain('ada');
    find();
    expect(await running.next()).toMatchObject({ problem: { status: 503 } });
    const lines = await follow('changes?from=1&table=totals');
    await lines.next();
    const answers = [
      await (await sync([{ from: 'totals' }])).next(),
      await lines.next(),
      await read('tables/totals/history?key=ada'),
    ];
    for (const answer of answers) expect(JSON.stringify(answer)).toContain('ProjectionStale');
  });

  it('is refused in background projections too, and fails the build of a fork', async () => {
    const { store, totals, find } = withWrongRow();
    const sums = await store.project(groupBy({ name: 'sums', of: totals.tables, by: 'sum', measures: { n: count() } }));
    find();
    expect(errorOf(() => sums.now().sums.size)).toMatchObject(refused);
    await expect(store.fork()).rejects.toMatchObject(failed);
  });

  it('ends with a corrected pipeline, and not with a rebuild of the same one', async () => {
    const { store, pay, totals, find } = withWrongRow();
    find();
    await expect(store.rebuild(totals)).rejects.toMatchObject(failed);
    expect(errorOf(() => store.now().totals.size)).toMatchObject(refused);
    await store.rebuild(totalsOf(keyed));
    pay(5);
    expect([...store.now().bySum.scan()]).toEqual([{ sum: 12, n: 1 }]);
  });

  it('does not prevent an erasure', async () => {
    const { store, pay } = paymentStore({ projections: [totalsOf(unseeded)] });
    store.transact((tx) => tx.users.put({ id: 'u1', city: 'York' }));
    pay('ada', 3);
    restartSearch(store);
    pay('ada', 4);
    expect(errorOf(() => pay('ada', 5))).toMatchObject(failed);
    await store.erase({ table: 'users', key: 'u1' });
    expect(store.now().users.size).toBe(0);
  });

  it('fails a rebuild, which leaves the present pipeline and its rows', async () => {
    const { store, pay } = paymentStore({ projections: [totalsOf(keyed)] });
    for (const sum of [3, 4]) pay('ada', sum);
    await expect(store.rebuild(totalsOf(unseeded))).rejects.toMatchObject({ ...failed, offset: 2 });
    pay('ada', 5);
    expect(store.now().totals.get('ada')?.sum).toBe(12);
  });

  it('fails a transaction after any number of inputs', () => {
    const { pay } = paymentStore({ projections: [totalsOf(onlyAt(5001))] });
    for (const length of [2000, 2000, 1000]) pay('ada', ...ones(length));
    expect(errorOf(() => pay('ada', 1))).toMatchObject({ ...failed, offset: 4 });
  });
});
