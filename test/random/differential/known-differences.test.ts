/**
 * Cases in which go-memdb behaves differently from memoir. Each test runs the case on both, and compares memoir's
 * result with a simple model. README.md lists the cases with the issues of go-memdb.
 */
import * as t from 'io-ts';
import { afterAll, describe, expect, it } from 'vitest';

import { createStore, table } from '../../../src/entries/index.js';
import { difference } from './on-memdb.js';

const Item = t.readonly(
  t.strict({
    id: t.string,
    name: t.string,
    other: t.string,
    tags: t.readonlyArray(t.string),
    marks: t.record(t.string, t.string),
  }),
);
type Item = t.TypeOf<typeof Item>;

const item = (id: string, fields: Partial<Item> = {}): Item => ({
  id,
  name: '',
  other: '',
  tags: [],
  marks: {},
  ...fields,
});
const ids = (rows: Iterable<Item>): string[] => [...rows].map(({ id }) => id);

const tested = new Set<unknown>();
const memdb = (name: string): unknown => {
  tested.add(name);
  return difference(name);
};
afterAll(() =>
  expect(tested, 'every case of memdb/differences.go has a test').toEqual(new Set(difference('names') as string[])),
);

describe('unlike go-memdb, memoir', () => {
  it('enforces unique indexes', () => {
    expect(memdb('unique')).toEqual({
      written: { rows: ['1', '2'], byName: ['2'] }, // both rows are stored, but the index has only one
      left: ['1'],
      byNameLeft: [], // after that row is deleted, the index is empty
    });
    const items = table(Item, { primaryKey: 'id', indexes: { byName: { on: ['name'], unique: true } } });
    const store = createStore({ tables: { items } });
    store.transact((tx) => {
      tx.items.insert(item('1', { name: 'ada' }));
      expect(() => tx.items.insert(item('2', { name: 'ada' }))).toThrow(
        expect.objectContaining({ code: 'UniqueViolation', row: item('1', { name: 'ada' }) }),
      );
    });
    const model = [item('1', { name: 'ada' })];
    expect([...store.now().items.scan()]).toEqual(model);
    expect(store.now().items.find('byName', 'ada')).toEqual(model.find(({ name }) => name === 'ada'));
    store.check();
  });

  it('changes nothing in a statement that fails', () => {
    expect(memdb('failed insert')).toEqual({
      error: "missing value for index 'name'",
      rows: 1,
      byName: [], // the old row is stored, but no longer in the index
    });
    const items = table(Item, {
      primaryKey: 'id',
      indexes: { byName: { by: ({ name }) => (name === '' ? undefined : [name]) } },
    });
    const store = createStore({ tables: { items } });
    store.transact((tx) => {
      tx.items.insert(item('1', { name: 'ada' }));
      expect(() => tx.items.put(item('1', { name: '' }))).toThrow(expect.objectContaining({ code: 'MissingValue' }));
    });
    const model = [item('1', { name: 'ada' })];
    expect([...store.now().items.scan()]).toEqual(model);
    expect([...store.now().items.scan('byName', { prefix: ['ada'] })]).toEqual(model);
    store.check();
  });

  it('stores a copy of each row', () => {
    expect(memdb('row changed in place')).toEqual({
      ada: ['1'], // found by its old name
      adaAfterInsert: ['1'], // also after it was inserted again
      entries: ['1', '1'],
    });
    const items = table(t.strict({ id: t.string, name: t.string }), {
      primaryKey: 'id',
      indexes: { byName: ['name'] },
    });
    const store = createStore({ tables: { items } });
    const row = { id: '1', name: 'ada' };
    store.transact((tx) => tx.items.insert(row));
    row.name = 'eve';
    expect(store.now().items.get('1')).toEqual({ id: '1', name: 'ada' });
    store.transact((tx) => tx.items.put(row));
    expect(store.now().items.count('byName', { prefix: ['ada'] })).toBe(0);
    expect([...store.now().items.scan('byName')]).toEqual([{ id: '1', name: 'eve' }]);
    store.check();
  });

  it('removes all index entries of a row that was found by one of its elements', () => {
    // The deleted row is still in the index.
    expect(memdb('delete by prefix of many')).toEqual({ rows: [], tagged: ['1'] });
    // Only one of two rows is deleted.
    expect(memdb('delete all of many')).toEqual({ error: 'not found', count: 1, rows: ['2'] });
    const items = table(Item, { primaryKey: 'id', indexes: { byTag: { each: 'tags' } } });
    const store = createStore({ tables: { items } });
    const rows = [item('1', { tags: ['ab', 'cd'] }), item('2', { tags: ['c'] })];
    store.transact((tx) => {
      for (const row of rows) tx.items.insert(row);
      expect(tx.items.deleteRange('byTag', { startsWith: ['a'] })).toBe(1);
      expect(ids(tx.items.scan('byTag'))).toEqual(ids(rows.filter(({ tags }) => !tags.includes('ab'))));
      tx.items.insert(rows[0]!);
      expect(tx.items.deleteRange('byTag')).toBe(rows.length);
      expect([tx.items.size, tx.items.count('byTag')]).toEqual([0, 0]);
    });
    store.check();
  });

  it('converts the range of deleteRange to lower case if the index does', () => {
    expect(memdb('delete by prefix in lower case')).toEqual({
      fault: { panic: 'prefix A matched some entries but DeletePrefix did not delete any ' },
      rows: [],
      named: ['1'],
    });
    const items = table(Item, { primaryKey: 'id', indexes: { byName: { on: ['name'], lower: true } } });
    const store = createStore({ tables: { items } });
    store.transact((tx) => {
      tx.items.insert(item('1', { name: 'Ada' }));
      expect(tx.items.deleteRange('byName', { startsWith: ['A'] })).toBe(1);
      expect([tx.items.size, tx.items.count('byName')]).toEqual([0, 0]);
    });
    store.check();
  });

  it('omits changes that have no effect', () => {
    expect(memdb('changes')).toEqual(['1', '2']); // 1 was written unchanged; 2 was changed and reverted
    const store = createStore({ tables: { items: table(Item, { primaryKey: 'id' }) } });
    store.transact((tx) => [tx.items.insert(item('1')), tx.items.insert(item('2'))]);
    const { changes } = store.transact((tx) => {
      tx.items.put(item('1'));
      tx.items.put(item('2', { name: 'b' }));
      tx.items.put(item('2'));
    });
    expect(changes).toEqual([]);
    expect(store.head).toBe(1);
    store.check();
  });

  it('includes the bound of a reverse scan in an index that is not unique', () => {
    expect(memdb('reverse bound')).toEqual(['1']); // the row named "b" is missing
    const items = table(Item, { primaryKey: 'id', indexes: { byName: ['name'] } });
    const store = createStore({ tables: { items } });
    const model = [item('1', { name: 'a' }), item('2', { name: 'b' }), item('3', { name: 'c' })];
    store.transact((tx) => model.forEach((row) => tx.items.insert(row)));
    const expected = model.filter(({ name }) => name <= 'b').toReversed();
    expect([...store.now().items.scan('byName', { lte: ['b'], reverse: true })]).toEqual(expected);
  });

  it('treats the empty string as a value', () => {
    expect(memdb('empty string')).toEqual({ error: "missing value for index 'name'", found: [], rows: ['1'] });
    const items = table(Item, { primaryKey: 'id', indexes: { byName: ['name'] } });
    const store = createStore({ tables: { items } });
    store.transact((tx) => tx.items.insert(item('1')));
    const model = [item('1')];
    expect([...store.now().items.scan('byName', { prefix: [''] })]).toEqual(model.filter(({ name }) => name === ''));
  });

  it('distinguishes keys that contain U+0000', () => {
    expect(memdb('terminator')).toEqual({
      'named a': ['2', '1'], // the name of 1 is "a\0b"
      both: ['2'], // ("a\0b", "c") and ("a", "b\0c") have the same encoding
    });
    const items = table(Item, {
      primaryKey: 'id',
      indexes: { byName: ['name'], byBoth: { on: ['name', 'other'], unique: true } },
    });
    const store = createStore({ tables: { items } });
    const model = [item('1', { name: 'a\0b', other: 'c' }), item('2', { name: 'a', other: 'b\0c' })];
    store.transact((tx) => model.forEach((row) => tx.items.insert(row)));
    const { items: reader } = store.now();
    expect([...reader.scan('byName', { prefix: ['a'] })]).toEqual(model.filter(({ name }) => name === 'a'));
    for (const row of model) expect(reader.find('byBoth', row.name, row.other)).toEqual(row);
  });

  it('returns a row once if it has several entries in a range', () => {
    expect(memdb('repeats')).toEqual(['1', '2', '1']);
    const items = table(Item, { primaryKey: 'id', indexes: { byTag: { each: 'tags' } } });
    const store = createStore({ tables: { items } });
    const model = [item('1', { tags: ['a', 'ab'] }), item('2', { tags: ['aa'] })];
    store.transact((tx) => model.forEach((row) => tx.items.insert(row)));
    const tagged = model.filter(({ tags }) => tags.some((tag) => tag.startsWith('a')));
    expect([...store.now().items.scan('byTag', { startsWith: ['a'] })]).toEqual(tagged);
  });

  it('distinguishes a complete key part from a string prefix', () => {
    expect(memdb('prefix of a compound')).toEqual(['1', '2']); // "mail" and "mailbox"
    const items = table(Item, { primaryKey: 'id', indexes: { byBoth: ['name', 'other'] } });
    const store = createStore({ tables: { items } });
    const model = [item('1', { name: 'mail' }), item('2', { name: 'mailbox' })];
    store.transact((tx) => model.forEach((row) => tx.items.insert(row)));
    const { items: reader } = store.now();
    expect([...reader.scan('byBoth', { prefix: ['mail'] })]).toEqual(model.filter(({ name }) => name === 'mail'));
    const expected = model.filter(({ name }) => name.startsWith('mail'));
    expect([...reader.scan('byBoth', { startsWith: ['mail'] })]).toEqual(expected);
  });

  it('finds a row by a key of its map in a unique index', () => {
    expect(memdb('names of a map')).toBeNull();
    const items = table(Item, { primaryKey: 'id', indexes: { byMark: { keys: 'marks', unique: true } } });
    const store = createStore({ tables: { items } });
    const model = [item('1', { marks: { clarity: '3' } })];
    store.transact((tx) => model.forEach((row) => tx.items.insert(row)));
    const marked = model.find(({ marks }) => 'clarity' in marks);
    expect(store.now().items.find('byMark', 'clarity')).toEqual(marked);
  });

  it('finds the longest prefix in any index that ends in a string', () => {
    expect(memdb('longest prefix')).toBeNull();
    const items = table(Item, { primaryKey: 'id', indexes: { byName: { on: ['name'], unique: true } } });
    const store = createStore({ tables: { items } });
    const model = [item('1', { name: '/' }), item('2', { name: '/a' })];
    store.transact((tx) => model.forEach((row) => tx.items.insert(row)));
    const longest = model
      .filter(({ name }) => '/a/b'.startsWith(name))
      .reduce((best, row) => (row.name.length > best.name.length ? row : best));
    expect(store.now().items.longestPrefix('byName', ['/a/b'])).toEqual(longest);
  });
});
