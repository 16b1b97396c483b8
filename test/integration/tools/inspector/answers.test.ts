import { describe, expect, it } from 'vitest';

import { createStore, schedule } from '../../../../src/entries/index.js';
import { inspector } from '../../../../src/entries/inspector.js';
import type { RowsAnswer } from '../../../../src/tools/inspector/answers.js';
import { keyToText } from '../../../../src/tools/inspector/shown.js';
import { HOSTILE, serve, serveStore } from '../../../support/stores/inspected-store.js';
import { reminders } from '../../../support/stores/reminders.js';

const ids = ({ rows }: RowsAnswer) => rows.map(({ fields }) => fields[0]![1]);

describe('the rows of a table', () => {
  it('come page by page, in the order of an index, forwards and backwards', async () => {
    const { get } = await serveStore();
    const first = await get('rows', { table: 'tasks' });
    expect(first).toMatchObject({ offset: 3, size: 249 });
    expect(ids(first).slice(0, 3)).toEqual(['t0000', 't0001', 't0003']);
    const second = await get('rows', { table: 'tasks', after: first.next! });
    expect(ids(second)[0]).toBe('t0101');
    const last = await get('rows', { table: 'tasks', after: second.next! });
    expect(last.rows).toHaveLength(49);
    expect(last.next).toBeUndefined();
    const urgent = await get('rows', { table: 'tasks', index: 'byPriority', reverse: 1, limit: 3 });
    expect(ids(urgent)).toEqual(['t0157', 't0057', 't0214']);
  });

  it('include timers, by due time, from the first one on', async () => {
    const store = createStore(reminders().manual);
    const { get } = await serve(inspector(store));
    const asked = { table: 'memoir.timers', index: 'waiting' };
    await expect(get('rows', asked)).rejects.toThrow('404');
    store.transact((tx) => [10, 9].map((at) => schedule(tx, 'Reminded', { text: '' }, { at, key: `at ${at}` })));
    expect(ids(await get('rows', asked))).toEqual(['at 9', 'at 10']);
    expect((await get('moment', { at: 1 })).sizes).toContainEqual(['memoir.timers', 2]);
  });

  it('can be read at a past offset, with the changes since another offset marked', async () => {
    const { get } = await serveStore();
    const { rows } = await get('rows', { table: 'tasks', at: 2, since: 1, limit: 4 });
    expect(rows.map(({ changed }) => changed)).toEqual([undefined, ['done'], undefined, undefined]);
    expect((await get('rows', { table: 'tasks', at: 3, since: 0, limit: 1 })).rows[0]!.changed).toBe('new');
    expect(await get('rows', { table: 'tasks', at: 0 })).toMatchObject({ size: 0, rows: [] });
    expect((await get('moment', { at: 1 })).sizes).toEqual([
      ['tasks', 250],
      ['stock', 1],
    ]);
  });

  it('can be filtered, also from the middle of a page on', async () => {
    const { get } = await serveStore();
    const where = 'priority < 10 and done = false';
    const first = await get('rows', { table: 'tasks', where, limit: 5 });
    const rest = await get('rows', { table: 'tasks', where, after: first.next! });
    const all = await get('rows', { table: 'tasks', where });
    expect([...ids(first), ...ids(rest)]).toEqual(ids(all));
    expect(all.searched).toBe(249);
    await expect(get('rows', { table: 'tasks', where: 'priority = high' })).rejects.toThrow('400');
  });

  it('can be sorted by a field without an index, page by page', async () => {
    const { get, store } = await serveStore();
    const expected = [...store.now().tasks.scan()].map(({ title }) => title).toSorted((a, b) => (a < b ? 1 : -1));
    let beyond: string | undefined;
    const found: unknown[] = [];
    do {
      const { rows } = await get('rows', {
        table: 'tasks',
        sort: 'title',
        reverse: 1,
        limit: 100,
        ...(beyond && { beyond }),
      });
      found.push(...rows.map(({ fields }) => fields[1]![1]));
      beyond = rows.at(-1)?.position;
    } while (beyond !== undefined);
    expect(found).toEqual(expected);
  });

  it('hold text as it was stored', async () => {
    const { get } = await serveStore();
    const { rows } = await get('rows', { table: 'tasks', where: 'id = t0003 or id = t0004' });
    expect(rows.map(({ fields }) => fields[1]![1])).toEqual([HOSTILE, 'gpj.\u202etxt']);
  });
});

