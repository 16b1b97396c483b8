// The scrub looks for state in the operators of a pipeline, also in production.
import { openStore, type MemoirError, type Projection } from 'memoir';
import { pipeline, put } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';
import { filter, map, scan, tap } from 'rxjs';
import { expect, it } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import {
  counted,
  events,
  keyed,
  seeded,
  tables,
  totalsOf,
  unseeded,
  users,
  type Pipe,
} from '../../../support/stores/payment-pipelines.js';

/** Writes a log with one definition, and opens it with another. Each batch has a payment and changes a user. */
async function scrubbed(written: Projection, opened = written, batches = 3) {
  const reasons: unknown[] = [];
  const onError = (error: unknown): void => void reasons.push((error as MemoirError).reason);
  const dir = testFolder();
  const options = { mode: 'production', tables: { users }, events, retain: 'all', onError } as const;
  const open = (one: Projection) =>
    openStore({ ...options, projections: [one], log: fileLog({ dir, fsync: 'never' }) });
  const first = await open(written);
  const write = (i: number) =>
    first.transact((tx) => [tx.emit('Paid', { user: 'ada', sum: 1 }), tx.users.put({ id: 'ada', city: `${i}` })]);
  await Promise.all(Array.from({ length: batches }, (_, i) => write(i)));
  await first.close();
  await using store = await open(opened);
  return { state: store.stats().scrub?.[0]?.state, reasons };
}

const fromRows = (pipe: Pipe) => pipeline({ name: 'totals', from: 'rows', sources: { users }, tables, pipe });

it('does not call a pipeline with state verified', async () => {
  expect(await scrubbed(totalsOf(unseeded))).toEqual({ state: 'different', reasons: ['HiddenState'] });
});

it('does not repair such a pipeline, although its rows differ', async () => {
  const { reasons } = await scrubbed(totalsOf(keyed), totalsOf(unseeded));
  expect(reasons).toEqual(['HiddenState']);
});

it('verifies a correct pipeline with a subscription for each 1,000 inputs, and leaves none open', async () => {
  const { definition, subscriptions } = counted(seeded);
  expect(await scrubbed(totalsOf(seeded), definition, 1200)).toEqual({ state: 'verified', reasons: [] });
  expect(subscriptions).toEqual({ started: 1200 + 3, open: 0 });
});

it('finds state across the changes of a row, in a pipeline from rows', async () => {
  const count = fromRows(({ changes, saved }) =>
    changes.pipe(
      scan((n) => n + 1, 0),
      map((sum) => put(saved.totals, { user: 'all', sum })),
    ),
  );
  expect(await scrubbed(count)).toEqual({ state: 'different', reasons: ['HiddenState'] });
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
  expect(await scrubbed(copy('none'), copy('0'))).toEqual({ state: 'verified', reasons: [] });
});
