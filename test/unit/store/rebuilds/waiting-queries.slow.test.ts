import { map } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';

import { groupBy, sum } from '../../../../src/entries/folds.js';
import { openStore, type MemoirError } from '../../../../src/entries/index.js';
import { changesOf, queryOn } from '../../../../src/entries/query.js';
import {
  base,
  broken,
  building,
  built,
  errors,
  filled,
  folder,
  open,
  order,
  shared,
  type Store,
} from '../../../support/stores/building-stores.js';
import { spent } from '../../../support/stores/online-rebuilds.js';

afterEach(() => expect(errors.splice(0)).toEqual([]));

/** Subscribes to each kind of live query of the projection, and collects what they emit. */
function followSpent(store: Store) {
  const rows = queryOn(spent(2).tables)('spent');
  const count = (list: readonly unknown[]) => list.length;
  const seen: unknown[][] = [[], [], [], []];
  const streams = [
    store.live((db) => (Reflect.get(db, 'spent') as { size: number }).size),
    store.live(rows as never).pipe(map((list) => count(list as []))),
    store.live(rows as never).pipe(map((list) => count(list as []))),
    store.live(changesOf(rows) as never).pipe(map((changes) => count((changes as { added: [] }).added))),
  ];
  for (const [i, stream] of streams.entries())
    stream.subscribe({ next: (n) => seen[i]!.push(n), error: ({ reason }: MemoirError) => seen[i]!.push(reason) });
  return seen;
}

describe.each([
  ['a folder', () => folder()],
  ['a shared log with one writer', () => shared('one')],
  ['a shared log with many writers', () => shared('many')],
])('an online rebuild on %s', (_, newLog) => {
  it('holds each kind of live query until the swap', async () => {
    const { store, release } = await building(await filled(newLog()));
    const seen = followSpent(store);
    await order(store);
    expect(seen).toEqual([[], [], [], []]);
    release();
    await built(store);
    expect(seen).toEqual([[102], [102], [102], [102]]);
    await order(store);
    expect(seen.map((counts) => counts.slice(1))).toEqual([[103], [103], [103], [1]]);
  });

  it('ends the live queries that wait for a build that fails, and no others', async () => {
    const log = await filled(newLog());
    const store = await open(log, [broken(), spent(1, { name: 'other' })]);
    const [early, sizes] = [followSpent(store), [] as number[]];
    store.live((db) => (Reflect.get(db, 'other') as { size: number }).size).subscribe((size) => sizes.push(size));
    await expect.poll(() => sizes, { timeout: 20_000 }).toEqual([100]);
    expect([...early, ...followSpent(store)]).toEqual(Array.from({ length: 8 }, () => ['RebuildFailed']));
    expect(errors.splice(0)).toHaveLength(1);
  });
});

describe('an online rebuild', () => {
  it('holds the live query of a background projection that reads the stale one', async () => {
    const { store, release } = await building(await filled(folder()));
    const of = { spent: spent(1).tables['spent']! };
    const reader = await store.project(groupBy({ name: 'reader', of, by: 'buyer', measures: { cents: sum('cents') } }));
    const seen: unknown[] = [];
    const next = (value: unknown) => void seen.push(value);
    reader.live((db) => db.reader.size).subscribe({ next, error: next });
    await order(store);
    release();
    await expect.poll(() => seen).toEqual([102]);
  });

  it('holds the live queries of a read-only store and of a process that waits to take over', async () => {
    const log = await filled(shared('one'));
    const { store, release } = await building(log);
    await using reader = await openStore({ ...base, log, projections: [spent(2)], readOnly: true });
    const seen = [reader as unknown as Store, await open(log, [spent(2)])].flatMap(followSpent);
    release();
    await built(store);
    await expect.poll(() => seen, { timeout: 20_000 }).toEqual(Array.from({ length: 8 }, () => [101]));
  });
});
