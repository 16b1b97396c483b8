import * as t from 'io-ts';
import { createStore, date, table } from 'memoir';
import { applyChanges, changesOf, queryOn } from 'memoir/query';
import { take } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';

import { expectNoErrors, resultsOf, valuesOf } from '../../../support/assertions/live-results.js';
import { board, query, tables, teams, tracker } from '../../../support/queries/live-tracker.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { expectReadOnlyDates } from '../../../support/assertions/read-only-dates.js';

afterEach(expectNoErrors);

const ranks = query('issues', { where: { open: true }, select: ['id', 'points'], orderBy: { rank: 'desc' }, limit: 4 });
const total = query('issues', { measures: { points: { sum: 'points' } } });
const NONE = { removed: [], added: [], moved: [], changed: [] };

describe('a live query that is data', () => {
  it('emits once for a batch that changes both sides of a join', () => {
    const store = tracker(20);
    const results = resultsOf(store.live(teams, { stamped: true }));
    store.transact((tx) => {
      tx.users.update(0, { team: 'team 2' });
      tx.issues.update(19, { assignee: 0, points: 5 });
      tx.users.delete(1);
    });
    const value = [
      { team: null, points: 9, top: 18 },
      { team: 'team 2', points: 15, top: 19 },
    ];
    expect(results.slice(1)).toEqual([{ offset: 2, value }]);
  });

  it('does not count rows added to or removed from a parent that stops matching in the same batch', () => {
    const store = tracker(200);
    const named = (name: string) =>
      query('issues', { where: { $has: { assignee: { name } } }, measures: { n: 'count' } });
    const results = Array.from({ length: 10 }, (_, id) => resultsOf(store.live(named(`user ${id}`))));
    store.transact((tx) => {
      tx.issues.update(199, { assignee: 0 });
      tx.issues.delete(0);
      tx.users.update(0, { name: 'other' });
    });
    expect(results[0]).toEqual([{ n: 10 }, { n: 0 }]);
  });

  it('keeps the identity of rows and related rows that have not changed', () => {
    const store = tracker(20);
    const results = valuesOf(store.live(board));
    store.transact((tx) => [
      tx.comments.insert({ id: 99, issue: 18, text: 'new' }),
      tx.issues.update(17, { rank: 30 }),
    ]);
    const [a19, a18, a17, b17, b19, b18] = results.flat();
    expect([b17 === a17, b19 === a19, b18 === a18]).toEqual([true, true, false]);
    expect(b18!.assignee).toBe(a18!.assignee);
    expect(b18!.comments[1]).toBe(a18!.comments[0]);
  });

  it('emits nothing for a change that its result does not show', () => {
    const store = tracker(20);
    const results = [resultsOf(store.live(board)), resultsOf(store.live(changesOf(board)))];
    store.transact((tx) => [tx.issues.update(19, { points: 7, rank: 50 }), tx.users.update(1, { team: 'x' })]);
    expect(results.map(({ length }) => length)).toEqual([1, 1]);
  });

  it('shares no result with a query that has the same data and another meaning', () => {
    const store = tracker(20);
    const owners = (on: Record<string, string>) =>
      queryOn(tables, { relations: { issues: { owner: { table: 'users', on, one: true } } } })('issues', {
        groupBy: { team: 'owner.team' },
      });
    const results = [{ assignee: 'id' }, { points: 'id' }].map((on) => resultsOf(store.live(owners(on as never))));
    expect(results).toEqual([[[{ team: 'team 0' }, { team: 'team 1' }]], [[{ team: 'team 1' }]]]);
  });

  it('finds the next minimum and maximum of groups with many values, also for rows without a joined row', () => {
    const [store, random] = [tracker(200), new TestRandom(1)];
    const measures = { low: { min: 'rank' }, top: { max: 'rank' } } as const;
    const ranges = query('issues', { groupBy: { team: 'assignee.team' }, measures });
    const results = resultsOf(store.live(ranges));
    store.transact((tx) => tx.users.deleteRange({ lt: [6] }));
    for (let step = 0; step < 150; step++) {
      store.transact((tx) => {
        for (const { low, top } of ranges(tx)) {
          const { id } = tx.issues.first('byRank', { prefix: [true, step % 3 === 0 ? top : low] })!;
          tx.issues.update(id, { rank: low + random.below(top - low + 20) });
        }
      });
      expect(results.at(-1)).toEqual(ranges(store.now()));
    }
  });

  it('takes large batches', () => {
    const store = tracker(500);
    const all = query('issues', { orderBy: { rank: 'asc' }, with: { assignee: true } });
    const perRank = query('issues', { groupBy: ['rank'], measures: { n: 'count' } });
    const results = [resultsOf(store.live(all)), resultsOf(store.live(perRank))];
    store.transact((tx) => {
      for (let id = 0; id < 500; id += 2) tx.issues.update(id, { rank: (id * 7) % 300 });
    });
    expect(results.map((one) => one[1])).toEqual([all(store.now()), perRank(store.now())]);
  });

  it('gives each subscriber a list of its own, and protects the rows', () => {
    const calendar = { days: table(t.strict({ id: t.number, at: date }), { primaryKey: 'id' }) };
    const store = createStore({ tables: calendar });
    const put = (id: number) => store.transact((tx) => tx.days.put({ id, at: new Date(id) }));
    [1, 3].forEach(put);
    const days = queryOn(calendar)('days', { orderBy: { at: 'asc' }, select: ['id', 'at'] });
    const [first, second] = [valuesOf(store.live(days)), valuesOf(store.live(days))];
    expect(Object.isFrozen(first[0]![0])).toBe(true);
    expectReadOnlyDates((first[0] as { id: number; at: Date }[]).pop(), store.now().days.get(3));
    put(2);
    expect(second.map((rows) => rows.map(({ id }) => id))).toEqual([
      [1, 3],
      [1, 2, 3],
    ]);
    expect(store.now().days.get(3)!.at).toEqual(new Date(3));
  });

  it('compares with the result that it emitted last if it has `equal`', () => {
    const store = tracker(10);
    const results = resultsOf(store.live(total, { equal: (a, b) => Math.abs(a.points! - b.points!) < 2 }));
    for (const id of [0, 1, 2, 3]) store.transact((tx) => tx.issues.delete(id));
    expect(results).toEqual([{ points: 10 }, { points: 8 }, { points: 6 }]);
  });

  it('ends only the subscriber that throws, or whose `equal` does', () => {
    const errors: unknown[] = [];
    const store = tracker(10, { onError: (error) => errors.push(error) });
    const fail = (): never => {
      throw new Error('failed');
    };
    store.live(total).subscribe(({ points }) => points === 9 && fail());
    const [comparing, other] = [resultsOf(store.live(total, { equal: fail })), resultsOf(store.live(total))];
    for (const id of [0, 1]) store.transact((tx) => tx.issues.delete(id));
    expect([errors.length, comparing.at(-1), other.at(-1)]).toEqual([1, 'failed', { points: 8 }]);
    expect(store.stats().liveQueries.open).toBe(1);
  });

  it('emits each batch in order when its subscriber writes', () => {
    const store = tracker(10);
    const seen: unknown[] = [];
    store.live(total, { stamped: true }).subscribe(({ offset, value }) => {
      if (offset < 3) for (const id of [offset, offset + 5]) store.transact((tx) => tx.issues.delete(id));
      seen.push([offset, value.points]);
    });
    expect(seen).toEqual([1, 2, 3, 4, 5].map((offset) => [offset, 11 - offset]));
  });

  it('shows a new subscriber the latest write, even if an equal live query has not yet processed it', () => {
    const store = tracker(10);
    const early = resultsOf(store.live(total));
    let late: unknown[] = [];
    store
      .changes()
      .pipe(take(1))
      .subscribe(() => {
        store.transact((tx) => tx.issues.delete(1));
        late = resultsOf(store.live(total));
      });
    for (const id of [0, 2]) store.transact((tx) => tx.issues.delete(id));
    expect(early).toEqual([10, 9, 8, 7].map((points) => ({ points })));
    expect(late).toEqual([{ points: 8 }, { points: 7 }]);
  });

  it('is listed among the subscribers, and completes when the store closes', () => {
    const store = tracker(10);
    const results = resultsOf(store.live(total, { label: 'total' }));
    resultsOf(store.live(board).pipe(take(1)));
    expect(store.stats().subscribers).toEqual([{ kind: 'live', label: 'total', offset: 1, lag: 0 }]);
    store.close();
    expect(results).toEqual([{ points: 10 }, 'completed']);
  });
});

