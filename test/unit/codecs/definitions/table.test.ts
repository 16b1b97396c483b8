import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { bytes, createStore, date, table, type Table } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

/** Words of the advice that each message ends with. */
const ADVICE = /\b(use|give|choose|name|rename|make|needs?|define|compute|leave|takes?|must|has no)\b/i;

/** `table` and `createStore` without their parameter types. */
const define = table as unknown as (codec: unknown, options?: unknown) => Table<Loose, unknown, Record<string, ['id']>>;
type Loose = { readonly id: string; readonly [field: string]: unknown };
const create = createStore as unknown as (options?: unknown) => unknown;

const Task = t.strict({
  id: t.string,
  queue: t.string,
  priority: t.number,
  due: date,
  file: bytes,
  tags: t.readonlyArray(t.string),
  marks: t.record(t.string, t.number),
  parent: t.strict({ id: t.string }),
  note: t.union([t.string, t.undefined]),
});
const tasks = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const part = (extra: t.Props) => t.intersection([t.strict({ id: t.string }), t.exact(t.partial(extra))]);
const branches = (...all: [t.Props, t.Props, ...t.Props[]]) =>
  t.union(all.map((props) => t.strict(props)) as unknown as [t.Mixed, t.Mixed]);

describe('table() rejects a codec', () => {
  it.each([
    ['that is missing', undefined],
    ['that is null', null],
    ['that is a string', 'Task'],
    ['that is plain data', { id: 'string' }],
    ['of a string', t.string],
    ['of an array', t.array(Task)],
    ['of a tuple', t.tuple([t.string])],
    ['of a map', t.record(t.string, t.string)],
    ['of unknown values', t.unknown],
    ['of a function', t.Function],
    ['without fields', t.strict({})],
    ['of a union with a string', t.union([Task, t.string])],
    ['of an intersection with a map', t.intersection([Task, t.record(t.string, t.number)])],
  ])('%s', (_, codec) => {
    const error = errorOf(() => define(codec, { primaryKey: 'id' }));
    expect(error).toMatchObject({ code: 'DefinitionInvalid', path: 'codec' });
    expect(error.message).toMatch(ADVICE);
  });

  it.each([
    ['a function', t.Function],
    ['t.never', t.never],
    ['an array of functions', t.array(t.Function)],
    ['a function or a string', t.union([t.string, t.Function])],
    ['a nested function', t.strict({ inner: t.partial({ callback: t.Function }) })],
  ] as [string, unknown][])('with a field of %s, each time', (_, field) => {
    const codec = t.strict({ id: t.string, handler: field as t.Mixed });
    for (let attempt = 0; attempt < 2; attempt++) {
      const error = errorOf(() => define(codec, { primaryKey: 'id' }));
      expect(error.code).toBe('DefinitionInvalid');
      expect(error.path).toContain('handler');
      expect(error.message).toMatch(ADVICE);
    }
  });

  it('with a field called __proto__', () => {
    const codec = t.strict({ id: t.string, ['__proto__']: t.string });
    const error = errorOf(() => define(codec, { primaryKey: 'id' }));
    expect(error).toMatchObject({ code: 'DefinitionInvalid', path: 'codec.__proto__' });
    expect(error.message).toContain('rename');
  });
});

describe('table() rejects a primary key', () => {
  it.each([
    ['that is missing', Task, undefined],
    ['that is null', Task, null],
    ['of no fields', Task, []],
    ['that is not a field', Task, 'key'],
    ['that is a method of Object.prototype', Task, 'toString'],
    ['with a part that is not a field', Task, ['id', 'key']],
    ['that is a number', Task, 0],
    ['that names a field twice', Task, ['id', 'id']],
    ['that is optional', part({ key: t.string }), 'key'],
    ['that may be undefined', Task, 'note'],
    ['that is an array', Task, 'tags'],
    ['that is a map', Task, 'marks'],
    ['that is an object', Task, 'parent'],
    ['that is bytes', Task, 'file'],
    ['of unknown type', t.strict({ id: t.unknown }), 'id'],
    ['that one of two union members lacks', branches({ id: t.string }, { name: t.string }), 'id'],
    [
      'that one of three union members lacks',
      branches({ id: t.string, a: t.string }, { id: t.string }, { a: t.string }),
      'id',
    ],
    ['that is an array in one union member', branches({ id: t.string }, { id: t.array(t.string) }), 'id'],
  ])('%s', (_, codec, primaryKey) => {
    const error = errorOf(() => define(codec, { primaryKey }));
    expect(error).toMatchObject({ code: 'DefinitionInvalid', path: 'primaryKey' });
    expect(error.message).toMatch(/choose|name|needs|use|compute|twice/);
  });

  it.each([undefined, null, 'id'])('if the options are %s', (options) => {
    const error = errorOf(() => define(Task, options));
    expect(error).toMatchObject({ code: 'DefinitionInvalid', path: 'options' });
    expect(error.message).toContain('primaryKey');
  });
});

