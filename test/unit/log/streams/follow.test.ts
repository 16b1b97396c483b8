import * as t from 'io-ts';
import type { Observable } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';

import type { MemoirError } from '../../../../src/entries/index.js';
import { createStore, table, type StoreOptions } from '../../../../src/entries/index.js';
import { idle } from '../../../support/async/background-work.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const items = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' });
const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const tables = { items, notes };

/** Errors reported to `onError`, such as a failed `expect` in a subscriber. */
const thrown: unknown[] = [];
afterEach(() => expect(thrown.splice(0)).toEqual([]));

function open(options: Partial<StoreOptions<typeof tables>> = {}) {
  const store = createStore({ tables, lineage: 'here', onError: (error) => thrown.push(error), ...options });
  const put = (id: string, n = store.head + 1) => store.transact((tx) => tx.items.put({ id, n })).offset;
  const fill = (batches: number) => {
    for (let i = 0; i < batches; i++) put('a');
  };
  return { store, put, fill };
}
type Store = ReturnType<typeof open>['store'];

/** Collects the offsets and markers of a stream, and finally 'end' or an error code. */
function collect(stream: Observable<{ readonly offset: number; readonly marker?: string }>): (number | string)[] {
  const received: (number | string)[] = [];
  stream.subscribe({
    next: ({ offset, marker }) => received.push(marker === undefined ? offset : `${marker} ${offset}`),
    error: (error: MemoirError) => received.push(error.code),
    complete: () => received.push('end'),
  });
  return received;
}
const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => from + i);

describe('a filter', () => {
  const filled = () => {
    const { store } = open();
    store.transact((tx) => [tx.items.put({ id: 'a', n: 1 }), tx.notes.put({ id: 'x' })]);
    store.transact((tx) => tx.items.put({ id: 'a', n: 2 }));
    store.transact((tx) => tx.nextId('n'));
    store.transact((tx) => [tx.items.delete('a'), tx.items.put({ id: 'b', n: 3 }), tx.notes.delete('x')]);
    return store;
  };
  it.each<[string, Parameters<Store['changes']>[0], string]>([
    ['no option', {}, '1: a x, 2: a, 3:, 4: a b x'],
    ['by table', { tables: ['items'] }, '1: a, 2: a, 4: a b'],
    ['by tables', { tables: ['items', 'notes'] }, '1: a x, 2: a, 4: a b x'],
    ['by no table', { tables: [] }, ''],
    ['by kind', { kinds: ['delete'] }, '4: a x'],
    ['by kinds', { kinds: ['insert', 'update'] }, '1: a x, 2: a, 4: b'],
    ['by predicate', { where: ({ after }) => after !== undefined && 'n' in after && after.n > 1 }, '2: a, 4: b'],
    ['by all of them', { tables: ['items'], kinds: ['insert'], where: ({ key }) => key === 'b' }, '4: b'],
  ])(
    'skips batches without matching changes, and removes other changes from a batch: %s',
    (_what, filter, expected) => {
      const store = filled();
      const received: string[] = [];
      store
        .changes({ from: 1, ...filter })
        .subscribe(({ offset, changes }) => received.push([`${offset}:`, ...changes.map(({ key }) => key)].join(' ')));
      expect(received.join(', ')).toBe(expected);
      expect(store.batch(4).changes).toHaveLength(3);
    },
  );

  it.each<[string, object]>([
    ['an unknown table', { tables: ['item'] }],
    ['a name from Object.prototype', { tables: ['toString'] }],
    ['a string as tables', { tables: 'items' }],
    ['a number as tables', { tables: 5 }],
    ['an unknown kind', { kinds: ['upsert'] }],
    ['a string as kinds', { kinds: 'insert' }],
    ['a number as kinds', { kinds: 5 }],
    ['an object as predicate', { where: { id: 'a' } }],
    ['a misspelt option', { table: ['items'] }],
    ['a progressEvery of 0', { markers: true, progressEvery: 0 }],
    ['a fractional progressEvery', { markers: true, progressEvery: 1.5 }],
  ])('rejects %s', (_what, filter) => {
    const { store } = open();
    expect(errorOf(() => store.changes(filter)).code).toBe('OptionInvalid');
    expect(errorOf(() => store.follow(filter)).code).toBe('OptionInvalid');
  });
});

