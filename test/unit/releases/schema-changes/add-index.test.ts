import * as t from 'io-ts';
import { afterEach, describe, expect, it, vi } from 'vitest';

import { createStore, table } from '../../../../src/entries/index.js';
import { platform } from '../../../../src/platform/platform.js';
import {
  runToEnd,
  SHORT_SLICES,
  pauseBetweenSlices,
  runNextSlices,
  pausedTasks,
} from '../../../support/async/time-slices.js';
import { errorOf, rejectionOf } from '../../../support/assertions/thrown-errors.js';

const Task = t.intersection([
  t.strict({ id: t.Int, queue: t.string, tags: t.array(t.string) }),
  t.partial({ owner: t.string }),
]);
const tasks = table(Task, { primaryKey: 'id', indexes: { byQueue: ['queue'] } });

function open(rows = 100) {
  const store = createStore({ tables: { tasks } });
  const put = (id: number, owner?: string, queue = `q${id % 3}`) =>
    store.transact((tx) => tx.tasks.put({ id, queue, tags: [`t${id % 2}`], ...(owner !== undefined && { owner }) }));
  store.transact((tx) => {
    for (let id = 0; id < rows; id++) tx.tasks.insert({ id, queue: `q${id % 3}`, tags: [], owner: `o${id}` });
  });
  return { store, put };
}
const withoutOwner = ({ owner: _owner, ...rest }: t.TypeOf<typeof Task>) => rest;
const ids = (rows: Iterable<{ readonly id: number }>) => Array.from(rows, ({ id }) => id);

afterEach(() => {
  vi.restoreAllMocks();
  expect(pausedTasks()).toBe(0);
});

const codeOf = (call: () => unknown) => errorOf(call).code;