describe('table() rejects an index', () => {
  it.each([
    ['that is null', null, '', 'must be'],
    ['that is a string', 'queue', '', 'list of fields'],
    ['that is a number', 5, '', 'must be'],
    ['that is an empty list', [], '', 'at least one field'],
    ['without on, each, keys, entries or by', {}, '', 'exactly one of'],
    ['with both on and each', { on: ['queue'], each: 'tags' }, '', 'exactly one of'],
    ['on no fields', { on: [] }, '', 'at least one field'],
    ['on a string', { on: 'queue' }, '', 'list'],
    ['on an unknown field', ['cue'], '', 'use one of id, queue'],
    ['on a member of Object.prototype', ['constructor'], '', 'use one of'],
    ['on an array', ['tags'], '', 'each'],
    ['on a map', ['marks'], '', 'entries'],
    ['on an object', ['parent'], '', 'by'],
    ['on bytes', ['file'], '', 'by'],
    ['of each element of a string', { each: 'queue' }, '', 'array'],
    ['of each element of a map', { each: 'marks' }, '', 'array'],
    ['of each element of several fields', { each: ['tags'] }, '', 'use one of'],
    ['of the keys of an array', { keys: 'tags' }, '', 'map'],
    ['of the entries of a string', { entries: 'queue' }, '', 'map'],
    ['by a value that is not a function', { by: 'queue' }, '.by', 'function'],
    ['where a value that is not a function', { on: ['queue'], where: true }, '.where', 'function'],
    ['with unique: 1', { on: ['queue'], unique: 1 }, '.unique', 'true or false'],
    ['with an unknown value of sparse', { on: ['queue'], sparse: 'nul' }, '.sparse', 'true or false'],
    ['with lower: "yes"', { on: ['queue'], lower: 'yes' }, '.lower', 'true or false'],
    ['with a misspelt option', { on: ['queue'], uniqe: true }, '.uniqe', 'not an option'],
  ])('%s', (_, spec, path, advice) => {
    const error = errorOf(() => define(Task, { primaryKey: 'id', indexes: { mine: spec } }));
    expect(error).toMatchObject({ code: 'DefinitionInvalid', path: `indexes.mine${path}` });
    expect(error.message).toContain(advice);
  });

  it.each(['primaryKey', '__proto__', ''])('called "%s"', (name) => {
    const error = errorOf(() => define(Task, { primaryKey: 'id', indexes: { [name]: ['queue'] } }));
    expect(error).toMatchObject({ code: 'DefinitionInvalid', path: `indexes.${name}` });
    expect(error.message).toMatch(ADVICE);
  });

  it.each([null, 'queue', 5, [['queue']]])('if indexes is %j', (indexes) => {
    const error = errorOf(() => define(Task, { primaryKey: 'id', indexes }));
    expect(error).toMatchObject({ code: 'DefinitionInvalid', path: 'indexes' });
    expect(error.message).toMatch(ADVICE);
  });
});

describe('createStore() rejects', () => {
  it.each([undefined, null, 'tables'])('the options %s', (options) => {
    expect(errorOf(() => create(options)).message).toMatch(ADVICE);
  });

  it.each([
    ['tables', undefined],
    ['tables', null],
    ['tables', {}],
    ['tables.tasks', { tasks: undefined }],
    ['tables.tasks', { tasks: null }],
    ['tables.tasks', { tasks: { primaryKey: ['id'], indexes: {} } }],
    ['tables.tasks', { tasks: { ...tasks } }],
    ['tables.', { '': tasks }],
    ['tables.\ud800', { '\ud800': tasks }],
  ])('%s: %j', (path, tables) => {
    const error = errorOf(() => create({ tables }));
    expect(error).toMatchObject({ code: 'DefinitionInvalid', path });
    expect(error.message).toMatch(ADVICE);
  });

  it.each(['offset', 'lineage', 'close', 'at', 'nextId', 'random', 'then', 'constructor', 'toString', '__proto__'])(
    'a table with the reserved name %s',
    (name) => {
      const error = errorOf(() => create({ tables: { [name]: tasks } }));
      expect(error).toMatchObject({ code: 'DefinitionInvalid', path: `tables.${name}` });
      expect(error.message).toContain('another');
    },
  );

  it.each([
    ['keep', 'none'],
    ['keep', null],
    ['keep', 5],
    ['keep', {}],
    ['keep.days', { days: 1 }],
    ['keep.batches', { batches: -1 }],
    ['keep.ageMs', { ageMs: 1.5 }],
    ['keep.bytes', { bytes: NaN }],
    ['keep.batches', { batches: '5' }],
    ['clock', 5],
    ['onError', 'log'],
    ['lineage', ''],
    ['lineage', 5],
    ['rowBytesMax', -1],
    ['batchChangesMax', 1.5],
    ['batchBytesMax', '5'],
    ['idWindow', NaN],
    ['pinnedBytesMax', -Infinity],
    ['retention', 'all'],
  ])('%s: %j', (path, value) => {
    const [option] = path.split('.');
    const error = errorOf(() => create({ tables: { tasks }, [option!]: value }));
    expect(error).toMatchObject({ code: 'DefinitionInvalid', path });
    expect(error.message).toMatch(ADVICE);
  });

  it('the option mode, and says to remove it', () => {
    const error = errorOf(() => create({ tables: { tasks }, mode: 'production' }));
    expect(error).toMatchObject({ code: 'DefinitionInvalid', path: 'mode' });
    expect(error.message).toContain('remove it');
  });

  it('invalid options, but accepts options that are set to undefined', () => {
    expect(create({ tables: { tasks }, keep: undefined, clock: undefined, idWindow: undefined })).toBeDefined();
  });
});

