import { pipeline, put } from 'memoir/folds';
import { checkPipeline } from 'memoir/testing';
import { distinct, map, scan } from 'rxjs';
import { describe, expect, it } from 'vitest';

import {
  counted,
  onlyAt,
  payments,
  paymentStore,
  restartSearch,
  seeded,
  tables,
  totalsOf,
  unseeded,
  users,
  type Pipe,
} from '../../../support/stores/payment-pipelines.js';

function storeWith(...sums: readonly number[]) {
  const { store, pay } = paymentStore();
  for (const sum of sums) pay('ada', sum);
  return store;
}

const hidden = { code: 'HiddenState', reason: 'HiddenState', projection: 'totals', offset: 2 };

describe('check() of a pipeline', () => {
  /** Commits each payment after a rollback, so that no transaction can check it. */
  function uncheckedStore(pipe: Pipe, ...sums: readonly number[]) {
    const { store, pay } = paymentStore({ projections: [totalsOf(pipe)] });
    for (const sum of sums) {
      restartSearch(store);
      pay('ada', sum);
    }
    return store;
  }

  it('names the first batch and row that a resume changes, even if the final rows agree', () => {
    const store = uncheckedStore(unseeded, 1, -1, 5);
    expect(() => store.check()).toThrow(expect.objectContaining({ ...hidden, key: ['ada'] }) as Error);
    expect(() => store.check()).toThrow('if it resumes before batch 2, totals "ada" differs in sum');
  });

  it('finds state that shows only after 100,000 inputs', () => {
    const { store, pay } = paymentStore({ projections: [totalsOf(onlyAt(100_001))] });
    for (const length of [50_000, 50_000, 1]) pay('ada', ...Array.from({ length }, () => 1));
    expect(() => store.check()).toThrow(expect.objectContaining({ ...hidden, offset: 3 }) as Error);
  });
});

describe('checkPipeline', () => {
  it('returns the rows of a pipeline that resumes, and leaves no subscription', async () => {
    const { definition, subscriptions } = counted(seeded);
    expect(await checkPipeline(storeWith(1, 2), definition)).toEqual({ totals: [{ user: 'ada', sum: 3 }] });
    expect(subscriptions.open).toBe(0);
  });

  it.each<[string, Pipe]>([
    [
      'writes',
      (input) =>
        payments(input).pipe(
          distinct(({ user }) => user),
          map((row) => put(input.saved.totals, row)),
        ),
    ],
    [
      'fails',
      (input) =>
        payments(input).pipe(map((row, i) => put(input.saved.totals, row.sum === i + 1 ? row : ({} as never)))),
    ],
  ])('rejects if only the run that resumes %s', async (_, pipe) => {
    await expect(checkPipeline(storeWith(1, 2), totalsOf(pipe))).rejects.toMatchObject(hidden);
  });

  const fromRows = (pipe: Pipe) => pipeline({ name: 'totals', from: 'rows', sources: { users }, tables, pipe });

  it.each([
    ['rows', [['a', 'b']]],
    ['changes of a row', [['a'], ['a']]],
  ])('finds state that a pipeline from rows keeps across %s', async (_, batches) => {
    const store = storeWith(1);
    for (const ids of batches) store.transact((tx) => ids.map((id) => tx.users.put({ id, city: `${store.head}` })));
    const count = fromRows(({ changes, saved }) =>
      changes.pipe(
        scan((n) => n + 1, 0),
        map((sum) => put(saved.totals, { user: 'all', sum })),
      ),
    );
    await expect(checkPipeline(store, count)).rejects.toMatchObject({ reason: 'HiddenState' });
    const copy = fromRows(({ changes, saved }) =>
      changes.pipe(map(({ key }) => put(saved.totals, { user: key, sum: 0 }))),
    );
    expect((await checkPipeline(store, copy)).totals).toHaveLength(batches[0]!.length);
  });

  it('refuses input that has no point to resume at', async () => {
    await expect(checkPipeline(storeWith(1), totalsOf(unseeded))).rejects.toThrow('at least two batches');
  });
});