describe('addIndex', () => {
  it('returns the same store, with the index', async () => {
    const { store } = open(20);
    const wider = await store.addIndex('tasks', 'byOwner', ['owner']);
    expect(wider).toBe(store);
    expect(wider.now().tasks.first('byOwner', { prefix: ['o7'] })?.id).toBe(7);
    wider.transact((tx) => tx.tasks.update(7, { owner: 'eve' }));
    expect(wider.now().tasks.count('byOwner', { prefix: ['o7'] })).toBe(0);
    expect(ids(wider.now().tasks.scan('byOwner', { prefix: ['eve'] }))).toEqual([7]);
    store.check();
  });

  it.each([
    ['array elements', { each: 'tags' }, 60],
    ['computed keys', { by: (row: t.TypeOf<typeof Task>) => [row.id % 2, row.queue] }, 60],
    ['some rows', { on: ['queue'], where: (row: t.TypeOf<typeof Task>) => row.id > 49 }, 10],
  ] as const)('builds an index on %s', async (_, spec, entries) => {
    const { store, put } = open(0);
    for (let id = 0; id < 60; id++) put(id);
    await store.addIndex('tasks', 'made', spec as { readonly each: 'tags' }, SHORT_SLICES);
    expect(store.stats().tables.tasks.indexes).toMatchObject({ made: { entries } });
    store.check();
  });

  it('includes rows that are written during the build', async () => {
    pauseBetweenSlices();
    const { store, put } = open(100);
    const building = store.addIndex('tasks', 'byOwner', { on: ['owner'], sparse: true }, SHORT_SLICES);
    let slices = 0;
    for (let id = 0; store.stats().builds.length > 0; id += 7, slices++) {
      put(id % 100, 'new');
      put(100 + id, 'newer');
      store.transact((tx) => tx.tasks.delete((id * 5) % 100));
      expect(() =>
        store.transact((tx) => {
          tx.tasks.deleteRange({ lt: [50] });
          tx.tasks.insert({ id: 999, queue: 'q', tags: [], owner: 'nobody' });
          throw new RangeError('undo');
        }),
      ).toThrow('undo');
      store.check();
      await runNextSlices();
    }
    const wider = await runToEnd(building);
    expect(slices).toBeGreaterThan(9);
    const all = [...store.now().tasks.scan()].filter(({ owner }) => owner !== undefined);
    all.sort((a, b) => (a.owner! < b.owner! ? -1 : a.owner! > b.owner! ? 1 : a.id - b.id));
    expect(ids(wider.now().tasks.scan('byOwner'))).toEqual(ids(all));
    store.check();
  });

  it('reports its progress', async () => {
    const { store } = open(100);
    const building = store.addIndex('tasks', 'byOwner', ['owner'], SHORT_SLICES);
    expect(store.stats().builds).toEqual([{ table: 'tasks', index: 'byOwner', done: 0, of: 100 }]);
    expect(store.stats().tables.tasks.indexes).not.toHaveProperty('byOwner');
    await building;
    expect(store.stats().builds).toEqual([]);
  });

  it('checks the clock every eight rows, and yields when its time slice is over', async () => {
    pauseBetweenSlices();
    let now = 0;
    vi.spyOn(platform, 'elapsed').mockImplementation(() => now++);
    const { store } = open(100);
    const building = store.addIndex('tasks', 'byOwner', ['owner'], { budgetMs: 3 });
    const done: number[] = [];
    for (const { builds } = store.stats(); builds.length > 0 && done.length < 5;) {
      await runNextSlices();
      done.push(store.stats().builds[0]?.done ?? 100);
    }
    await runToEnd(building);
    expect(done).toEqual([24, 48, 72, 96, 100]);
  });

  it('makes the index readable in views of the current head, but not of older offsets', async () => {
    const { store, put } = open(10);
    put(1, 'ada');
    const older = store.asOf(1);
    const same = store.now();
    const wider = await store.addIndex('tasks', 'byOwner', ['owner']);
    const read = (db: unknown) => ids((db as ReturnType<typeof wider.now>).tasks.scan('byOwner', { prefix: ['ada'] }));
    expect(read(same)).toEqual([1]);
    expect(codeOf(() => read(older))).toBe('IndexNotYet');
    expect(codeOf(() => read(store.asOf(0)))).toBe('IndexNotYet');
    put(2, 'ada');
    expect(read(same)).toEqual([1]);
    expect(read(store.asOf(2))).toEqual([1]);
    expect(read(store.now())).toEqual([1, 2]);
    const error = await rejectionOf(Promise.resolve().then(() => read(older)));
    expect(error).toMatchObject({ table: 'tasks', index: 'byOwner', offset: 2 });
  });

  it('fails for duplicate keys, names the rows, and changes nothing', async () => {
    const { store, put } = open(50);
    put(30, 'o3');
    put(40, 'o3');
    const before = store.stats().tables.tasks;
    const error = await rejectionOf(store.addIndex('tasks', 'owner', { on: ['owner'], unique: true }, SHORT_SLICES));
    expect(error).toMatchObject({ code: 'UniqueViolation', table: 'tasks', index: 'owner', key: ['o3'] });
    expect(error.keys).toEqual([[3], [30]]);
    expect(store.stats()).toMatchObject({ builds: [], tables: { tasks: before } });
    put(41, 'o3');
    store.check();
    put(30, 'x');
    put(40, 'y');
    put(41, 'z');
    await store.addIndex('tasks', 'owner', { on: ['owner'], unique: true }, SHORT_SLICES);
    expect(codeOf(() => put(5, 'o3'))).toBe('UniqueViolation');
    store.check();
  });

  it('fails for duplicate keys that are written during the build', async () => {
    pauseBetweenSlices();
    const { store, put } = open(100);
    const building = rejectionOf(store.addIndex('tasks', 'owner', { on: ['owner'], unique: true }, SHORT_SLICES));
    await runNextSlices();
    put(100, 'o0');
    expect(await runToEnd(building)).toMatchObject({ code: 'UniqueViolation', keys: [[0], [100]] });
    expect(store.stats().builds).toEqual([]);
  });

  it('ignores duplicates that are rolled back or corrected before they are committed', async () => {
    pauseBetweenSlices();
    const { store, put } = open(100);
    const building = store.addIndex('tasks', 'owner', { on: ['owner'], unique: true }, SHORT_SLICES);
    for (let i = 0; i < 3; i++) {
      await runNextSlices();
      put(0, 'o1');
      put(0, 'o0');
      store.transact((tx) => tx.tasks.update(1, withoutOwner));
      put(1, 'o1');
      store.with((tx) => tx.tasks.update(2, { owner: 'o3' }));
      store.with((tx) => tx.tasks.delete(3) && tx.tasks.insert({ id: 3, queue: 'q', tags: [], owner: 'o4' }));
      store.with((tx) => tx.tasks.delete(4) && tx.tasks.put({ id: 5, queue: 'q', tags: [], owner: 'o6' }));
      put(7, 'o8');
      store.transact((tx) => tx.tasks.delete(7));
      store.with((tx) => tx.tasks.update(2, withoutOwner));
      store.check();
    }
    const wider = await runToEnd(building);
    expect(wider.now().tasks.find('owner', 'o1')?.id).toBe(1);
    store.check();
  });

  it.each([
    ['before the position of the build', 0],
    ['after it', 99],
  ])('fails if a row loses its indexed value %s, and does not reject the write', async (_, id) => {
    pauseBetweenSlices();
    const { store } = open(100);
    const building = rejectionOf(store.addIndex('tasks', 'byOwner', ['owner'], SHORT_SLICES));
    await runNextSlices();
    store.transact((tx) => tx.tasks.update(id, withoutOwner));
    expect(store.now().tasks.get(id)?.owner).toBeUndefined();
    expect(await runToEnd(building)).toMatchObject({ code: 'MissingValue', table: 'tasks', index: 'byOwner' });
    store.check();
  });

  it.each([0, 99])('fails if row %i gets a key longer than the others', async (id) => {
    pauseBetweenSlices();
    const { store, put } = open(100);
    const by = ({ owner, queue }: t.TypeOf<typeof Task>): readonly [string, ...string[]] =>
      owner === 'long' ? [queue, owner] : [queue];
    const building = rejectionOf(store.addIndex('tasks', 'made', { by }, SHORT_SLICES));
    await runNextSlices();
    put(id, 'long');
    expect(await runToEnd(building)).toMatchObject({ code: 'KeyInvalid', table: 'tasks', index: 'made' });
    store.check();
  });

  it('rejects with what a callback throws', async () => {
    const { store } = open(10);
    const by = (): readonly [string] => {
      throw new RangeError('mine');
    };
    await expect(store.addIndex('tasks', 'made', { by })).rejects.toThrow('mine');
    expect(store.stats().builds).toEqual([]);
    store.check();
  });

  it('does not allow callbacks to write', async () => {
    const { store, put } = open(10);
    const where = () => put(1).offset > 0;
    expect((await rejectionOf(store.addIndex('tasks', 'made', { on: ['queue'], where }))).code).toBe(
      'NestedTransaction',
    );
    put(1);
    store.check();
  });

  it('changes nothing when it is aborted', async () => {
    pauseBetweenSlices();
    const { store } = open(100);
    const controller = new AbortController();
    const building = rejectionOf(
      store.addIndex('tasks', 'byOwner', ['owner'], { ...SHORT_SLICES, signal: controller.signal }),
    );
    await runNextSlices();
    controller.abort();
    expect((await runToEnd(building)).code).toBe('WaitAborted');
    expect(store.stats().builds).toEqual([]);
    expect(codeOf(() => store.now().tasks.scan('byOwner' as 'byQueue'))).toBe('RangeInvalid');
    store.check();
    await runToEnd(store.addIndex('tasks', 'byOwner', ['owner']));
  });

  it('changes nothing when the store closes', async () => {
    const { store } = open(100);
    const building = rejectionOf(store.addIndex('tasks', 'byOwner', ['owner'], SHORT_SLICES));
    store.close();
    expect((await building).code).toBe('StoreClosed');
    expect(store.stats().builds).toEqual([]);
    expect((await rejectionOf(store.addIndex('tasks', 'byOwner', ['owner']))).code).toBe('StoreClosed');
  });

  it('rejects names in use, also of an index that is being built', async () => {
    const { store } = open(100);
    const again = 'byQueue' as 'other';
    expect(await rejectionOf(store.addIndex('tasks', again, ['queue']))).toMatchObject({ code: 'DefinitionInvalid' });
    const building = store.addIndex('tasks', 'byOwner', ['owner'], SHORT_SLICES);
    expect((await rejectionOf(store.addIndex('tasks', 'byOwner', ['owner']))).path).toBe('indexes.byOwner');
    await building;
  });

  it('rejects invalid definitions, tables and options', async () => {
    const { store } = open(10);
    const loose = store as unknown as { addIndex(...args: unknown[]): Promise<unknown> };
    expect((await rejectionOf(loose.addIndex('tasks', 'made', ['nope']))).code).toBe('DefinitionInvalid');
    expect((await rejectionOf(loose.addIndex('tasks', 'primaryKey', ['queue']))).code).toBe('DefinitionInvalid');
    expect((await rejectionOf(loose.addIndex('tasks', 7, ['queue']))).code).toBe('DefinitionInvalid');
    expect((await rejectionOf(loose.addIndex('task', 'made', ['queue']))).code).toBe('OptionInvalid');
    expect((await rejectionOf(loose.addIndex('tasks', 'made', ['queue'], { budgetMs: 0 }))).code).toBe('OptionInvalid');
    expect((await rejectionOf(loose.addIndex('tasks', 'made', ['queue'], { budget: 8 }))).code).toBe('OptionInvalid');
  });

  it('builds several indexes concurrently', async () => {
    pauseBetweenSlices();
    const { store, put } = open(60);
    const all = [
      store.addIndex('tasks', 'byOwner', ['owner'], SHORT_SLICES),
      store.addIndex('tasks', 'byTag', { each: 'tags' }, SHORT_SLICES),
    ];
    await runNextSlices();
    put(5, 'ada');
    await runToEnd(Promise.all(all));
    store.check();
    expect(store.stats().tables.tasks.indexes).toMatchObject({ byOwner: { entries: 60 }, byTag: { entries: 1 } });
  });

  it('allows older batches with rows that lack the indexed value', async () => {
    const { store, put } = open(0);
    put(1);
    put(1, 'ada');
    await store.addIndex('tasks', 'byOwner', ['owner']);
    store.check();
  });
});
