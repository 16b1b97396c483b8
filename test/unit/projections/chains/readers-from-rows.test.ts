import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';

import { count, groupBy } from '../../../../src/entries/folds.js';
import {
  createStore,
  openStore,
  projection,
  readSnapshot,
  table,
  type MemoirError,
  type Projection,
} from '../../../../src/entries/index.js';
import { backfillsIn } from '../../../../src/log/system-catalog/projection-dependencies.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { amounts, tables, wealth } from '../../../support/projections/auctions.js';
import { unverified } from '../../../support/projections/verification.js';

/** Adds up the wealth. With `factor`, it stands for a reader whose stored rows are wrong. */
const total = ({ factor = 1, refused = NaN } = {}) =>
  projection({
    name: 'total',
    from: 'rows',
    sources: { wealth: amounts },
    tables: { total: amounts },
    on: {
      changes: {
        wealth(tx, { before, after }) {
          if (before === undefined && after.n === refused) throw new Error('refused');
          const added = (after?.n ?? 0) - (before?.n ?? 0);
          tx.total.put({ id: 'all', n: (tx.total.get('all')?.n ?? 0) + factor * added });
        },
      },
    },
  });

/** A reader from the log, which fails for the wealth 10. */
const failing = projection({
  name: 'failing',
  sources: { wealth: amounts },
  tables: { failing: amounts },
  on: { changes: { wealth: (_, { before, after }) => expect(before ?? after.n).not.toBe(10) } },
});

type Chain = readonly [ReturnType<typeof wealth>, ReturnType<typeof total>];

/** A log and a snapshot with a wealth of 5, whose total is wrongly 500. */
async function written(others: readonly Projection[] = []) {
  const medium = new MemoryMedium();
  const warnings: string[] = [];
  const onError = (error: unknown) =>
    warnings.push(`${(error as MemoirError).reason} ${(error as MemoirError).projection}`);
  const optionsWith = (list: readonly Projection[]) => ({ tables, projections: list as Chain, onError });
  const open = async (list: readonly Projection[]) => {
    const store = await openStore({ ...optionsWith(list), log: medium.plan(), retain: 'all' });
    onTestFinished(() => store.close());
    return store;
  };
  const first = await open([wealth(), total({ factor: 100 }), ...others]);
  await first.transact((tx) => tx.people.put({ id: 'ada', n: 5 }));
  const bytes = await first.snapshot().toBytes();
  await first.close();
  const kept = () => warnings.filter((one) => one.startsWith('ReaderNotRebuilt'));
  return { open, optionsWith, bytes, kept };
}

type Written = Awaited<ReturnType<typeof written>>;

/** Each way returns the total after the release with these projections has taken over the data. */
const WAYS: Record<string, (data: Written, list: readonly Projection[]) => Promise<number | undefined>> = {
  'opening the log': async ({ open }, list) => (await open(list)).now().total.get('all')?.n,
  'creating a store from a snapshot': async ({ optionsWith, bytes }, list) =>
    createStore({ ...optionsWith(list), snapshot: await readSnapshot(bytes) })
      .now()
      .total.get('all')?.n,
  async 'a restore'({ optionsWith, bytes }, list) {
    const store = createStore(optionsWith(list));
    await store.restore(bytes, { projections: 'build' });
    return store.now().total.get('all')?.n;
  },
};

describe.each(Object.entries(WAYS))('after %s, a reader from rows', (_, totalAfter) => {
  it('is built from nothing with its source', async () => {
    const data = await written();
    expect([await totalAfter(data, [wealth(2), total()]), data.kept()]).toEqual([10, []]);
  });

  it('folds the difference with a warning if its build fails', async () => {
    const data = await written();
    const sum = await unverified(() => totalAfter(data, [wealth(2), total({ refused: 10 })]));
    expect([sum, data.kept()]).toEqual([505, ['ReaderNotRebuilt total']]);
  });

  it('is rebuilt although a reader from the log is not', async () => {
    const data = await written([failing]);
    const sum = await totalAfter(data, [wealth(2), total(), failing]);
    expect([sum, data.kept()]).toEqual([10, ['ReaderNotRebuilt failing']]);
  });
});

it('a reader of two changed projections is built with the second one', async () => {
  const names = (version: number) =>
    groupBy({ name: 'names', version, of: tables, by: 'id', measures: { n: count() } });
  const sources = { wealth: amounts, ...names(1).tables };
  const on = { changes: { names: () => {}, wealth: () => {} } };
  const both = projection({ name: 'both', from: 'rows', sources, tables: { both: amounts }, on });
  const { open, kept } = await written([names(1), both]);
  const store = await open([wealth(2), total(), names(2), both]);
  const readersIn = async (offset: number) => backfillsIn((await store.batch(offset)).sequences);
  expect([await readersIn(2), await readersIn(3), kept()]).toEqual([['total'], ['both'], []]);
});

it('a kept reader is reported even if the rebuild changes neither the version nor a row', async () => {
  const { open, kept } = await written();
  await (await open([wealth(), total({ refused: 5 })])).rebuild(wealth());
  expect(kept()).toEqual(['ReaderNotRebuilt total']);
});

it('a background reader from rows is built from nothing, and stops if that fails', async () => {
  const warnings: unknown[] = [];
  const store = createStore({ tables, projections: [wealth()], onError: (error) => warnings.push(error) });
  store.transact((tx) => tx.people.put({ id: 'ada', n: 5 }));
  store.transact((tx) => tx.people.put({ id: 'bob', n: 0 }));
  const changes = projection({
    name: 'changes',
    from: 'rows',
    sources: { wealth: amounts },
    tables: { seen: amounts },
    on: { changes: { wealth: (tx, { key, kind }) => void tx.seen.put({ id: `${kind} ${key}`, n: 1 }) } },
  });
  const [rebuilt, failed] = [await store.project(changes), await store.project(total({ refused: 10 }))];
  const { offset } = await store.rebuild(wealth(2));
  await expect(failed.waitFor(offset)).rejects.toMatchObject({ reason: 'StoreFailed' });
  await rebuilt.waitFor(offset);
  expect(Array.from(rebuilt.now().seen.scan(), ({ id }) => id)).toEqual(['insert ada', 'insert bob']);
  expect(warnings).toMatchObject([{ code: 'ProjectionFailed', projection: 'total' }]);
});

it('a `groupBy` counts each row once after a required field is added, rolled back and added again', async () => {
  const Line = z.object({ id: z.number(), plan: z.string() });
  const events = { Billed: Line };
  const medium = new MemoryMedium();
  const warnings: unknown[] = [];
  const counts = [];
  for (const version of [1, 2, 1, 2]) {
    const row: typeof Line = version === 1 ? Line : Line.extend({ currency: z.string() });
    const lines = projection({
      name: 'lines',
      version,
      events,
      tables: { lines: table(row, { primaryKey: 'id' }) },
      on: { Billed: (tx, { data }) => void tx.lines.put({ ...data, ...(version === 2 && { currency: 'EUR' }) }) },
    });
    const plans = groupBy({ name: 'plans', of: lines.tables, by: 'plan', measures: { n: count() } });
    const options = { events, log: medium.plan(), retain: 'all', onError: (e: unknown) => warnings.push(e) } as const;
    await using store = await openStore({ ...options, projections: [lines, plans] });
    await store.transact((tx) => tx.emit('Billed', { id: counts.length, plan: 'pro' }));
    counts.push(store.now().plans.get('pro')?.n);
  }
  expect([counts, warnings]).toEqual([[1, 2, 3, 4], []]);
});