describe('a table with every kind of index', () => {
  const Book = t.intersection([
    t.strict({ id: t.string, title: t.string, year: t.Int, tags: t.readonlyArray(t.string), size: t.bigint }),
    t.strict({ marks: t.record(t.string, t.number), lent: t.union([t.string, t.null]), sold: date }),
    t.exact(t.partial({ shelf: t.string })),
  ]);
  const books = table(Book, {
    primaryKey: 'id',
    indexes: {
      short: ['year', 'title'],
      long: { on: ['year', 'title'] },
      folded: { on: ['title'], lower: true },
      byTag: { each: 'tags' },
      byTagFolded: { each: 'tags', lower: true },
      byMark: { keys: 'marks' },
      byMarkValue: { entries: 'marks' },
      computed: { by: (book) => [book.title.length, book.title] },
      sometimes: { by: (book) => (book.year > 1900 ? [book.year] : undefined), sparse: true },
      modern: { on: ['title'], where: (book) => book.year > 1900 },
      byShelf: { on: ['shelf'], sparse: true },
      byLent: ['lent'],
      lentOnly: { on: ['lent'], sparse: 'null' },
      bySize: ['size'],
      bySold: ['sold'],
      one: { on: ['title', 'year'], unique: true },
    },
  });
  const store = createStore({ tables: { books } });
  const book = { tags: [], marks: {}, size: 1n, lent: null, sold: new Date(0) };
  store.transact((tx) => {
    tx.books.insert({ ...book, id: 'a', title: 'Emma', year: 1815, tags: ['B', 'a', 'B'], size: -5n, shelf: 's2' });
    tx.books.insert({ ...book, id: 'b', title: 'EMMA', year: 2020, marks: { good: 1, bad: 2 }, lent: 'z' });
    tx.books.insert({ ...book, id: 'c', title: 'Dune', year: 1965, tags: ['b'], marks: { good: 0 }, shelf: 's1' });
    tx.books.insert({ ...book, id: 'd', title: 'It', year: 1986, size: 2n ** 70n, lent: 'y', sold: new Date(-1) });
  });

  it.each([
    ['on fields, as a list', 'short', {}, 'a c d b'],
    ['on fields, as an object', 'long', { gt: [1815], lte: [1986, 'It'] }, 'c d'],
    ['on text in lower case', 'folded', { prefix: ['eMmA'] }, 'a b'],
    ['on each element, once per row', 'byTag', {}, 'a c'],
    ['on each element, by prefix', 'byTag', { prefix: ['b'] }, 'c'],
    ['on each element in lower case', 'byTagFolded', { prefix: ['B'] }, 'a c'],
    ['on the keys of a map', 'byMark', { prefix: ['good'] }, 'b c'],
    ['on the entries of a map', 'byMarkValue', { prefix: ['good', 1] }, 'b'],
    ['on the entries of a map, by key only', 'byMarkValue', { prefix: ['good'] }, 'c b'],
    ['on computed keys', 'computed', {}, 'd c b a'],
    ['on keys computed for some rows', 'sometimes', {}, 'c d b'],
    ['on rows that meet a condition', 'modern', {}, 'c b d'],
    ['on an optional field', 'byShelf', {}, 'c a'],
    ['on a nullable field, with null first', 'byLent', {}, 'a c d b'],
    ['on a nullable field, without null', 'lentOnly', {}, 'd b'],
    ['on bigints', 'bySize', {}, 'a b c d'],
    ['on Dates', 'bySold', {}, 'd a b c'],
  ])('scans an index %s in key order', (_, index, range, ids) => {
    const rows = store.now().books.scan(index as 'short', range as never);
    expect(Array.from(rows, ({ id }) => id).join(' ')).toBe(ids);
  });

  it('finds a row by a unique key', () => {
    expect(store.now().books.find('one', 'Dune', 1965)?.id).toBe('c');
    expect(store.now().books.find('one', 'Dune', 1966)).toBeUndefined();
  });

  it('has a readonly definition', () => {
    expect(books.primaryKey).toEqual(['id']);
    expect(Object.keys(books.indexes)).toHaveLength(16);
    expect(() => Object.assign(books.indexes, { more: ['id'] })).toThrow(TypeError);
    expect(() => (books.primaryKey as string[]).push('title')).toThrow(TypeError);
  });

  it('can be used by several stores, and under several names', () => {
    const one = createStore({ tables: { books, more: books } });
    one.transact((tx) => tx.books.insert({ ...book, id: 'a', title: 'It', year: 1986 }));
    expect([one.now().books.size, one.now().more.size, store.now().books.size]).toEqual([1, 0, 4]);
  });

  it('passes store.check()', () => {
    expect(() => store.check()).not.toThrow();
  });
});

