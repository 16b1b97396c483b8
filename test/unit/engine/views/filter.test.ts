import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table, type MemoirError, type Strict } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const Task = t.strict({ id: t.Int, queue: t.string, owner: t.string, tags: t.array(t.string) });
const tasks = table(Task, {
  primaryKey: 'id',
  indexes: { byQueue: ['queue'], byTag: { each: 'tags' }, byOwner: { by: ({ owner }) => [owner] } },
});

/** Tasks 0 to 19 are in queue a, tasks 20 to 39 in queue b. Every fifth task belongs to ada. */
function open(strict?: Strict) {
  const store = createStore({ tables: { tasks }, ...(strict !== undefined && { strict }) });
  store.transact((tx) => {
    for (let id = 0; id < 40; id++)
      tx.tasks.insert({ id, queue: id < 20 ? 'a' : 'b', owner: id % 5 === 4 ? 'ada' : 'bob', tags: ['x', `y${id}`] });
  });
  return store;
}
const isAdas = ({ owner }: { readonly owner: string }): boolean => owner === 'ada';
const ids = (rows: Iterable<{ readonly id: number }>) => Array.from(rows, ({ id }) => id);

describe('a filter', () => {
  it('returns the rows for which it is true, up to the limit', () => {
    const { tasks: reader } = open().now();
    expect(ids(reader.scan({ filter: isAdas }))).toEqual([4, 9, 14, 19, 24, 29, 34, 39]);
    expect(ids(reader.scan('byQueue', { prefix: ['b'], filter: isAdas, limit: 2, reverse: true }))).toEqual([39, 34]);
    expect(reader.first({ gte: [10], filter: isAdas })?.id).toBe(14);
    expect(reader.last({ filter: isAdas })?.id).toBe(39);
    expect(reader.count('byQueue', { prefix: ['a'], filter: isAdas })).toBe(4);
  });

  it('is called once for a row with several entries', () => {
    const filtered: number[] = [];
    open()
      .now()
      .tasks.count('byTag', { filter: ({ id }) => filtered.push(id) > 0 });
    expect(filtered.length).toBe(40);
  });

  it('is applied before the limit of a page', () => {
    const { tasks: reader } = open().now();
    const first = reader.page('byTag', { limit: 5, filter: isAdas });
    const second = reader.page('byTag', { limit: 5, filter: isAdas, after: first.next! });
    expect(ids([...first.rows, ...second.rows])).toEqual([4, 9, 14, 19, 24, 29, 34, 39]);
    expect(second.next).toBeUndefined();
  });

  it('selects the rows that deleteRange deletes', () => {
    const store = open();
    expect(store.transact((tx) => tx.tasks.deleteRange('byQueue', { prefix: ['a'], filter: isAdas })).result).toBe(4);
    expect(store.now().tasks.size).toBe(36);
  });

  it('makes a live query depend on the rows examined, up to the last one returned', () => {
    const store = open();
    const results: number[][] = [];
    store.live((db) => ids(db.tasks.scan({ filter: isAdas, limit: 2 }))).subscribe((result) => results.push(result));
    const assign = (id: number, owner: string) => store.transact((tx) => tx.tasks.update(id, { owner }));
    assign(30, 'ada');
    assign(2, 'ada');
    assign(4, 'bob');
    expect(results).toEqual([
      [4, 9],
      [2, 4],
      [2, 9],
    ]);
  });

  it('must be a function', () => {
    const range = { filter: { owner: 'ada' } } as never;
    expect(errorOf(() => open().now().tasks.scan(range)).code).toBe('RangeInvalid');
  });
});

describe('a strict store', () => {
  it('rejects a filter that skips too many consecutive rows', () => {
    const { tasks: reader } = open({ filterRows: 4 }).now();
    expect(reader.count({ filter: isAdas })).toBe(8);
    const error = errorOf(() =>
      open({ filterRows: 3 })
        .now()
        .tasks.count('byQueue', { prefix: ['b'], filter: isAdas }),
    );
    expect(error).toMatchObject({ code: 'FilterRefused', table: 'tasks', index: 'byQueue', limit: 3, actual: 20 });
    expect(error.message).toContain("such as ['queue', 'owner']");
    expect(error.path).toBe('owner');
  });

  it('also counts the rows that are skipped after the last match', () => {
    const { tasks: reader } = open({ filterRows: 10 }).now();
    expect(errorOf(() => reader.count({ filter: ({ id }) => id < 3 })).code).toBe('FilterRefused');
    expect(ids(reader.scan({ filter: ({ id }) => id < 3, limit: 3 }))).toEqual([0, 1, 2]);
  });

  it('allows scans without a filter', () => {
    expect(open({ filterRows: 0 }).now().tasks.count()).toBe(40);
  });

  it('applies the limit in transactions, past views and live queries', () => {
    const store = open({ filterRows: 3 });
    const query = (db: { readonly tasks: { count(range: { filter: typeof isAdas }): number } }) =>
      db.tasks.count({ filter: isAdas });
    expect(errorOf(() => store.transact(query)).code).toBe('FilterRefused');
    expect(errorOf(() => query(store.asOf(1))).code).toBe('FilterRefused');
    const codes: unknown[] = [];
    store.live(query).subscribe({ error: (error: MemoirError) => codes.push(error.code) });
    expect(codes).toEqual(['FilterRefused']);
  });

  it.each([
    ['an index on each element of an array', (row: t.TypeOf<typeof Task>) => row.tags.length > 9, "{ each: 'tags' }"],
    [
      'an index on several fields',
      (row: t.TypeOf<typeof Task>) => row.queue === 'a' && row.owner === 'eve',
      "['queue', 'owner']",
    ],
    ['a partial index if the filter reads no field', () => false, "{ on: ['id'], where: the filter }"],
  ])('suggests %s', (_, filter, index) => {
    expect(errorOf(() => open({ filterRows: 2 }).now().tasks.count({ filter })).message).toContain(`such as ${index}`);
  });

  it('returns the limit with explain', () => {
    expect(open({ filterRows: 7 }).now().tasks.explain({ filter: isAdas }).filterRows).toBe(7);
  });

  it.each([[true], [{}], [{ filterRows: -1 }], [{ filterRows: 1.5 }], [{ filterRow: 1 }], [null]])(
    'rejects the options %j',
    (strict) => {
      expect(errorOf(() => open(strict as never as Strict)).code).toBe('DefinitionInvalid');
    },
  );
});
