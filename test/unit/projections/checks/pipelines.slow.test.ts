// The verification looks for state in the operators of a pipeline.
import { createStore, openStore, type MemoirError, type Projection } from 'memoir';
import { pipeline, put } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';
import { filter, map, scan, tap } from 'rxjs';
import { expect, it } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import {
  counted,
  events,
  keyed,
  onlyAt,
  seeded,
  tables,
  totalsOf,
  unseeded,
  users,
  type Pipe,
} from '../../../support/stores/payment-pipelines.js';

const REFUSED = { code: 'ProjectionFailed', reason: 'HiddenState' };
const VERIFIED = { reasons: [], size: 1 };

/** Writes a log with one definition, and opens it with another. Each batch has a payment and changes a user. */
async function reopened(written: Projection, opened = written, batches = 3) {
  const reasons: unknown[] = [];
  const onError = (error: unknown): void => void reasons.push((error as MemoirError).reason);
  const dir = testFolder();
  const options = { tables: { users }, events, retain: 'all', onError } as const;
  const open = (one: Projection) =>
    openStore({ ...options, projections: [one], log: fileLog({ dir, fsync: 'never' }) });
  const first = await open(written);
  const write = (i: number) =>
    first.transact((tx) => [tx.emit('Paid', { user: 'ada', sum: 1 }), tx.users.put({ id: 'ada', city: `${i}` })]);
  await Promise.all(Array.from({ length: batches }, (_, i) => write(i)));
  await first.close();
  await using store = await open(opened);
  return { reasons, size: store.read((db: object) => (db as { totals: { size: number } }).totals.size) };
}

const fromRows = (pipe: Pipe) => pipeline({ name: 'totals', from: 'rows', sources: { users }, tables, pipe });

it('refuses a pipeline with state, although its rows equal a new fold', async () => {
  await expect(reopened(totalsOf(onlyAt(0)), totalsOf(onlyAt(2)))).rejects.toMatchObject(REFUSED);
});

it('refuses a pipeline that a release has given state, and does not repair it', async () => {
  await expect(reopened(totalsOf(keyed), totalsOf(unseeded))).rejects.toMatchObject(REFUSED);
});

it('verifies a correct pipeline with one subscription and one for each batch, and leaves none open', async () => {
  const { definition, subscriptions } = counted(seeded);
  expect(await reopened(totalsOf(seeded), definition, 1200)).toEqual(VERIFIED);
  expect(subscriptions).toEqual({ started: 1 + 1200, open: 0 });
});

it('finds state across the changes of a row, in a pipeline from rows', async () => {
  const count = fromRows(({ changes, saved }) =>
    changes.pipe(
      scan((n) => n + 1, 0),
      map((sum) => put(saved.totals, { user: 'all', sum })),
    ),
  );
  const one = fromRows(({ changes, saved }) => changes.pipe(map(() => put(saved.totals, { user: 'all', sum: 1 }))));
  await expect(reopened(one, count)).rejects.toMatchObject(REFUSED);
});

it('verifies a pipeline from rows that fails only for an earlier row', async () => {
  const copy = (refused: string) =>
    fromRows(({ changes, saved }) =>
      changes.pipe(
        filter(({ after }) => after !== undefined),
        tap(({ after }) => after!.city === refused && JSON.parse('')),
        map(({ key }) => put(saved.totals, { user: key, sum: 0 })),
      ),
    );
  expect(await reopened(copy('none'), copy('0'))).toEqual(VERIFIED);
});

it('a second subscription starts again after 100,000 inputs, which limits its memory', () => {
  const { definition, subscriptions } = counted(onlyAt(0));
  const store = createStore({ tables: { users }, events, projections: [definition] });
  const open = [99_999, 1, 1].map((length) => {
    store.transact((tx) => Array.from({ length }, () => tx.emit('Paid', { user: 'ada', sum: 1 })));
    return subscriptions.open;
  });
  expect(open).toEqual([1, 0, 1]);
});
