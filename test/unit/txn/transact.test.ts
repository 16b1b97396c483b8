import * as t from 'io-ts';
import { afterEach, describe, expect, it } from 'vitest';

import { createStore, table, type StoreOptions, type Transaction, type ViewOf } from '../../../src/entries/index.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';

const items = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id', indexes: { byN: ['n'] } });
const tables = { items };
type Tx = Transaction<typeof tables>;

/** Errors subscriberErrors in subscribers. Without this, a failed `expect` in a subscriber would not fail its test. */
const subscriberErrors: unknown[] = [];
afterEach(() => expect(subscriberErrors.splice(0)).toEqual([]));

function open(options: Partial<StoreOptions<typeof tables>> = {}) {
  const onError = (error: unknown) => subscriberErrors.push(error);
  const store = createStore({ tables, clock: () => 1000, lineage: 'here', onError, ...options });
  const put = (id: string, n = 0) => store.transact((tx) => tx.items.put({ id, n }));
  return { store, put };
}
const mustNotRun = (): never => {
  throw new Error('the body ran');
};

describe('transact with expect', () => {
  it('commits if the head is at the expected offset', () => {
    const { store, put } = open();
    expect(store.transact((tx) => tx.items.put({ id: 'a', n: 1 }), { expect: 0 }).offset).toBe(1);
    expect(
      store.transact((tx) => tx.items.put({ id: 'a', n: 2 }), { expect: { lineage: 'here', offset: 1 } }).offset,
    ).toBe(2);
    expect(put('a', 3).offset).toBe(3);
  });

  it.each<[number | { lineage: string; offset: number }, object]>([
    [0, { code: 'Conflict', requested: 0, head: 1 }],
    [2, { code: 'Conflict', requested: 2, head: 1 }],
    [
      { lineage: 'here', offset: 0 },
      { code: 'Conflict', requested: 0, head: 1 },
    ],
    [
      { lineage: 'there', offset: 1 },
      { code: 'LineageChanged', lineage: 'here', requested: 'there' },
    ],
    [-1, { code: 'OffsetInvalid' }],
    [0.5, { code: 'OffsetInvalid' }],
    [null as never, { code: 'OffsetInvalid' }],
    ['1' as never, { code: 'OffsetInvalid' }],
  ])('throws for %j without running the body', (expected, error) => {
    const { store, put } = open();
    put('a');
    expect(errorOf(() => store.transact(mustNotRun, { expect: expected }))).toMatchObject(error);
    expect(store.head).toBe(1);
  });

  it('throws Conflict if a query reads an index that was added later, and has no key for a changed row', async () => {
    const { store, put } = open();
    put('a', -1);
    store.transact((tx) => tx.items.delete('a'));
    const indexed = await store.addIndex('items', 'byRoot', { by: ({ n }) => [Math.sqrt(n)] });
    const query = (db: ViewOf<typeof indexed>) => db.items.count('byRoot');
    expect(errorOf(() => indexed.transact(mustNotRun, { expect: { query, since: 0 } }))).toMatchObject({
      code: 'Conflict',
      table: 'items',
      key: ['a'],
      offset: 1,
    });
  });
});

describe('transact with an id', () => {
  const putWithId = (store: ReturnType<typeof open>['store'], id: string, n: number) =>
    store.transact((tx) => tx.items.put({ id: 'a', n }), { id });

  it('returns the first batch when the id is repeated, and does not run the body', () => {
    const { store, put } = open();
    const { result, ...first } = putWithId(store, 'x', 1);
    put('b');
    const again = store.transact(mustNotRun, { id: 'x', expect: 0 });
    expect(result).toEqual({ id: 'a', n: 1 });
    expect(again).toEqual({ ...first, repeated: true });
    expect('result' in again).toBe(false);
    expect([store.head, first.offset]).toEqual([2, 1]);
    expect(again).toMatchObject({ id: 'x' });
  });

  it('runs the body again if the first attempt threw or changed nothing', () => {
    const { store } = open();
    expect(() => store.transact(mustNotRun, { id: 'x' })).toThrow('the body ran');
    expect(store.transact(() => 5, { id: 'x', evenEmpty: false })).toEqual({
      appended: false,
      offset: 0,
      changes: [],
      events: [],
      result: 5,
    });
    expect(putWithId(store, 'x', 1)).toMatchObject({ offset: 1, result: { n: 1 } });
  });

  it('runs the body after a dry run', () => {
    const { store } = open();
    store.with((tx) => tx.items.put({ id: 'a', n: 1 }));
    expect(putWithId(store, 'x', 2).repeated).toBeUndefined();
  });

  it('returns the first batch without its changes once the log has dropped it', () => {
    const { store, put } = open({ keep: { batches: 0 } });
    const { at } = putWithId(store, 'x', 1) as { at: number };
    put('b');
    expect(errorOf(() => store.batch(1)).code).toBe('OffsetCompacted');
    const withoutChanges = { offset: 1, at, id: 'x', meta: {}, changes: [], events: [] };
    expect(putWithId(store, 'x', 2)).toEqual({ ...withoutChanges, repeated: true });
    expect(store.batchOf('x')).toEqual(withoutChanges);
  });

  it('remembers no ids if idWindow is 0', () => {
    const { store } = open({ idWindow: 0 });
    putWithId(store, 'x', 1);
    expect(putWithId(store, 'x', 2)).toMatchObject({ offset: 2, result: { n: 2 } });
  });

  it.each(['', 5, null, {}, '\ud800'])('throws OptionInvalid for %j', (id) => {
    expect(errorOf(() => open().store.transact(mustNotRun, { id: id as string })).code).toBe('OptionInvalid');
  });
});

