import * as t from 'io-ts';
import { createStore, effects, event, projection, table } from 'memoir';
import { describe, expect, it } from 'vitest';
import { eraseAsAdvised, refusedPlaces } from '../../../../support/stores/erase-as-advised.js';

const Person = t.strict({ id: t.string, name: t.string, home: t.strict({ city: t.string }), tags: t.array(t.string) });
const people = table(Person, { primaryKey: 'id' });
const orders = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const tables = { people, orders };

const ada = { name: 'Ada B. "A." Lovelace', home: { city: 'Berlin' }, tags: ['premium', '2026'] };
const bob = { name: 'Bob', home: { city: 'Berlin' }, tags: ['new', 'premium'] };

const IN_META = { eraseIn: [{ place: 'all:meta', by: 'about' }], keep: ['all:meta'] };
const EMPTY = { evenEmpty: true };

function create(ids: readonly [string, string]) {
  const store = createStore({ tables });
  store.transact((tx) => {
    tx.people.insert({ id: ids[0], ...ada });
    tx.people.insert({ id: ids[1], ...bob });
  });
  return store;
}

describe('the texts that an erasure searches for', () => {
  it('exclude short numbers, and values that other rows have anywhere in the same field', async () => {
    const store = create(['p1', 'p2']);
    const data = { order: 'o1', text: 'premium, to Berlin, since 2026' };
    store.transact(() => undefined, { ...EMPTY, meta: data });
    await store.erase({ table: 'people', key: 'p1' });
    expect(store.batch(2).meta).toEqual(data);
  });

  it('do not include keys that are numbers: other tables may have the same', async () => {
    const store = create(['1017', '1018']);
    const data = { order: '1017', text: 'Bob has paid 1017 EUR' };
    store.transact((tx) => tx.orders.insert({ id: '1017' }), { meta: data });
    await store.erase({ table: 'people', key: '1017' }, { eraseIn: ['all:meta'], keep: ['all:meta'] });
    expect(store.batch(2).meta).toEqual(data);
  });

  it('are also found URL-encoded, form-encoded and JSON-escaped', async () => {
    const store = create(['p1', 'p2']);
    const inUrl = encodeURIComponent(ada.name);
    const text = `${inUrl} ${inUrl.replaceAll('%20', '+')} ${JSON.stringify({ name: ada.name })}`;
    store.transact(() => undefined, { ...EMPTY, meta: { text, by: 'p1' } });
    await store.erase({ table: 'people', key: 'p1' }, { eraseIn: [{ place: 'all:meta', by: 'by' }] });
    expect(store.batch(2).meta['text']).toBe('erased erased {"name":"erased"}');
  });

  it('are found in the keys of a map, but not in field names', async () => {
    const Voted = event(t.strict({ votes: t.record(t.string, t.Int), total: t.Int }), { personal: [] });
    const votes = table(t.strict({ id: t.Int, by: t.record(t.string, t.Int) }), { primaryKey: 'id' });
    const counted = projection({
      name: 'counted',
      version: 1,
      sources: {},
      events: { Voted },
      tables: { votes },
      on: { Voted: (tx, { data }, { offset }) => void tx.votes.insert({ id: offset, by: data.votes }) },
    });
    const store = createStore({ tables, events: { Voted }, projections: [counted] });
    store.transact((tx) => tx.people.insert({ id: 'p1', ...ada, name: 'total' }));
    store.transact((tx) => tx.emit('Voted', { votes: { p1: 1, bob: 2 }, total: 3 }));
    const row = { table: 'people', key: 'p1' } as const;
    expect(await refusedPlaces(store.erase(row))).toEqual({ 'event:Voted.votes': 'keep' });
    store.check();
  });
});

it('a pending delivery is not lost if its key contains an erased text', async () => {
  const personal = { table: 'people', key: () => 'p1', fields: { text: 'by erased' } };
  const Paid = event(t.strict({ order: t.string, text: t.string }), { personal });
  const handled: unknown[] = [];
  let isDown = true;
  const provider = effects({
    name: 'provider',
    events: { Paid },
    retry: { firstMs: 1 },
    on: {
      Paid: ({ data }) => {
        if (isDown) throw new Error('down');
        handled.push(data);
      },
    },
  });
  const store = createStore({ tables, events: { Paid }, effects: [provider], onError: () => undefined });
  store.transact((tx) => tx.people.insert({ id: 'p1', ...ada }));
  store.transact((tx) => tx.emit('Paid', { order: 'o1', text: 'by p1' }), { id: 'payment of p1' });
  await eraseAsAdvised(store, { table: 'people', key: 'p1' });
  const keys = store.effects.due().map(({ key }) => key);
  expect(keys).toEqual([expect.stringMatching(/^provider:\d+:1:erased:[\w-]+$/)]);
  isDown = false;
  await store.effects.idle();
  expect(handled).toEqual([{ order: 'o1', text: 'by erased' }]);
  store.check();
  store.close();
});

describe('a text that other rows have in common with the erased one', () => {
  const places = table(t.strict({ id: t.string, city: t.string, code: t.string }), { primaryKey: 'id' });

  async function eraseYork(other: string, texts: readonly string[], options = {}) {
    const store = createStore({ tables: { places } });
    store.transact((tx) => tx.places.insert({ id: 'p1', city: 'York', code: 'YO' }));
    store.transact((tx) => tx.places.insert({ id: 'p2', city: other, code: '' }));
    store.transact((tx) => tx.places.delete('p2'));
    for (const text of texts)
      store.transact(() => undefined, { ...EMPTY, meta: text.startsWith('p1') ? { text, about: 'p1' } : { text } });
    const { kept } = await store.erase({ table: 'places', key: 'p1' }, { ...IN_META, ...options });
    return {
      texts: texts.map((_, i) => store.batch(i + 4).meta['text']),
      kept: kept.flatMap(({ offsets }) => offsets),
    };
  }

  it('does not count where it is part of a longer value of another row', async () => {
    expect(await eraseYork('New York', ['YORK', 'p1: NEW YORK, not York', 'New%20York'])).toEqual({
      texts: ['YORK', 'erased: NEW YORK, not erased', 'New%20York'],
      kept: [4],
    });
  });

  it('counts only in data with the erased key if another row had the same text, or it is short', async () => {
    expect(await eraseYork('York', ['York', 'p1 in York', 'YO', 'p1 in YO'])).toEqual({
      texts: ['York', 'erased in erased', 'YO', 'erased in erased'],
      kept: [],
    });
  });

  it('counts case-sensitively if another row had it in a different letter case', async () => {
    expect((await eraseYork('YORK', ['York', 'YORK'])).kept).toEqual([4]);
  });

  it('identifies the person if it is among `texts`, but only as the whole value of a field in `by`', async () => {
    expect(
      await eraseYork('Hull', ['York', 'To York'], { texts: ['York'], eraseIn: [{ place: 'all:meta', by: 'text' }] }),
    ).toEqual({
      texts: ['erased', 'To York'],
      kept: [5],
    });
  });

  it('does not link data to the erased row if the keys of other rows contain it too', async () => {
    const users = table(t.strict({ firm: t.string, no: t.Int, name: t.string }), { primaryKey: ['firm', 'no'] });
    const store = createStore({ tables: { users } });
    store.transact((tx) => [1, 2].map((no) => tx.users.insert({ firm: 'acme', no, name: 'Bob' })));
    store.transact(() => undefined, { ...EMPTY, meta: { text: 'Bob of acme' } });
    await eraseAsAdvised(store, { table: 'users', key: ['acme', 1] });
    expect(store.batch(2).meta['text']).toBe('Bob of acme');
  });
});