describe('changesOf', () => {
  it('adds all rows first, also if there are none', () => {
    expect(resultsOf(tracker(0).live(changesOf(ranks)))).toEqual([NONE]);
    const added = [{ key: 'team 0', to: 0, row: { team: 'team 0', points: 10, top: 9 } }];
    expect(resultsOf(tracker(10).live(changesOf(teams)))).toEqual([{ ...NONE, added }]);
  });

  it('lists what was added, changed, moved and removed, and not the rows that only shift', () => {
    const store = tracker(10);
    const results = valuesOf(store.live(changesOf(ranks)));
    store.transact((tx) => {
      tx.issues.update(6, { rank: 20 });
      tx.issues.update(8, { points: 2 });
      tx.issues.delete(7);
    });
    expect(results[1]).toEqual({
      removed: [{ key: 7, from: 2, row: { id: 7, points: 1 } }],
      added: [{ key: 5, to: 3, row: { id: 5, points: 1 } }],
      moved: [{ key: 6, from: 3, to: 0, row: { id: 6, points: 1 } }],
      changed: [{ key: 8, to: 2, row: { id: 8, points: 2 } }],
    });
    expect(applyChanges(applyChanges([], results[0]!), results[1]!)).toEqual(ranks(store.now()));
  });

  it('lists one move for a row that goes from the first place to the last', () => {
    const store = tracker(10);
    const results = resultsOf(store.live(changesOf(ranks)));
    store.transact((tx) => tx.issues.update(9, { rank: 5.5 }));
    expect(results[1]).toEqual({ ...NONE, moved: [{ key: 9, from: 0, to: 3, row: { id: 9, points: 1 } }] });
  });

  it('refuses the option `equal`, use outside store.live, and queries whose result is not a list', () => {
    const store = tracker(10);
    expect(resultsOf(store.live(changesOf(ranks), { equal: () => true }))).toEqual(['OptionInvalid']);
    expect(() => changesOf(ranks)(store.now())).toThrow('must be passed to store.live');
    expect(() => changesOf(total as never)).toThrow('whose result is a list');
    expect(() => changesOf((() => []) as never)).toThrow('needs a query of memoir/query');
  });
});