describe('a row', () => {
  it('has its history, with who changed it', async () => {
    const { get } = await serveStore();
    const { fields, history } = await get('row', { table: 'tasks', key: keyToText('t0001'), at: 1 });
    expect(fields).toContainEqual(['done', false]);
    expect(history.map(({ offset, kind, meta }) => [offset, kind, meta[0]![1]])).toEqual([
      [2, 'update', 'bob'],
      [1, 'insert', 'ada'],
    ]);
    expect(history[0]!.fields).toEqual([{ name: 'done', before: false, after: true }]);
    const stock = await get('row', { table: 'stock', key: keyToText(['paris', 17]) });
    expect(stock).toMatchObject({ keyParts: ['paris', 17], history: [{ kind: 'insert' }] });
    const deleted = await get('row', { table: 'tasks', key: keyToText('t0002') });
    expect(deleted.fields).toBeUndefined();
    expect(deleted.history).toHaveLength(2);
  });

  it('has only the changes around the moment if there are many', async () => {
    const { get, store } = await serveStore({}, 10);
    for (let i = 0; i < 400; i++) store.transact((tx) => tx.tasks.update('t0001', { priority: i % 100 }));
    const { history, isCut } = await get('row', { table: 'tasks', key: keyToText('t0001'), at: 203 });
    expect([history[0]!.offset, history.length, isCut]).toEqual([203, 100, true]);
    const early = await get('row', { table: 'tasks', key: keyToText('t0001'), at: 13 });
    expect(early.history.map(({ offset }) => offset)).toContain(13);
    expect(early.isCut).toBe(true);
  });

  it('gives a long value in whole as text', async () => {
    const { get } = await serveStore();
    const key = keyToText('t0005');
    const { fields } = await get('row', { table: 'tasks', key });
    expect(fields![4]).toEqual(['note', { text: 'n'.repeat(2000), length: 5000 }]);
    expect(await get('value', { table: 'tasks', key, field: 4, from: 4998 })).toEqual({ text: 'nn', length: 5000 });
    await expect(get('value', { table: 'tasks', key, field: 5 })).rejects.toThrow('404');
  });
});

describe('the log', () => {
  it('comes newest first, by table, actor and event', async () => {
    const { get, store } = await serveStore();
    store.transact((tx) => tx.emit('Done', { task: 't0001' }));
    const offsets = async (values: Record<string, string | number>) =>
      (await get('batches', values)).batches.map(({ offset }) => offset);
    expect(await offsets({})).toEqual([4, 3, 2, 1]);
    expect(await offsets({ actor: 'ada' })).toEqual([3, 1]);
    expect(await offsets({ table: 'stock' })).toEqual([1]);
    expect(await offsets({ event: 'Done' })).toEqual([4]);
    expect((await get('batches', { limit: 2 })).next).toBe(3);
    expect(await offsets({ before: 3 })).toEqual([2, 1]);
  });

  it('shows the rows of a batch before and after, in parts', async () => {
    const { get } = await serveStore();
    const batch = await get('batch', { at: 1, from: 200 });
    expect(batch).toMatchObject({ changes: 251, from: 200 });
    expect(batch.shown).toHaveLength(51);
    const [deleted] = (await get('batch', { at: 3 })).shown;
    expect(deleted!.fields[0]).toEqual({ name: 'id', before: 't0002' });
  });

  it('can be searched for the first offset at which a row matches a condition', async () => {
    const { find } = await serveStore();
    expect(await find({ table: 'tasks', where: 'done = true' })).toEqual({ found: 2 });
    expect(await find({ table: 'tasks', where: 'done = never or id = x' }).catch(String)).toContain('compared');
    expect(await find({ table: 'tasks', where: 'id = x' })).toEqual({});
  });

  it('can be searched for the last batch at or before a time', async () => {
    const { get, store } = await serveStore();
    expect((await get('moment', { time: new Date(store.batch(2).at + 5).toJSON() })).offset).toBe(2);
    expect((await get('moment', { time: '1960-01-01' })).offset).toBe(0);
  });
});

it("the program's named queries can run at any offset", async () => {
  const queries = {
    open: (db: { tasks: { scan(): Iterable<{ done: boolean }> } }) => [...db.tasks.scan()].filter(({ done }) => done),
    size: (db: { tasks: { size: number } }) => db.tasks.size,
  };
  const { get } = await serveStore({ queries });
  expect((await get('schema')).queries).toEqual(['open', 'size']);
  expect((await get('query', { name: 'open', at: 1 })).rows).toEqual([]);
  expect((await get('query', { name: 'open', at: 2 })).length).toBe(1);
  expect(await get('query', { name: 'size', at: 0 })).toMatchObject({ value: 0 });
});

it('the activity has sizes over time, subscribers with their lag, pins and projections', async () => {
  const failed = { offset: 2, error: new Error('no such shop') };
  const perShop = { head: 1, lag: 2, failure: undefined, parked: [failed as never] };
  const { get, store } = await serveStore({ projections: { perShop } });
  store.follow({ from: 1, label: 'export' });
  using _view = store.asOf(1, { label: 'report' });
  const activity = await get('activity');
  expect(activity.tables[0]).toMatchObject({ name: 'tasks', rows: 249, history: [0, 250, 250, 249] });
  expect(activity.subscribers).toMatchObject([{ label: 'export', lag: 3 }]);
  expect(activity.pins).toMatchObject([{ label: 'report', offset: 1 }]);
  expect(activity.projections).toMatchObject([
    { name: 'perShop', lag: 2, parked: [{ offset: 2, error: 'no such shop' }] },
  ]);
});

it('a waiting page learns of the next batch, and of the end of the store', async () => {
  const { get, store } = await serveStore();
  const news = get('news', { head: 3 });
  store.transact((tx) => tx.tasks.update('t0001', { done: false }));
  expect(await news).toMatchObject({ head: 4 });
  const end = get('news', { head: 4 });
  store.close();
  expect(await end).toMatchObject({ head: 4, isClosed: true });
});