describe('transact with meta', () => {
  it('stores a deep copy in the batch', () => {
    const { store } = open();
    const meta = { actor: 'ada', deep: { list: [1, { when: new Date(5) }] }, none: undefined, ['__proto__']: { x: 1 } };
    store.transact((tx) => tx.items.put({ id: 'a', n: 1 }), { meta });
    meta.deep.list.push(2);
    const kept = store.batch(1).meta;
    expect(kept['deep']).toEqual({ list: [1, { when: new Date(5) }] });
    expect(Object.keys(kept).toSorted()).toEqual(['__proto__', 'actor', 'deep']);
    expect('x' in kept).toBe(false);
    Object.assign(kept, { actor: 'eve' });
    expect(store.batch(1).meta['actor']).toBe('ada');
  });

  const cyclic: Record<string, unknown> = {};
  cyclic['self'] = cyclic;
  it.each<[string, unknown]>([
    ['null', null],
    ['a string', 'ada'],
    ['an array', ['ada']],
    ['a Map', new Map()],
    ['a Date', new Date(0)],
    ['an object with a function', { act: mustNotRun }],
    ['an object with a symbol', { act: Symbol('x') }],
    ['an object with an invalid Date', { at: new Date(NaN) }],
    ['an object with a Set', { deep: { at: new Set() } }],
    ['an object with a lone surrogate', { text: '\udc00' }],
    ['a cyclic object', cyclic],
  ])('throws MetaInvalid for %s without running the body', (_, meta) => {
    const { store } = open();
    expect(errorOf(() => store.transact(mustNotRun, { meta: meta as never })).code).toBe('MetaInvalid');
    expect(store.head).toBe(0);
  });
});

describe('a transaction that changes nothing', () => {
  it('appends no batch and notifies no subscriber', () => {
    const { store, put } = open();
    put('a', 1);
    const received: number[] = [];
    store.changes().subscribe((batch) => received.push(batch.offset));
    const outcome = store.transact((tx) => [tx.items.put({ id: 'a', n: 1 }), tx.items.delete('z'), tx.random()][1]);
    expect(outcome).toEqual({ appended: false, offset: 1, changes: [], events: [], result: false });
    expect([store.head, received]).toEqual([1, []]);
  });
});

describe('transact with an async body', () => {
  it('throws AsyncBody and rolls back, and the body cannot write later', async () => {
    const { store } = open();
    let late: unknown;
    const body = async (tx: Tx) => {
      tx.items.put({ id: 'a', n: 1 });
      await Promise.resolve();
      late = errorOf(() => tx.items.put({ id: 'b', n: 1 })).code;
      throw new Error('rejected after the transaction has ended');
    };
    expect(errorOf(() => store.transact(body as never))).toMatchObject({
      code: 'AsyncBody',
      message: expect.stringContaining('use `transactAsync`'),
    });
    expect(errorOf(() => store.with(body as never)).code).toBe('AsyncBody');
    await new Promise((resolve) => setTimeout(resolve, 5));
    expect([late, store.head, store.now().items.size]).toEqual(['TransactionEnded', 0, 0]);
  });

  it('throws AsyncBody for any result with a then method', () => {
    const { store } = open();
    const name = ['th', 'en'].join('');
    const thenable = (then: unknown) => Object.fromEntries([[name, then]]);
    expect(errorOf(() => store.transact(() => thenable(() => undefined))).code).toBe('AsyncBody');
    expect(store.transact(() => thenable(5)).result).toEqual(thenable(5));
  });
});