describe('markers', () => {
  it('report the end of history once, and progress when batches are skipped', () => {
    const { store, fill, put } = open();
    fill(4);
    store.transact((tx) => tx.notes.put({ id: 'x' }));
    const all = collect(store.changes({ from: 1, markers: true }));
    const live = collect(store.changes({ markers: true }));
    const some = collect(store.changes({ from: 1, markers: true, tables: ['notes'], progressEvery: 2 }));
    fill(3);
    store.transact((tx) => tx.notes.put({ id: 'y' }));
    put('b');
    expect(all).toEqual([1, 2, 3, 4, 5, 'caughtUp 5', 6, 7, 8, 9, 10]);
    expect(live).toEqual(['caughtUp 5', 6, 7, 8, 9, 10]);
    expect(some).toEqual(['progress 2', 'progress 4', 5, 'caughtUp 5', 'progress 7', 9]);
  });

  it('are also returned by async iterators', async () => {
    const { store, fill } = open();
    fill(1);
    const follower = store.follow({ from: 1, markers: true });
    const received = [await follower.next(), await follower.next()].map(({ value }) => value as object);
    expect(received).toEqual([store.batch(1), { marker: 'caughtUp', offset: 1 }]);
  });

  it('are sent only on request', () => {
    const { store, fill } = open();
    fill(1);
    expect(collect(store.changes({ from: 1, markers: false } as object))).toEqual([1]);
  });
});

describe('an async iterator', () => {
  it('returns history, then new batches, each once and in order', async () => {
    const { store, fill } = open();
    fill(3);
    const received: number[] = [];
    const reading = (async () => {
      for await (const { offset } of store.follow({ from: 2 })) {
        received.push(offset);
        if (offset === 4) fill(2);
        if (offset === 6) break;
      }
    })();
    await idle();
    expect(received).toEqual([2, 3]);
    fill(1);
    await reading;
    expect([received, store.head]).toEqual([range(2, 6), 6]);
  });

  it('reads nothing before the first call', async () => {
    const { store, fill } = open();
    const seen: number[] = [];
    const follower = store.follow({ from: 1, where: ({ after }) => seen.push(Number(after !== undefined)) > 0 });
    fill(3);
    await idle();
    expect(seen).toEqual([]);
    await follower.next();
    expect(seen).toEqual([1]);
  });

  it('answers concurrent calls in order', async () => {
    const { store, fill } = open();
    const follower = store.follow();
    const waiting = [follower.next(), follower.next()];
    fill(1);
    waiting.push(follower.next());
    fill(3);
    waiting.push(follower.next());
    const received = (await Promise.all(waiting)).map(({ value }) => (value as { offset: number }).offset);
    expect(received).toEqual([1, 2, 3, 4]);
  });

  it('ends all pending calls on return', async () => {
    const { store, fill } = open();
    const follower = store.follow({ hold: true, label: 'mine' });
    const waiting = [follower.next(), follower.next()];
    await idle();
    expect(store.holders()).toMatchObject([{ kind: 'cursor', label: 'mine', offset: 0 }]);
    expect(await follower.return!()).toEqual({ done: true, value: undefined });
    expect(await Promise.all(waiting)).toEqual([1, 2].map(() => ({ done: true, value: undefined })));
    fill(1);
    expect(await follower.next()).toEqual({ done: true, value: undefined });
    expect([await follower.return!(), store.holders()]).toEqual([{ done: true, value: undefined }, []]);
  });

  it('is its own iterator, so two loops share it', async () => {
    const { store, fill } = open();
    fill(4);
    const follower = store.follow({ from: 1 });
    const received: number[][] = [[], []];
    const loop = async (mine: number[]) => {
      for (let i = 0; i < 2; i++) mine.push(((await follower.next()).value as { offset: number }).offset);
    };
    await Promise.all(received.map(loop));
    expect(new Set(received.flat())).toEqual(new Set([1, 2, 3, 4]));
    expect(follower[Symbol.asyncIterator]()).toBe(follower);
  });

  it('returns the remaining batches after the store closes, then ends', async () => {
    const { store, fill } = open();
    fill(2);
    const [behind, waiting] = [store.follow({ from: 2 }), store.follow()];
    const next = waiting.next();
    await idle();
    store.close();
    expect(await next).toEqual({ done: true, value: undefined });
    expect((await behind.next()).value).toMatchObject({ offset: 2 });
    expect((await behind.next()).done).toBe(true);
  });

  it('without hold fails with OffsetCompacted if retention removes batches that it has not read', async () => {
    const { store, fill } = open({ keep: { batches: 2 } });
    fill(2);
    const [loose, held] = [store.follow({ from: 1 }), store.follow({ from: 1, hold: true })];
    expect((await loose.next()).value).toMatchObject({ offset: 1 });
    fill(4);
    expect([store.retainedFrom, store.holders().length]).toEqual([1, 1]);
    for (const offset of range(1, 6)) expect((await held.next()).value).toMatchObject({ offset });
    fill(1);
    expect(store.retainedFrom).toBe(6);
    await expect(loose.next()).rejects.toMatchObject({ code: 'OffsetCompacted', requested: 2, floor: 6 });
    expect((await loose.next()).done).toBe(true);
    expect((await held.next()).value).toMatchObject({ offset: 7 });
  });

  it('that holds too much history blocks writes', async () => {
    const { store, put, fill } = open({ keep: { batches: 1 }, pinnedBytesMax: 200 });
    fill(1);
    const held = store.follow({ from: 1, hold: true, label: 'slow' });
    const error = errorOf(() => fill(50));
    expect(error).toMatchObject({ code: 'HistoryFull', holder: 'slow', offset: 0 });
    const { head } = store;
    expect(head).toBeLessThan(12);
    for (let n = 0; n < head; n++) await held.next();
    expect(put('b')).toBe(head + 1);
  });

  it('ends with the error that its predicate throws', async () => {
    const { store, fill } = open();
    fill(1);
    const mine = new Error('mine');
    const follower = store.follow({
      from: 1,
      hold: true,
      where: () => {
        throw mine;
      },
    });
    await expect(follower.next()).rejects.toBe(mine);
    expect([await follower.next(), store.holders()]).toEqual([{ done: true, value: undefined }, []]);
  });
});

