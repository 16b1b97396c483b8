import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table, type StoreOptions, type Transaction } from '../../../src/entries/index.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';

const tables = {
  accounts: table(t.readonly(t.strict({ id: t.string, email: t.string, balance: t.Int })), {
    primaryKey: 'id',
    indexes: { byEmail: { on: ['email'], unique: true, lower: true }, byBalance: ['balance'] },
  }),
  lines: table(t.strict({ book: t.string, no: t.number, text: t.string }), { primaryKey: ['book', 'no'] }),
};

function open(options: Partial<StoreOptions<typeof tables>> = {}) {
  const store = createStore({ tables, clock: () => 1000, lineage: 'here', ...options });
  return {
    store,
    put: (id: string, balance = 0) => store.transact((tx) => tx.accounts.put({ id, email: `${id}@x`, balance })),
    rows: () => store.read((db) => [...db.accounts.scan()].map(({ id, balance }) => `${id}${balance}`).join(' ')),
  };
}
type Tx = Transaction<typeof tables>;
const changed = (batch: { readonly changes: readonly { readonly kind: string; readonly key: unknown }[] }) =>
  batch.changes.map(({ kind, key }) => `${kind} ${String(key)}`);

describe('a transaction', () => {
  it('appends one batch with its changes, id and meta', () => {
    const { store, put } = open();
    put('a', 1);
    const batch = store.transact(
      (tx) => {
        tx.accounts.update('a', { balance: 2 });
        tx.lines.insert({ book: 'b', no: 1, text: '' });
        return 'done';
      },
      { meta: { actor: 'ada' }, id: 'once' },
    );
    const [before, after] = [1, 2].map((balance) => ({ id: 'a', email: 'a@x', balance }));
    const { result, ...logged } = batch;
    expect(result).toBe('done');
    expect(logged).toEqual({
      offset: 2,
      at: 1000,
      id: 'once',
      meta: { actor: 'ada' },
      events: [],
      changes: [
        { table: 'accounts', key: 'a', kind: 'update', before, after },
        { table: 'lines', key: ['b', 1], kind: 'insert', before: undefined, after: { book: 'b', no: 1, text: '' } },
      ],
    });
    expect(store.batch(2)).toEqual(logged);
  });

  it('sees its own writes with every read method', () => {
    const { store, put } = open();
    put('a', 1);
    store.transact(({ accounts }) => {
      accounts.update('a', { balance: 5 });
      accounts.insert({ id: 'b', email: 'B@x', balance: 3 });
      expect([accounts.size, accounts.count(), accounts.has('b'), accounts.get('a')?.balance]).toEqual([2, 2, true, 5]);
      expect([
        accounts.find('byEmail', 'b@X')?.id,
        accounts.first('byBalance')?.id,
        accounts.last('byBalance')?.id,
      ]).toEqual(['b', 'b', 'a']);
      expect(accounts.page({ limit: 1 }).rows[0]?.id).toBe('a');
      expect(accounts.longestPrefix(['abc'])?.id).toBe('a');
      expect(Array.from(accounts.scan('byBalance', { gt: [3] }), ({ id }) => id)).toEqual(['a']);
      expect(accounts.delete('a')).toBe(true);
      expect([accounts.get('a'), accounts.find('byEmail', 'a@x'), accounts.size]).toEqual([undefined, undefined, 1]);
    });
  });

  it.each<[string, (tx: Tx['accounts']) => unknown, readonly string[]]>([
    [
      'insert then update is an insert',
      (a) => [a.insert({ id: 'n', email: 'n', balance: 1 }), a.update('n', { balance: 2 })],
      ['insert n'],
    ],
    ['insert then delete is no change', (a) => [a.insert({ id: 'n', email: 'n', balance: 1 }), a.delete('n')], []],
    [
      'delete then insert is an update',
      (a) => [a.delete('a'), a.insert({ id: 'a', email: 'n', balance: 1 })],
      ['update a'],
    ],
    ['update then delete is a delete', (a) => [a.update('a', { balance: 7 }), a.delete('a')], ['delete a']],
    [
      'two updates that restore the row are no change',
      (a) => [a.update('a', { balance: 7 }), a.update('a', { balance: 1 })],
      [],
    ],
    [
      'delete then put of the same row is no change',
      (a) => [a.delete('a'), a.put({ id: 'a', email: 'a@x', balance: 1 })],
      [],
    ],
    ['put of the same row is no change', (a) => a.put({ id: 'a', email: 'a@x', balance: 1 }), []],
    [
      'rows are ordered by their last write',
      (a) => [a.update('a', { balance: 5 }), a.delete('b'), a.update('a', { balance: 6 })],
      ['delete b', 'update a'],
    ],
  ])('logs net changes: %s', (_, act, expected) => {
    const { store, put } = open();
    put('a', 1);
    put('b', 2);
    expect(changed(store.transact((tx) => void act(tx.accounts)))).toEqual(expected);
    store.check();
  });

  it('returns the stored row from each statement', () => {
    const { store } = open();
    store.transact(({ accounts, lines }) => {
      const a = { id: 'a', email: 'e', balance: 1 };
      expect(accounts.insert(a)).toEqual(a);
      expect(accounts.put({ ...a, balance: 2 })).toBe(accounts.get('a'));
      expect(accounts.update('a', { balance: 3, email: 'f' })).toEqual({ id: 'a', email: 'f', balance: 3 });
      expect(accounts.update('a', (row) => ({ ...row, balance: row.balance + 1 })).balance).toBe(4);
      expect([accounts.delete('a'), accounts.delete('a')]).toEqual([true, false]);
      for (let no = 0; no < 9; no++) lines.insert({ book: no < 5 ? 'x' : 'y', no, text: '' });
      expect(lines.deleteRange({ prefix: ['x'], gte: ['x', 3] })).toBe(2);
      expect(lines.deleteRange({ prefix: ['y'], reverse: true, limit: 1 })).toBe(1);
      expect(Array.from(lines.scan(), ({ no }) => no)).toEqual([0, 1, 2, 5, 6, 7]);
      expect([lines.deleteRange(), lines.deleteRange(), lines.size]).toEqual([6, 0, 0]);
    });
  });

  it('rolls back when the body throws, and rethrows the same error', () => {
    const { store, put, rows } = open();
    put('a', 1);
    const failure = new Error('my error');
    const act = () =>
      store.transact(
        (tx) => {
          tx.accounts.update('a', { balance: 9 });
          tx.accounts.insert({ id: 'b', email: 'b', balance: 1 });
          tx.nextId('n');
          tx.lines.insert({ book: 'b', no: 1, text: '' });
          tx.accounts.delete('a');
          throw failure;
        },
        { id: 'tried' },
      );
    expect(act).toThrow(failure);
    expect([rows(), store.head, store.now().lines.size]).toEqual(['a1', 1, 0]);
    expect(store.transact((tx) => [tx.nextId('n'), tx.accounts.delete('a')], { id: 'tried' }).result).toEqual([
      1,
      true,
    ]);
    store.check();
  });
});

