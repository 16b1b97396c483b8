import * as t from 'io-ts';
import { asyncScheduler, delay, firstValueFrom, map, mergeMap, observeOn, share, type Observable } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';

import type { MemoirError } from '../../../../src/entries/index.js';
import { createStore, table, type StoreOptions } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const items = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' });
const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const tables = { items, notes };

/** Errors reported to `onError`. Tests that expect some remove them; a failed `expect` in a subscriber remains. */
const thrown: unknown[][] = [];
afterEach(() => expect(thrown.splice(0).flat()).toEqual([]));

function open(options: Partial<StoreOptions<typeof tables>> = {}) {
  const errors: unknown[] = [];
  thrown.push(errors);
  const store = createStore({ tables, lineage: 'here', onError: (error) => errors.push(error), ...options });
  const put = (id: string, n = store.head + 1) => store.transact((tx) => tx.items.put({ id, n })).offset;
  const fill = (batches: number) => {
    for (let i = 0; i < batches; i++) put('a');
  };
  return { store, errors, put, fill };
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
const wait = (ms = 0) => new Promise((resolve) => setTimeout(resolve, ms));

describe('resuming', () => {
  it('from any offset returns the same batches, from history and live', async () => {
    const { store, fill } = open();
    fill(6);
    const whole = [...range(1, 6)].map((offset) => store.batch(offset));
    for (const from of range(1, 7)) {
      const pushed: unknown[] = [];
      store.changes({ from }).subscribe((batch) => pushed.push(batch));
      expect(pushed).toEqual(whole.slice(from - 1));
      const pulled: unknown[] = [];
      for await (const batch of store.follow({ from: { lineage: 'here', offset: from } })) {
        pulled.push(batch);
        if (batch.offset === 6) break;
        if (pulled.length > 9) throw new Error('too many batches');
      }
      if (from <= 6) expect(pulled).toEqual(whole.slice(from - 1));
      if (from === 6) break;
    }
  });

  it('continues live without gaps or repetition, even if subscribers write', () => {
    const { store, fill, put } = open();
    fill(3);
    const received = [0, 1, 2, 3, 4].map((from) => {
      const seen: number[] = [];
      store.changes({ from }).subscribe(({ offset }) => {
        seen.push(offset);
        if (store.head < 20 && offset % 2 === from % 2) put('b');
      });
      return seen;
    });
    const live = collect(store.changes());
    const start = store.head;
    while (store.head < 30) put('c');
    expect(received).toEqual([1, 1, 2, 3, 4].map((from) => range(from, 30)));
    expect(live).toEqual(range(start + 1, 30));
  });

  it('returns the batches that were appended', () => {
    const { store, put } = open();
    const received: unknown[] = [];
    store.changes().subscribe((batch) => received.push(batch));
    put('a');
    expect(received[0]).toStrictEqual(store.batch(1));
  });

  it('starts with new batches unless `from` is given', () => {
    const { store, fill } = open();
    fill(3);
    const received = collect(store.changes());
    expect(received).toEqual([]);
    fill(2);
    expect(received).toEqual([4, 5]);
  });

  it('starts at the subscription, not at the call', () => {
    const { store, fill } = open();
    const stream = store.changes();
    fill(2);
    const received = collect(stream);
    fill(1);
    expect(received).toEqual([3]);
  });

  it.each([
    ['below the floor', 3, 'OffsetCompacted'],
    ['at 0, after a compaction', 0, 'OffsetCompacted'],
    ['beyond the head', 8, 'OffsetInFuture'],
  ])('from an offset %s fails instead of skipping batches', async (_what, from, code) => {
    const { store, fill } = open({ keep: { batches: 2 } });
    fill(6);
    expect([store.retainedFrom, collect(store.changes({ from })), collect(store.changes({ from: 5 }))]).toEqual([
      5,
      [code],
      [5, 6],
    ]);
    await expect((async () => store.follow({ from }).next())()).rejects.toMatchObject({
      code,
      requested: Math.max(from, 1),
      floor: 5,
      head: 6,
    });
  });

  it.each<[unknown, string]>([
    [-1, 'OffsetInvalid'],
    [1.5, 'OffsetInvalid'],
    [NaN, 'OffsetInvalid'],
    ['1', 'OffsetInvalid'],
    [null, 'OffsetInvalid'],
    [{ lineage: 'there', offset: 1 }, 'LineageChanged'],
  ])('from %j throws at the call', (from, code) => {
    const { store } = open();
    expect(errorOf(() => store.changes({ from: from as number })).code).toBe(code);
    expect(errorOf(() => store.follow({ from: from as number })).code).toBe(code);
  });

  it("ends with an error if the subscriber's own writes push history out of retention", () => {
    const { store, fill } = open({ keep: { batches: 3 } });
    fill(3);
    const received: unknown[] = [];
    store.changes({ from: 1 }).subscribe({
      next: ({ offset }) => (received.push(offset), offset === 1 && fill(4)),
      error: (error: MemoirError) => received.push(error.code),
    });
    expect(received).toEqual([1, 'OffsetCompacted']);
  });
});

describe('a subscriber that fails', () => {
  const mine = new Error('mine');
  const fail = (): never => {
    throw mine;
  };
  class Observer {
    readonly error = mine;
    next(): void {
      throw this.error;
    }
  }
  const rejecting = (subscriber: () => Promise<unknown>) => subscriber as unknown as () => void;
  const failures: [string, (store: Store) => unknown][] = [
    ['a function that throws', (store) => store.changes().subscribe(fail)],
    ['an observer whose next throws', (store) => store.changes().subscribe({ next: fail })],
    [
      'an instance of a class',
      (store) => store.changes().subscribe({ next: new Observer().next.bind(new Observer()) }),
    ],
    ['an operator that throws', (store) => store.changes().pipe(map(fail)).subscribe()],
    [
      'a function behind an operator',
      (store) =>
        store
          .changes()
          .pipe(map((batch) => batch.offset))
          .subscribe(fail),
    ],
    ['a function behind an operator that is late', (store) => store.changes().pipe(delay(0)).subscribe(fail)],
    ['a function on another scheduler', (store) => store.changes().pipe(observeOn(asyncScheduler)).subscribe(fail)],
    [
      'an inner stream that fails',
      (store) =>
        store
          .changes()
          .pipe(mergeMap(async () => Promise.reject(mine)))
          .subscribe(),
    ],
    ['a function behind share()', (store) => store.changes().pipe(share()).subscribe(fail)],
    ['an async function', (store) => store.changes().subscribe(rejecting(async () => Promise.reject(mine)))],
    [
      'an async function that fails late',
      (store) => store.changes().subscribe(rejecting(async () => wait(1).then(fail))),
    ],
    ['a predicate that throws', (store) => store.changes({ where: fail }).subscribe()],
    [
      'its own error handler',
      (store) =>
        store
          .changes({
            where: () => {
              throw new Error('other');
            },
          })
          .subscribe({ error: fail }),
    ],
    ['a live query’s subscriber', (store) => store.live((db) => db.items.size).subscribe((size) => size > 0 && fail())],
    ['a live query', (store) => store.live((db) => db.items.size > 0 && fail()).subscribe()],
    ['a live query’s equality', (store) => store.live((db) => db.items.size, { equal: fail }).subscribe()],
    [
      'a live query behind an operator',
      (store) =>
        store
          .live((db) => db.items.size)
          .pipe(map((size) => size > 0 && fail()))
          .subscribe(),
    ],
  ];
  it.each(failures)(
    'is unsubscribed and reported, without affecting the writer or others: %s',
    async (_what, subscribe) => {
      const { store, errors, put } = open();
      const before = collect(store.changes());
      subscribe(store);
      const after = collect(store.changes());
      const sizes: number[] = [];
      store.live((db) => db.items.size).subscribe((size) => sizes.push(size));
      expect(put('a')).toBe(1);
      await expect.poll(() => errors, { interval: 1 }).not.toEqual([]);
      expect(errors.splice(0)).toEqual([mine]);
      expect([put('b'), put('c')]).toEqual([2, 3]);
      await wait(3);
      expect([errors, before, after, sizes]).toEqual([[], [1, 2, 3], [1, 2, 3], [0, 1, 2, 3]]);
      await store.waitFor(3);
    },
  );

  it('is reported if it fails during the call of subscribe', () => {
    const { store, errors, put } = open();
    put('a');
    store.changes({ from: 1 }).subscribe(fail);
    store.live((db) => db.items.size).subscribe(fail);
    store.live(fail).subscribe();
    expect(errors.splice(0)).toEqual([mine, mine, mine]);
    expect(put('b')).toBe(2);
  });

  it('does not affect others if it fails when the store closes', () => {
    const { store, errors } = open();
    store.changes().subscribe({ complete: fail });
    const received = collect(store.changes());
    store.live((db) => db.items.size).subscribe({ complete: fail });
    store.close();
    expect([received, errors.splice(0)]).toEqual([['end'], [mine, mine]]);
  });

  it('gets the error that ends its stream, or onError does if it has no error handler', () => {
    const { store, errors, fill } = open({ keep: { batches: 1 } });
    fill(3);
    expect(collect(store.changes({ from: 1 }))).toEqual(['OffsetCompacted']);
    expect(errors).toEqual([]);
    store.changes({ from: 1 }).subscribe();
    expect(errors.splice(0)).toMatchObject([{ code: 'OffsetCompacted' }]);
  });

  it('does not affect others even if onError throws', () => {
    const { store, put } = open({ onError: fail });
    store.changes().subscribe(fail);
    store.live((db) => db.items.size > 0 && fail()).subscribe();
    store.changes({ where: fail }).subscribe();
    const received = collect(store.changes());
    expect([put('a'), put('b'), received]).toEqual([1, 2, [1, 2]]);
  });

  it('is reported even if its teardown also throws', () => {
    const { store, errors, put } = open();
    const subscription = store.changes().subscribe(fail);
    subscription.add(() => {
      throw new Error('teardown');
    });
    expect(put('a')).toBe(1);
    expect(errors.splice(0)[0]).toBe(mine);
  });
});

describe('while subscribers are notified', () => {
  it('all of them receive batches in the same order, even if some write', () => {
    const { store, put } = open();
    const received: number[][] = [[], [], []];
    const subscribe = (i: number, writes: (offset: number) => boolean) =>
      store.changes().subscribe(({ offset }) => {
        received[i]!.push(offset);
        if (writes(offset)) put(`${i}`);
      });
    subscribe(0, (offset) => offset === 1);
    subscribe(1, (offset) => offset < 4);
    subscribe(2, (offset) => offset === 2);
    put('a');
    expect(received).toEqual(received.map(() => range(1, store.head)));
    expect(store.head).toBe(6);
  });

  it('each batch reaches all of them before the next reaches any', () => {
    const { store, put } = open();
    const received: string[] = [];
    for (const name of ['first', 'second', 'third']) {
      store.changes().subscribe(({ offset }) => {
        received.push(`${name} ${offset}`);
        if (offset === 1 && name !== 'third') put(name);
      });
    }
    put('a');
    expect(received).toEqual(
      [1, 2, 3].flatMap((offset) => ['first', 'second', 'third'].map((name) => `${name} ${offset}`)),
    );
  });

  it('no batch is delivered before it can be read', () => {
    const { store, fill, put } = open();
    const early: unknown[] = [];
    store.changes({ from: 1 }).subscribe((batch) => {
      const { offset, changes } = batch;
      const then = store.asOf(offset).items;
      const readable = changes.every(({ key, after }) => then.get(key) === after);
      if (!readable || store.batch(offset).changes[0]?.after !== changes[0]?.after || store.now().offset < offset)
        early.push(offset);
      if (store.head < 5) put('b');
    });
    store.transact((tx) => tx.items.put({ id: 'z', n: 0 }));
    fill(2);
    expect([early, store.head]).toEqual([[], 7]);
  });

  it('an unsubscribed one receives nothing more', () => {
    const { store, put } = open();
    const received: string[] = [];
    const first = store.changes().subscribe(({ offset }) => {
      received.push(`first ${offset}`);
      second.unsubscribe();
      if (offset === 2) first.unsubscribe();
    });
    const second = store.changes().subscribe(({ offset }) => received.push(`second ${offset}`));
    store.changes().subscribe(({ offset }) => received.push(`third ${offset}`));
    for (const id of ['a', 'b', 'c']) put(id);
    expect(received).toEqual(['first 1', 'third 1', 'first 2', 'third 2', 'third 3']);
  });

  it('a new one receives later batches, or all from its offset, exactly once', () => {
    const { store, put } = open();
    const received: Record<string, (number | string)[]> = {};
    store.changes().subscribe(({ offset }) => {
      if (offset !== 1) return;
      received['live'] = collect(store.changes());
      put('b');
      received['late'] = collect(store.changes());
      received['all'] = collect(store.changes({ from: 1 }));
      received['next'] = collect(store.changes({ from: 2 }));
    });
    put('a');
    put('c');
    expect(received).toEqual({ live: [2, 3], late: [3], all: [1, 2, 3], next: [2, 3] });
  });

  it('one can close the store: the others receive the batch before they end', () => {
    const { store, put } = open();
    store.changes().subscribe(() => store.close());
    const received = collect(store.changes());
    expect(put('a')).toBe(1);
    expect([received, errorOf(() => put('b')).code]).toEqual([[1, 'end'], 'StoreClosed']);
  });
});

describe('as an Observable', () => {
  it('a stream ends with the store; a later subscription receives history and completes', async () => {
    const { store, fill } = open();
    fill(2);
    const [live, all, answers] = [store.changes(), store.changes({ from: 1 }), store.live((db) => db.items.size)];
    const received = collect(live);
    const first = firstValueFrom(live, { defaultValue: 'none' as const });
    store.close();
    expect([received, collect(live), collect(all)]).toEqual([['end'], ['end'], [1, 2, 'end']]);
    expect(await first).toBe('none');
    let ended = false;
    answers.subscribe({ complete: () => (ended = true), error: () => (ended = true) });
    expect(ended).toBe(true);
    expect([errorOf(() => store.changes()).code, errorOf(() => store.live(() => 1)).code]).toEqual([
      'StoreClosed',
      'StoreClosed',
    ]);
    expect(errorOf(() => store.follow()).code).toBe('StoreClosed');
  });
});