describe('waitFor', () => {
  it('resolves once a batch has been delivered to all subscribers', async () => {
    const { store, fill } = open();
    fill(1);
    await store.waitFor(0);
    await store.waitFor({ lineage: 'here', offset: 1 });
    const done: string[] = [];
    const waiting = [2, 3].map(async (offset) => store.waitFor(offset).then(() => done.push(`waited ${offset}`)));
    store.changes().subscribe(({ offset }) => done.push(`received ${offset}`));
    fill(1);
    await idle();
    expect(done).toEqual(['received 2', 'waited 2']);
    fill(1);
    await Promise.all(waiting);
    expect(done.slice(2)).toEqual(['received 3', 'waited 3']);
  });

  it('can be aborted by a signal, before and during the wait', async () => {
    const { store, fill } = open();
    const [before, during, after] = [new AbortController(), new AbortController(), new AbortController()];
    before.abort();
    await expect(store.waitFor(1, { signal: before.signal })).rejects.toMatchObject({ code: 'WaitAborted', offset: 1 });
    const waiting = store.waitFor(1, { signal: during.signal });
    const other = store.waitFor(1, { signal: after.signal });
    during.abort();
    await expect(waiting).rejects.toMatchObject({ code: 'WaitAborted' });
    fill(1);
    await other;
    after.abort();
    await store.waitFor(1, { signal: before.signal });
  });

  it('rejects when the store closes, unless the batch exists', async () => {
    const { store, fill } = open();
    fill(1);
    const waiting = store.waitFor(2);
    store.close();
    await expect(waiting).rejects.toMatchObject({ code: 'StoreClosed' });
    await expect(store.waitFor(2)).rejects.toMatchObject({ code: 'StoreClosed' });
    await store.waitFor(1);
  });

  it.each<[unknown, string]>([
    [-1, 'OffsetInvalid'],
    ['1', 'OffsetInvalid'],
    [undefined, 'OffsetInvalid'],
    [{ lineage: 'there', offset: 1 }, 'LineageChanged'],
  ])('rejects %j', async (offset, code) => {
    await expect(open().store.waitFor(offset as number)).rejects.toMatchObject({ code });
  });
});

describe('snapshotThenFollow', () => {
  it('loses and repeats nothing between the snapshot and the stream', () => {
    const { store, put } = open();
    const copies: Map<string, number>[] = [];
    const copy = () => {
      const { value, next } = store.snapshotThenFollow((db) =>
        Array.from(db.items.scan(), ({ id, n }) => [id, n] as const),
      );
      const mine = new Map(value);
      copies.push(mine);
      put('between');
      store.changes({ from: next }).subscribe(({ changes }) => {
        for (const { table: name, key, after } of changes) {
          if (name !== 'items') continue;
          if (after === undefined) mine.delete(key);
          else mine.set(key, after.n);
        }
      });
    };
    copy();
    for (let i = 0; i < 40; i++) {
      if (i % 3 === 0) store.transact((tx) => tx.items.delete(`k${(i * 2) % 7}`));
      else put(`k${i % 7}`, i);
      if (i % 10 === 0) copy();
      if (i === 25) store.changes({ from: store.head }).subscribe(({ offset }) => offset === store.head - 1 && copy());
    }
    const rows = Array.from(store.now().items.scan(), ({ id, n }) => [id, n]);
    expect(copies.length).toBeGreaterThan(4);
    for (const mine of copies) expect([...mine].toSorted(([a], [b]) => (a < b ? -1 : 1))).toEqual(rows);
  });

  it('returns the position to resume from', () => {
    const { store, fill } = open();
    fill(2);
    expect(store.snapshotThenFollow((db) => db.offset)).toEqual({ value: 2, next: { lineage: 'here', offset: 3 } });
    expect(store.holders()).toEqual([]);
  });
});