describe('a failed statement', () => {
  const a = { id: 'a', email: 'a@x', balance: 1 };
  const cases: [string, (tx: Tx) => unknown, object][] = [
    [
      'an insert with an existing primary key',
      (tx) => tx.accounts.insert({ id: 'a', email: 'n', balance: 0 }),
      { code: 'UniqueViolation', table: 'accounts', index: 'primaryKey', key: ['a'], row: a },
    ],
    [
      'an insert with an existing unique value',
      (tx) => tx.accounts.insert({ id: 'n', email: 'A@X', balance: 0 }),
      { code: 'UniqueViolation', table: 'accounts', index: 'byEmail', key: ['a@x'], row: a },
    ],
    [
      'a put with the unique value of another row',
      (tx) => tx.accounts.put({ id: 'b', email: 'a@x', balance: 5 }),
      { code: 'UniqueViolation', index: 'byEmail', row: a },
    ],
    [
      'an update to the unique value of another row',
      (tx) => tx.accounts.update('b', { email: 'a@x', balance: 5 }),
      { code: 'UniqueViolation', index: 'byEmail', row: a },
    ],
    [
      'an update of a missing row',
      (tx) => tx.accounts.update('z', { balance: 1 }),
      { code: 'RowNotFound', table: 'accounts', index: 'primaryKey', key: ['z'] },
    ],
    [
      'an update of the primary key',
      (tx) => tx.accounts.update('a', { id: 'z' }),
      { code: 'KeyChanged', table: 'accounts', key: ['a'] },
    ],
    [
      'an update of part of the primary key',
      (tx) => tx.lines.update(['b', 1], (row) => ({ ...row, no: 2 })),
      { code: 'KeyChanged', table: 'lines', key: ['b', 1] },
    ],
    [
      'an insert of an invalid row',
      (tx) => tx.accounts.insert({ id: 'n', email: 'n', balance: 0.5 }),
      { code: 'RowInvalid', table: 'accounts', path: 'balance' },
    ],
    [
      'an insert with an unknown field',
      (tx) => tx.accounts.insert({ id: 'n', email: 'n', balance: 0, age: 3 } as never),
      { code: 'UnknownField', table: 'accounts', path: 'age' },
    ],
    [
      'a patch with an unknown field',
      (tx) => tx.accounts.update('a', { age: 3 } as never),
      { code: 'UnknownField', path: 'age' },
    ],
    [
      'a patch that removes a required field',
      (tx) => tx.accounts.update('a', { email: undefined }),
      { code: 'RowInvalid', path: 'email' },
    ],
    [
      'a deletion of more rows than batchChangesMax',
      (tx) => tx.lines.deleteRange(),
      { code: 'BatchTooLarge', limit: 3, actual: 4 },
    ],
    [
      'a row larger than rowBytesMax',
      (tx) => tx.accounts.insert({ id: 'n', email: 'n'.repeat(300), balance: 0 }),
      { code: 'RowTooLarge', table: 'accounts', limit: 250 },
    ],
    [
      'an update whose function writes another row first',
      (tx) => tx.accounts.update('a', (row) => [{ ...row, email: 'b@x' }, tx.accounts.delete('c')][0] as typeof row),
      { code: 'UniqueViolation', index: 'byEmail', key: ['b@x'] },
    ],
  ];
  it.each(cases)('is undone, and the transaction can continue: %s', (_, act, expected) => {
    const { store, put, rows } = open({ batchChangesMax: 3, rowBytesMax: 250 });
    put('a', 1);
    put('b', 2);
    put('c', 3);
    for (let no = 1; no < 6; no++) store.transact((tx) => tx.lines.insert({ book: 'b', no, text: 'x' }));
    const before = rows();
    expect(errorOf(() => store.transact((tx) => void act(tx)))).toMatchObject(expected);
    expect([store.head, rows(), store.now().lines.size]).toEqual([8, before, 5]);
    const batch = store.transact((tx) => {
      expect(errorOf(() => act(tx))).toMatchObject(expected);
      expect(Array.from(tx.accounts.scan('byBalance'), ({ id }) => id)).toEqual(['a', 'b', 'c']);
      expect([tx.accounts.find('byEmail', 'a@x')?.id, tx.lines.size]).toEqual(['a', 5]);
      return tx.accounts.update('b', { balance: 20, email: 'n' });
    });
    expect(changed(batch)).toEqual(['update b']);
    expect(rows()).toBe('a1 b20 c3');
    store.check();
  });

  it('does not count toward the limits of the batch', () => {
    const { store, put } = open({ batchBytesMax: 200, batchChangesMax: 2 });
    put('a', 1);
    store.transact((tx) => {
      for (let i = 0; i < 50; i++) {
        expect(errorOf(() => tx.accounts.insert({ id: `${i}`, email: 'a@x', balance: 0 })).code).toBe(
          'UniqueViolation',
        );
        tx.accounts.put({ id: 'a', email: 'a@x', balance: 1 });
      }
      tx.accounts.update('a', { balance: 2 });
      tx.accounts.insert({ id: 'b', email: 'b', balance: 2 });
    });
    expect(store.now().accounts.size).toBe(2);
  });

  it('releases the bytes of all rows written by its update function', () => {
    const { store, put } = open({ batchBytesMax: 400 });
    put('a', 1);
    const big = { id: 'big', email: 'x'.repeat(200), balance: 0 };
    store.transact((tx) => {
      for (let i = 0; i < 9; i++) {
        const act = () => tx.accounts.update('a', () => (tx.accounts.insert(big), { id: 'z', email: '', balance: 0 }));
        expect(errorOf(act).code).toBe('KeyChanged');
      }
      tx.accounts.insert(big);
    });
    expect(store.now().accounts.size).toBe(2);
  });

  it('rethrows the error of an index callback', () => {
    const failure = new Error('my error');
    const by = ({ n }: { readonly n: number }): [number] => {
      if (n === 13) throw failure;
      return [n];
    };
    const items = table(t.strict({ id: t.string, n: t.number, m: t.number }), {
      primaryKey: 'id',
      indexes: { byM: { on: ['m'], unique: true }, byN: { by } },
    });
    const store = createStore({ tables: { items } });
    store.transact((tx) => {
      tx.items.insert({ id: 'a', n: 1, m: 1 });
      expect(() => tx.items.insert({ id: 'b', n: 13, m: 2 })).toThrow(failure);
      expect(() => tx.items.put({ id: 'a', n: 13, m: 3 })).toThrow(failure);
      expect([tx.items.get('b'), tx.items.find('byM', 2), tx.items.find('byM', 3)]).toEqual([
        undefined,
        undefined,
        undefined,
      ]);
      tx.items.insert({ id: 'c', n: 2, m: 3 });
    });
    expect(store.now().items.size).toBe(2);
    store.check();
  });
});