describe('a table definition', () => {
  const Item = t.strict({ id: t.string, n: t.number });

  it('can be a union, with indexes on common and optional fields', () => {
    const Event = t.union([
      t.strict({ type: t.literal('sent'), id: t.string, to: t.string }),
      t.strict({ type: t.literal('read'), id: t.string, at: t.number }),
    ]);
    const events = define(Event, {
      primaryKey: 'id',
      indexes: { byType: ['type'], byAt: { on: ['at'], sparse: true } },
    });
    const store = createStore({ tables: { events } });
    store.transact((tx) => {
      tx.events.insert({ type: 'sent', id: 'a', to: 'x' });
      tx.events.insert({ type: 'read', id: 'b', at: 5 });
    });
    const ids = (index: string) => Array.from(store.now().events.scan(index), ({ id }) => id);
    expect([ids('byType'), ids('byAt')]).toEqual([['b', 'a'], ['b']]);
  });

  it('can use codecs that are not from io-ts', () => {
    const even = { name: 'even', is: (n: unknown): n is number => Number(n) % 2 === 0, decode: String, encode: String };
    const items = define(t.strict({ id: t.string, n: even as never }), { primaryKey: 'id' });
    const store = createStore({ tables: { items } });
    expect(() => store.transact((tx) => tx.items.insert({ id: 'a', n: 3 }))).toThrow('even');
    expect(store.transact((tx) => tx.items.insert({ id: 'a', n: 4 })).result).toEqual({ id: 'a', n: 4 });
  });

  it('can name indexes and fields like members of Object.prototype', () => {
    const Row = t.strict({ id: t.string, constructor: t.string, valueOf: t.number });
    const items = define(Row, {
      primaryKey: ['id', 'constructor'],
      indexes: { toString: ['valueOf'], constructor: ['id'] },
    });
    const store = createStore({ tables: { items } });
    store.transact((tx) => tx.items.insert({ id: 'a', constructor: 'b', valueOf: 3 }));
    const db = store.now();
    expect(db.items.get(['a', 'b'])).toEqual(db.items.first('toString', { prefix: [3 as never] }));
    expect(db.items.count('constructor', { prefix: ['a'] })).toBe(1);
  });

  it('copies its options', () => {
    const on: ('n' | 'id')[] = ['n'];
    const keep = { batches: 5 };
    const items = table(Item, { primaryKey: 'id', indexes: { byN: on, byNObject: { on } } });
    on.push('id');
    const store = createStore({ tables: { items }, keep });
    keep.batches = 0;
    store.transact((tx) => tx.items.insert({ id: 'a', n: 1 }));
    expect(errorOf(() => store.now().items.scan('byN', { prefix: [1, 'a'] as never })).code).toBe('RangeInvalid');
    expect(errorOf(() => store.now().items.scan('byNObject', { prefix: [1, 'a'] as never })).code).toBe('RangeInvalid');
    expect(store.retainedFrom).toBe(1);
  });

  it('takes the length of computed keys from committed rows only', () => {
    const by = ({ n }: { readonly n: number }): [number, ...number[]] => (n > 2 ? [n, n, n] : [n, n]);
    const items = table(Item, { primaryKey: 'id', indexes: { byPair: { by } } });
    const store = createStore({ tables: { items } });
    const insert = (n: number) => store.transact((tx) => tx.items.insert({ id: `${n}`, n })).result.n;
    store.with((tx) => tx.items.insert({ id: '3', n: 3 }));
    expect(insert(1)).toBe(1);
    expect(errorOf(() => insert(3))).toMatchObject({ code: 'KeyInvalid' });
    expect(createStore({ tables: { items } }).transact((tx) => tx.items.insert({ id: '3', n: 3 })).result.n).toBe(3);
  });
});
