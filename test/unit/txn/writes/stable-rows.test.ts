import { type } from 'arktype';
import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';

import * as core from '../../../../src/entries/core.js';
import { createStore, projection, table } from '../../../../src/entries/index.js';
import { olderRules } from '../../../support/stores/older-rules.js';

const toCents = (euros: number): number => euros * 100;
const Item = z.object({ id: z.int(), price: z.number().overwrite(toCents) });
const items = table(Item, { primaryKey: 'id' });
const item = { id: 1, price: 12.5 };
const refusal = (reason: string, path: string): Error => expect.objectContaining({ code: 'RowInvalid', reason, path });
const UNSTABLE = refusal('SchemaUnstable', 'price');

describe('a schema that changes its own output', () => {
  it.each([
    ['Zod', Item],
    ['Valibot', v.object({ id: v.number(), price: v.pipe(v.number(), v.transform(toCents)) })],
    ['ArkType', type({ id: 'number', price: type('number').pipe(toCents) })],
  ])('is refused by each statement with %s', async (_library, schema) => {
    const store = createStore({ tables: { items: table(schema as typeof Item, { primaryKey: 'id' }) } });
    expect(() => store.transact((tx) => tx.items.insert(item))).toThrow(UNSTABLE);
    store.transact((tx) => tx.items.insert({ id: 1, price: 0 }));
    expect(() => store.transact((tx) => tx.items.put(item))).toThrow(UNSTABLE);
    expect(() => store.transact((tx) => tx.items.update(1, item))).toThrow(UNSTABLE);
    expect(() => store.transact((tx) => tx.items.update(1, () => item))).toThrow(UNSTABLE);
    await expect(store.transactAsync((tx) => Promise.resolve(tx.items.put(item)))).rejects.toThrow(UNSTABLE);
    expect(store.head).toBe(1);
  });

  it('is refused by the core, and by a fork', async () => {
    const options = { tables: { items } };
    expect(() => core.createStore(options).transact((tx) => tx.items.put(item))).toThrow(UNSTABLE);
    using fork = await createStore(options).fork();
    expect(() => fork.transact((tx) => tx.items.put(item))).toThrow(UNSTABLE);
  });
});

it('does not check an entry of 0.12 without the rule in production', () => {
  const store = createStore({ ...olderRules({ requireStableRows: false, mode: 'production' }), tables: { items } });
  expect(store.transact((tx) => tx.items.put(item)).result.price).toBe(1250);
});

it('checks the writes of a fold, except in an old entry in production mode', () => {
  const events = { Listed: z.object({}) };
  const listed = projection({
    name: 'listed',
    events,
    tables: { items },
    on: { Listed: (tx) => void tx.items.put(item) },
  });
  const options = { events, projections: [listed] } as const;
  expect(() => createStore(options).transact((tx) => tx.emit('Listed', {}))).toThrow('its own output');
  const store = createStore({ ...options, ...olderRules({ version: 2, mode: 'production' }) });
  store.transact((tx) => tx.emit('Listed', {}));
  expect(store.now().items.get(1)?.price).toBe(1250);
});

it('runs a schema once if it only checks values', () => {
  const Plain = z.object({ id: z.int(), price: z.number().min(0) });
  const validate = vi.spyOn(Plain['~standard'], 'validate');
  const store = core.createStore({ tables: { items: table(Plain, { primaryKey: 'id' }) } });
  store.transact((tx) => tx.items.put(item));
  expect(validate).toHaveBeenCalledTimes(1);
});

it('lets a schema compute one field from another', () => {
  const Page = z.object({ id: z.int(), title: z.string(), slug: z.string() });
  const pages = table(
    Page.overwrite((page) => ({ ...page, slug: page.title.toLowerCase() })),
    { primaryKey: 'id' },
  );
  const store = createStore({ tables: { pages } });
  store.transact((tx) => tx.pages.insert({ id: 1, title: 'A', slug: '' }));
  expect(store.transact((tx) => tx.pages.update(1, { title: 'B' })).result.slug).toBe('b');
});