describe('a unique index', () => {
  it('allows two rows to swap values through a temporary value or a deletion', () => {
    const { store, put } = open();
    put('a', 1);
    put('b', 2);
    store.transact((tx) => {
      expect(errorOf(() => tx.accounts.update('a', { email: 'b@x' })).row).toMatchObject({ id: 'b' });
      tx.accounts.update('a', { email: '' });
      tx.accounts.update('b', { email: 'a@x' });
      tx.accounts.update('a', { email: 'b@x' });
    });
    store.transact((tx) => {
      const [a, b] = [tx.accounts.getOrThrow('a'), tx.accounts.getOrThrow('b')];
      tx.accounts.delete('a');
      tx.accounts.delete('b');
      tx.accounts.insert({ ...b, id: 'a', balance: 7 });
      tx.accounts.insert({ ...a, id: 'b' });
    });
    expect([
      store.now().accounts.find('byEmail', 'a@x')?.id,
      store.asOf(3).accounts.find('byEmail', 'a@x')?.id,
    ]).toEqual(['a', 'b']);
    store.check();
  });

  it.each<[string, object, object, string | undefined]>([
    ['two nulls conflict', { x: null }, { x: null }, 'all'],
    ['null and a missing field do not conflict', { x: null }, {}, undefined],
    ['two missing fields do not conflict', {}, {}, undefined],
    ['two empty strings conflict', { x: '' }, { x: '' }, 'all'],
    ['one common element of two arrays conflicts', { tags: ['p', 'q'] }, { tags: ['r', 'q'] }, 'each'],
    ['a repeated element of one array does not conflict', { tags: ['p', 'p'] }, { tags: ['q', 'q'] }, undefined],
    ['different tuples do not conflict', { pair: [1, 2] }, { pair: [1, 3] }, undefined],
    ['equal tuples conflict', { pair: [1, 2] }, { pair: [1, 2] }, 'pairs'],
  ])('finds conflicts: %s', (_, first, second, index) => {
    const row = {
      x: t.union([t.string, t.null, t.undefined]),
      tags: t.array(t.string),
      pair: t.union([t.undefined, t.array(t.number)]),
    };
    const items = table(t.strict({ id: t.string, ...row }), {
      primaryKey: 'id',
      indexes: {
        all: { on: ['x'], unique: true, sparse: true },
        noNull: { on: ['x'], unique: true, sparse: 'null', where: ({ x }) => x !== '' },
        each: { each: 'tags', unique: true },
        pairs: {
          by: ({ pair }) => (pair === undefined ? undefined : [pair[0]!, pair[1]!]),
          unique: true,
          sparse: true,
        },
      },
    });
    const store = createStore({ tables: { items } });
    store.transact((tx) => tx.items.insert({ id: 'a', tags: [], ...first } as never));
    const act = () => store.transact((tx) => tx.items.insert({ id: 'b', tags: [], ...second } as never));
    if (index === undefined) act();
    else expect(errorOf(act)).toMatchObject({ code: 'UniqueViolation', index, row: { id: 'a' } });
    store.check();
  });
});

