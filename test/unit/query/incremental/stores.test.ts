import * as t from 'io-ts';
import { createStore, openReplica, openStore, table } from 'memoir';
import { count, groupBy } from 'memoir/folds';
import { changesOf, queryOn } from 'memoir/query';
import { afterEach, describe, expect, it } from 'vitest';

import { expectNoErrors, onError, resultsOf, valuesOf } from '../../../support/assertions/live-results.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { board, fill, query, rowsRead, tables, teams, tracker } from '../../../support/queries/live-tracker.js';

afterEach(expectNoErrors);

describe('a live query that is data', () => {
  it('emits the difference after a restore, and goes on', async () => {
    const store = tracker(20);
    const saved = await store.snapshot().toBytes();
    store.transact((tx) => tx.comments.update(18, { text: 'lost' }));
    const results = valuesOf(store.live(board));
    const [changes, groups] = [valuesOf(store.live(changesOf(board))), resultsOf(store.live(teams))];
    await store.restore(saved);
    expect(results[1]).toEqual(board(store.now()));
    expect(results[1]![0]).toBe(results[0]![0]);
    expect([changes[1]!.changed.map(({ key }) => key), changes[1]!.added, groups.length]).toEqual([[18], [], 1]);
    store.transact((tx) => tx.users.update(1, { name: 'Ada', team: 'new' }));
    expect([results[2], groups[1]]).toEqual([board(store.now()), teams(store.now())]);
  });

  it('loses erased rows and values', async () => {
    const store = tracker(30);
    const [results, groups] = [resultsOf(store.live(board)), resultsOf(store.live(teams))];
    await store.erase({ table: 'users', key: 2 }, { fields: { name: 'nobody', team: 'none' } });
    expect([results.at(-1), groups.at(-1)]).toEqual([board(store.now()), teams(store.now())]);
    expect(JSON.stringify(results.at(-1))).toContain('nobody');
    await store.erase({ table: 'users', key: 2 }, { keep: ['issues'] });
    store.transact((tx) => tx.issues.update(29, { points: 3 }));
    expect([results.at(-1), groups.at(-1)]).toEqual([board(store.now()), teams(store.now())]);
    expect(JSON.stringify(results.at(-1))).not.toContain('nobody');
  });

  it('goes on without an index that is dropped, and uses one that is added', async () => {
    const store = tracker(300);
    const top = query('issues', { where: { open: true }, orderBy: { rank: 'desc' }, select: ['id'], limit: 1 });
    const results = resultsOf(store.live(top));
    const closeTen = (from: number) =>
      rowsRead(() =>
        store.transact((tx) => Array.from({ length: 10 }, (_, i) => tx.issues.update(from + i, { open: false }))),
      );
    store.dropIndex('issues', 'byRank');
    expect(closeTen(290)).toBeGreaterThan(290);
    await store.addIndex('issues', 'again', ['open', 'rank']);
    expect(closeTen(280)).toBeLessThan(10);
    expect(results).toEqual([[{ id: 299 }], [{ id: 289 }], [{ id: 279 }]]);
  });

  it('reads a table that is added while others are live', () => {
    const store = tracker(10);
    store.live(board).subscribe();
    const labels = table(t.strict({ id: t.string }), { primaryKey: 'id' });
    const all = queryOn({ labels })('labels');
    expect(resultsOf(store.live(all as never))).toEqual(['OptionInvalid']);
    const larger = store.addTable('labels', labels);
    const results = resultsOf(larger.live(all));
    larger.transact((tx) => tx.labels.insert({ id: 'bug' }));
    expect(results).toEqual([[], [{ id: 'bug' }]]);
  });

  it('is refused at once by a strict store if a change of a joined row would need a missing index', () => {
    const store = tracker(100, { strict: { filterRows: 20 } });
    const stated = queryOn(tables, {
      relations: { issues: { peer: { table: 'users', on: { points: 'id' }, one: true } } },
    });
    const perPeer = stated('issues', { groupBy: { team: 'peer.team' }, measures: { n: 'count' } });
    expect(perPeer(store.now())).toEqual([{ team: 'team 1', n: 100 }]);
    expect(resultsOf(store.live(perPeer))).toEqual(['FilterRefused']);
    store.transact((tx) => tx.users.update(1, { team: 'x' }));
    expect(store.stats().liveQueries).toEqual({ open: 0, runs: 1 });
  });

  it('loses rows that expire', () => {
    const locks = table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' });
    let now = 0;
    const store = createStore({ tables: { locks }, clock: () => now });
    const results = resultsOf(store.live(queryOn({ locks })('locks', { measures: { next: { min: 'until' } } })));
    store.transact((tx) => tx.locks.insert({ id: 'a', until: 1000 }));
    now = 1000;
    store.transact((tx) => tx.locks.insert({ id: 'b', until: 5000 }));
    store.close();
    expect(results).toEqual([{ next: null }, { next: 1000 }, { next: 5000 }, 'completed']);
  });

  it('follows the table of a projection, in the store and in a follower', async () => {
    const loads = groupBy({
      name: 'loads',
      of: { issues: tables.issues },
      by: 'points',
      measures: { issues: count() },
    });
    const store = createStore({ tables, projections: [loads], onError });
    const source = tracker(20);
    const follower = await source.project(loads);
    store.transact((tx) => fill(tx, 20));
    const most = queryOn(loads.tables)('loads', { orderBy: { issues: 'desc' }, limit: 1 });
    const results = [resultsOf(store.live(most)), resultsOf(follower.live(most))];
    store.transact((tx) => tx.issues.update(0, { points: 2 }));
    source.transact((tx) => tx.issues.update(0, { points: 2 }));
    await follower.waitFor(2);
    const expected = [[{ points: 1, issues: 20 }], [{ points: 1, issues: 19 }]];
    expect(results).toEqual([expected, expected]);
    follower.close();
  });

  it('follows a replica', () => {
    const store = tracker(20);
    const replica = openReplica({ tables, lineage: store.lineage, onError });
    const results = resultsOf(replica.store.live(teams));
    store.transact((tx) => tx.users.update(0, { team: 'team 1' }));
    for (const offset of [1, 2]) replica.apply(structuredClone(store.batch(offset)));
    expect(results).toEqual([[], teams(store.asOf(1)), teams(store.asOf(2))]);
  });

  it('is read again if a replica erases the states that it has yet to get', async () => {
    const store = tracker(20);
    const replica = openReplica({ tables, lineage: store.lineage, onError });
    replica.apply(store.batch(1));
    const batches: Parameters<typeof replica.apply>[0][] = [];
    store.changes({ erasures: 'replicate' }).subscribe((batch) => batches.push(structuredClone(batch)));
    store.transact((tx) => tx.issues.delete(0));
    store.transact((tx) => tx.issues.update(1, { assignee: 1 }));
    await store.erase({ table: 'users', key: 1 }, { fields: { team: 'none' } });
    const results = resultsOf(replica.store.live(teams));
    replica.store
      .changes()
      .subscribe(({ offset }) => offset === 2 && batches.slice(1).forEach((one) => replica.apply(one)));
    replica.apply(batches[0]!);
    expect(results.slice(2)).toEqual([teams(store.now())]);
  });

  it('is read again if an erasure makes the past of a projection unreadable', async () => {
    const sizes = groupBy({ name: 'sizes', of: { users: tables.users }, by: 'team', measures: { users: count() } });
    const store = createStore({ tables, projections: [sizes], projectionPast: 'recorded', onError });
    store.transact((tx) => fill(tx, 30));
    const relations = { users: { size: { table: 'sizes', on: { team: 'team' }, one: true } } } as const;
    const perSize = queryOn({ ...tables, ...sizes.tables }, { relations })('users', { groupBy: { n: 'size.users' } });
    const results = resultsOf(store.live(perSize));
    await store.erase({ table: 'users', key: 2 }, { fields: { team: 'none' } });
    expect(() => store.asOf(1).sizes).toThrow(expect.objectContaining({ code: 'ProjectionStale' }));
    expect(results).toEqual([[{ n: 1 }, { n: 2 }], [{ n: 1 }]]);
  });

  it('emits each batch of a group that a durable store commits at once, and no pending one', async () => {
    const store = await openStore({
      tables,
      log: new MemoryMedium().plan(),
      keep: { batches: 1 },
      retain: 'all',
      onError,
    });
    await store.transact((tx) => fill(tx, 10));
    const pending = [0, 1, 2].map((id) => store.transact((tx) => tx.issues.delete(id)));
    const results = resultsOf(store.live(query('issues', { measures: { n: 'count' } })));
    await Promise.all(pending);
    await store.close();
    expect(results).toEqual([{ n: 10 }, { n: 9 }, { n: 8 }, { n: 7 }, 'completed']);
  });
});