describe('a nested transaction', () => {
  it.each<[string, (store: ReturnType<typeof open>['store'], tx: Tx) => unknown]>([
    ['transact in a body', (store) => store.transact(() => 1)],
    ['with in a body', (store) => store.with(() => 1)],
    [
      'transact in an update’s function',
      (store, tx) => tx.items.update('a', (row) => [row, store.transact(() => 1)][0] as typeof row),
    ],
  ])('throws NestedTransaction for %s, and the body can catch it and continue', (_, act) => {
    const { store, put } = open();
    put('a', 1);
    expect(errorOf(() => store.transact((tx) => void act(store, tx)))).toMatchObject({ code: 'NestedTransaction' });
    store.transact((tx) => {
      expect(errorOf(() => act(store, tx)).code).toBe('NestedTransaction');
      tx.items.put({ id: 'b', n: 2 });
    });
    expect([store.head, store.now().items.size]).toEqual([2, 2]);
    store.check();
  });

  it('throws NestedTransaction in a dry run and in index callbacks', () => {
    let nested: () => unknown = () => undefined;
    const pure = table(t.strict({ id: t.string }), {
      primaryKey: 'id',
      indexes: {
        by: { by: ({ id }) => [nested() === undefined ? id : ''] },
        where: { on: ['id'], where: () => nested() === undefined },
      },
    });
    const store = createStore({ tables: { pure } });
    expect(errorOf(() => store.with(() => void store.transact(() => 1))).code).toBe('NestedTransaction');
    nested = () => store.transact((tx) => void tx.pure.put({ id: 'x' }));
    expect(errorOf(() => store.transact((tx) => tx.pure.put({ id: 'a' }))).code).toBe('NestedTransaction');
    nested = () => undefined;
    expect(store.transact((tx) => tx.pure.put({ id: 'a' })).offset).toBe(1);
    store.check();
  });

  it('works on another store', () => {
    const [one, two] = [open(), open()];
    one.store.transact((tx) => [tx.items.put({ id: 'a', n: two.put('b').offset })]);
    expect([one.store.now().items.get('a')?.n, two.store.head]).toEqual([1, 1]);
  });
});

describe('transact in a subscriber', () => {
  it('commits at once, and its batch is delivered after the current one', () => {
    const { store, put } = open();
    const [first, second]: [number[], number[]] = [[], []];
    store.changes().subscribe(({ offset }) => {
      first.push(offset);
      if (offset === 1) {
        expect([put('b').offset, put('c').offset, store.now().offset]).toEqual([2, 3, 3]);
        expect(store.now().items.size).toBe(3);
        expect([first, second]).toEqual([[1], []]);
      }
    });
    store.changes().subscribe(({ offset }) => void second.push(offset));
    expect(put('a').offset).toBe(1);
    expect([first, second]).toEqual([
      [1, 2, 3],
      [1, 2, 3],
    ]);
  });

  it('commits at once in a live query and in its subscriber', () => {
    const { store, put } = open();
    const sizes: number[] = [];
    const received: number[] = [];
    store.changes().subscribe(({ offset }) => void received.push(offset));
    store
      .live((db) => db.items.size)
      .subscribe((size) => {
        sizes.push(size);
        if (size < 3) put(`k${size}`);
      });
    expect([sizes, received]).toEqual([
      [0, 1, 2, 3],
      [1, 2, 3],
    ]);
    let writes = 0;
    const results: number[] = [];
    store
      .live((db) => (writes++ === 0 && put('q', 1), db.items.count('byN', { prefix: [1] })))
      .subscribe((n) => results.push(n));
    expect(results.at(-1)).toBe(1);
  });

  it('reports a failure to onError, not to the transaction that notified the subscriber', () => {
    const failures: unknown[] = [];
    const { store, put } = open({ onError: (error) => failures.push(error) });
    store.changes().subscribe(() => store.transact(mustNotRun));
    expect(put('a').offset).toBe(1);
    expect(failures).toEqual([new Error('the body ran')]);
  });
});

describe('a dry run with store.with', () => {
  it('returns the result and the changes without committing them', () => {
    const { store, put } = open();
    put('a', 1);
    const received: unknown[] = [];
    store.changes().subscribe((batch) => received.push(batch));
    const dry = store.with((tx) => {
      tx.items.update('a', { n: 2 });
      tx.items.insert({ id: 'b', n: tx.nextId('n') });
      return tx.items.size;
    });
    expect(dry).toMatchObject({
      result: 2,
      violations: [],
      changes: [
        { kind: 'update', key: 'a' },
        { kind: 'insert', key: 'b' },
      ],
    });
    expect([store.head, store.now().items.get('a'), store.now().items.size, received]).toEqual([
      1,
      { id: 'a', n: 1 },
      1,
      [],
    ]);
    expect(store.transact((tx) => tx.nextId('n')).result).toBe(1);
    store.check();
  });

  it('returns all violations in order, caught or not', () => {
    const { store, put } = open();
    put('a', 1);
    const dry = store.with((tx) => {
      tx.items.insert({ id: 'b', n: 1 });
      expect(errorOf(() => tx.items.insert({ id: 'a', n: 5 })).code).toBe('UniqueViolation');
      tx.items.update('z', { n: 1 });
      return 'not reached';
    });
    expect(dry.violations.map(({ code }) => code)).toEqual(['UniqueViolation', 'RowNotFound']);
    expect([dry.result, dry.changes.length]).toEqual([undefined, 1]);
  });

  it('throws errors that are not violations', () => {
    const { store, put } = open({ pinnedBytesMax: 0, keep: { batches: 0 } });
    expect(() => store.with(mustNotRun)).toThrow('the body ran');
    store.now();
    put('a');
    expect(errorOf(() => put('b')).code).toBe('HistoryFull');
    store.close();
    expect(store.with((tx) => tx.items.insert({ id: 'b', n: 1 })).changes).toHaveLength(1);
  });
});