describe('an iterator in a transaction', () => {
  it.each(['scan', 'byBalance'])('sees the state at its creation despite later writes (%s)', (index) => {
    const { store, put, rows } = open();
    for (let i = 0; i < 5; i++) put(`k${i}`, i);
    store.transact(({ accounts }) => {
      const scan = () => (index === 'scan' ? accounts.scan() : accounts.scan('byBalance'));
      accounts.update('k0', { balance: 10 });
      const early = scan();
      const seen: string[] = [];
      for (const { id, balance } of scan()) {
        seen.push(`${id}:${balance}`);
        accounts.delete(id);
        accounts.insert({ id: `n${id}`, email: `n${id}`, balance: balance + 100 });
        expect(errorOf(() => accounts.insert({ id: `n${id}`, email: 'twice', balance: 0 })).code).toBe(
          'UniqueViolation',
        );
      }
      expect(seen.toSorted()).toEqual(['k0:10', 'k1:1', 'k2:2', 'k3:3', 'k4:4']);
      expect(Array.from(early, ({ id, balance }) => `${id}:${balance}`)).toEqual(seen);
      expect(accounts.size).toBe(5);
    });
    expect(rows()).toBe('nk0110 nk1101 nk2102 nk3103 nk4104');
    store.check();
  });
});