describe('a row from before a transform', () => {
  /** Stores a post, and then lets its schema trim texts, sort numbers and supply a default. */
  function storeWith(fields: object) {
    let isNewer = false;
    const text = z.string().overwrite((value) => (isNewer ? value.trim() : value));
    const Post = z
      .object({
        id: z.int(),
        parent: z.int().nullable(),
        title: text,
        tags: z.array(text),
        ranks: z.array(z.int()).overwrite((ranks) => (isNewer ? ranks.toSorted((a, b) => a - b) : ranks)),
        views: z.int(),
        state: z.string().optional(),
      })
      .overwrite((post) => (isNewer ? { state: 'draft', ...post } : post));
    const posts = table(Post, {
      primaryKey: 'id',
      references: { parent: { fields: ['parent'], to: 'self', onDelete: 'setNull' } },
    });
    const store = createStore({ tables: { posts } });
    const post = { id: 0, parent: null, title: 'a', tags: [], ranks: [], views: 0 };
    store.transact((tx) => [tx.posts.insert(post), tx.posts.insert({ ...post, id: 1, parent: 0, ...fields })]);
    store.transact((tx) => tx.posts.update(1, { views: 1 }));
    isNewer = true;
    return store;
  }

  it.each([
    [{ title: ' a' }, 'title'],
    [{ tags: ['a', ' b'] }, 'tags.1'],
    [{ ranks: [2, 1] }, 'ranks.0'],
  ])('keeps %j in every kind of update', async (fields, path) => {
    const store = storeWith(fields);
    const needed = refusal('MigrationNeeded', path);
    expect(() => store.transact((tx) => tx.posts.update(1, { views: 2 }))).toThrow('with a migration');
    expect(() => store.transact((tx) => tx.posts.update(1, (post) => ({ ...post, views: 2 })))).toThrow(needed);
    await expect(store.transactAsync((tx) => Promise.resolve(tx.posts.update(1, { views: 2 })))).rejects.toThrow(
      needed,
    );
    expect(() => store.transact((tx) => tx.posts.delete(0))).toThrow(needed);
    await expect(Promise.resolve().then(() => store.undo(2))).rejects.toThrow(needed);
    expect(store.now().posts.get(1)).toMatchObject(fields);
  });

  it('keeps an item that the update moves within its list', () => {
    const store = storeWith({ tags: [' b'] });
    expect(() => store.transact((tx) => tx.posts.update(1, { tags: ['a', ' b'] }))).toThrow(
      refusal('MigrationNeeded', 'tags.1'),
    );
  });

  it('gets new values transformed, and defaults for absent fields', () => {
    const store = storeWith({ title: ' a', ranks: [2, 3] });
    const { result } = store.transact((tx) => tx.posts.update(1, { title: ' b', ranks: [2, 3, 1] }));
    expect(result).toMatchObject({ title: 'b', ranks: [1, 2, 3], state: 'draft' });
  });

  it('can be replaced by put', () => {
    expect(storeWith({ title: ' a' }).transact((tx) => tx.posts.put(tx.posts.getOrThrow(1))).result.title).toBe('a');
  });

  it('can have a field erased', async () => {
    const store = storeWith({ title: ' a', tags: ['private'] });
    await store.erase({ table: 'posts', key: 1 }, { fields: { tags: [] } });
    expect(store.now().posts.get(1)?.tags).toEqual([]);
  });
});

it('checks an update of a list in linear time', () => {
  const List = z.object({ id: z.int(), lines: z.array(z.object({ text: z.string().trim() })) });
  // The test counts reads with a getter, which only an old entry in production mode accepts.
  const rules = olderRules({ version: 2, mode: 'production' });
  const store = createStore({ tables: { lists: table(List, { primaryKey: 'id' }) }, ...rules });
  const stored = Array.from({ length: 300 }, (_, i) => ({ text: `old ${i}` }));
  store.transact((tx) => tx.lists.insert({ id: 1, lines: stored }));
  const get = vi.fn<() => string>(() => ' new');
  const lines = stored.map((line) => Object.defineProperty({ ...line }, 'text', { get }));
  store.transact((tx) => tx.lists.update(1, { lines }));
  expect(get.mock.calls.length).toBeLessThan(30 * lines.length);
});

it('keeps an older value from a transform that modifies its argument', () => {
  let isNewer = false;
  const due = z.date().overwrite((date) => (isNewer ? new Date(date.setUTCHours(0)) : date));
  const loans = table(z.object({ id: z.int(), due, views: z.int() }), { primaryKey: 'id' });
  const store = createStore({ tables: { loans } });
  store.transact((tx) => tx.loans.insert({ id: 1, due: new Date('2027-01-01T12:00Z'), views: 0 }));
  isNewer = true;
  expect(() => store.transact((tx) => tx.loans.update(1, (loan) => ({ ...loan, views: 1 })))).toThrow(
    refusal('MigrationNeeded', 'due'),
  );
});

describe('a transform that modifies the items of an updated list', () => {
  const atHour = (hour: number) => ({ day: new Date(hour * 3_600_000) });

  function storeWith(hour: number) {
    let isNewer = false;
    const day = z.date().overwrite((date) => (isNewer ? new Date(date.setUTCHours(0)) : date));
    const trips = table(z.object({ id: z.int(), stops: z.array(z.object({ day })) }), { primaryKey: 'id' });
    const store = createStore({ tables: { trips } });
    store.transact((tx) => tx.trips.insert({ id: 1, stops: [atHour(hour)] }));
    isNewer = true;
    const stored = () => store.now().trips.getOrThrow(1).stops;
    const update = (stops: { day: Date }[]) => store.transact((tx) => tx.trips.update(1, { stops }));
    return { stored, update };
  }

  it('changes neither an older item nor a copy of it', () => {
    const { stored, update } = storeWith(12);
    expect(() => update([atHour(36), atHour(12)])).toThrow(refusal('MigrationNeeded', 'stops.1.day'));
    expect(() => update([...stored(), atHour(36)])).toThrow(refusal('MigrationNeeded', 'stops.0.day'));
    expect(stored()).toEqual([atHour(12)]);
  });

  it('transforms a new item next to stored ones', () => {
    const { stored, update } = storeWith(0);
    update([...stored(), atHour(36)]);
    expect(stored()).toEqual([atHour(0), atHour(24)]);
  });
});

it('passes instances of classes in an update to the schema, and refuses a cycle', () => {
  class LocalDate extends Date {}
  const text = z.preprocess((value) => (value instanceof Set || value instanceof LocalDate ? 'a' : value), z.string());
  const notes = table(z.object({ id: z.int(), texts: z.array(text) }), { primaryKey: 'id' });
  const store = createStore({ tables: { notes } });
  store.transact((tx) => tx.notes.insert({ id: 1, texts: [] }));
  const texts: unknown[] = [new Set(), new LocalDate(0)];
  const update = () => store.transact((tx) => tx.notes.update(1, { texts })).result;
  expect(update().texts).toEqual(['a', 'a']);
  texts.push(texts);
  expect(update).toThrow(expect.objectContaining({ code: 'RowInvalid' }));
});
