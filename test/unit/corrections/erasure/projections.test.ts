import * as t from 'io-ts';
import {
  createStore,
  readAt,
  event,
  MemoirError,
  openReplica,
  projection,
  readSnapshot,
  table,
  valueProjection,
} from 'memoir';
import { count, groupBy } from 'memoir/folds';
import { filter, firstValueFrom } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const people = table(t.strict({ id: t.string, city: t.string }), { primaryKey: 'id' });
const items = table(t.strict({ id: t.string, kind: t.string }), { primaryKey: 'id' });
const tables = { people, items };
const visitorOf = ({ city }: { city: string }) => (['York', 'Leeds'].includes(city) ? 'p1' : undefined);
const Visited = event(t.strict({ city: t.string }), {
  personal: { table: 'people', key: visitorOf, fields: { city: 'erased' } },
});
const events = { Visited };
const cities = groupBy({ name: 'cities', of: { people }, by: 'city', measures: { n: count() } });
const kinds = groupBy({ name: 'kinds', of: { items }, by: 'kind', measures: { n: count() } });
const visits = projection({
  name: 'visits',
  events,
  tables: { visits: table(t.strict({ city: t.string, n: t.number }), { primaryKey: 'city' }) },
  on: { Visited: (tx, { data: { city } }) => void tx.visits.put({ city, n: (tx.visits.get(city)?.n ?? 0) + 1 }) },
});
const definitions = { tables, events, projections: [cities, kinds, visits] } as const;
/** Says that whatever has this city is the person's. */
const YORK = { texts: ['York'], eraseIn: [{ place: 'projection:visits', by: 'city' }] };
const p1 = { table: 'people', key: 'p1' } as const;
const stale = expect.objectContaining({ code: 'ProjectionStale', projection: 'cities' }) as Error;

const projectionPast = 'recorded';
const create = (batches = 100) => createStore({ ...definitions, keep: { batches }, projectionPast, stateHash: true });

/** The person in York comes in batch 3. */
function fill(store: ReturnType<typeof create>): typeof store {
  store.transact((tx) => [
    tx.people.insert({ id: 'p2', city: 'New York' }),
    tx.items.insert({ id: 'a', kind: 'York' }),
  ]);
  store.transact((tx) => tx.people.insert({ id: 'p3', city: 'New York' }));
  store.transact((tx) => tx.people.insert({ id: 'p1', city: 'York' }));
  store.transact((tx) => ['York', 'New York'].map((city) => tx.emit('Visited', { city })));
  return store;
}

describe('the projections of a store', () => {
  it('are folded again if their input changes, and keep the rows of others', async () => {
    const store = fill(create());
    expect(await eraseAsAdvised(store, p1)).toMatchObject({ refolded: ['cities', 'kinds', 'visits'], searched: [] });
    store.transact((tx) => tx.people.delete('p2'));
    expect([...store.now().cities.scan()]).toEqual([{ city: 'New York', n: 1 }]);
    expect([...store.now().visits.scan()].map(({ city }) => city)).toEqual(['New York', 'erased']);
    expect(store.asOf(3).kinds.get('York')?.n).toBe(1);
    expect(store.batch(3).changes).toEqual([]);
  });

  it('throw on reads of exactly those past states from which an erasure has removed rows', async () => {
    const store = fill(create());
    const open = store.asOf(3);
    await eraseAsAdvised(store, p1);
    store.transact((tx) => tx.people.insert({ id: 'p4', city: 'Leeds' }));
    await eraseAsAdvised(store, { table: 'people', key: 'p4' }, { fields: { city: 'nowhere' } });
    for (const offset of [3, 4, 6]) expect(() => store.asOf(offset).cities).toThrow(stale);
    expect(() => store.asOf(3).cities).toThrow('read it at offset 5 or later');
    for (const offset of [2, 5]) expect([...store.asOf(offset).cities.scan()]).toEqual([{ city: 'New York', n: 2 }]);
    expect(store.asOf(3).people.size).toBe(2);
    expect(open.cities.get('York')?.n).toBe(1);
  });

  it('lose erased values that are not strings', async () => {
    const accounts = table(t.strict({ id: t.string, salary: t.number }), { primaryKey: 'id' });
    const highest = valueProjection({
      name: 'highest',
      sources: { accounts },
      value: t.number,
      initial: 0,
      on: { changes: { accounts: (most, { after }) => Math.max(most, after?.salary ?? 0) } },
    });
    const store = createStore({ tables: { accounts }, projections: [highest] });
    for (const [id, salary] of Object.entries({ a: 10, b: 98_765, c: 20 }))
      store.transact((tx) => tx.accounts.insert({ id, salary }));
    await eraseAsAdvised(store, { table: 'accounts', key: 'b' }, { fields: { salary: 0 } });
    expect([highest.read(store.asOf(1)), store.read(highest.read)]).toEqual([10, 20]);
    expect(JSON.stringify([2, 3, 4].map((offset) => store.batch(offset).changes))).not.toContain('98765');
  });

  it('fall back to `eraseIn` only if refolding needs deleted batches, as the receipt reports', async () => {
    const store = fill(create(1));
    expect(await eraseAsAdvised(store, p1, YORK)).toMatchObject({
      refolded: ['cities', 'kinds'],
      searched: ['visits'],
    });
    expect([...store.now().cities.scan()]).toEqual([{ city: 'New York', n: 2 }]);
    expect([...store.now().visits.scan()]).toEqual([{ city: 'New York', n: 1 }]);
  });

  it('throw in the background for the past states from which `eraseIn` has removed a row', async () => {
    const store = createStore({ tables, events, keep: { batches: 1 } });
    using background = await store.project(visits, { keep: 'all', hold: true });
    fill(store as never);
    await background.waitFor(store.head);
    store.transact((tx) => tx.people.delete('p3'));
    await eraseAsAdvised(store, p1, YORK);
    await background.waitFor(store.head);
    await expect(readAt(background, 4, (db) => db.visits.size)).rejects.toMatchObject({ code: 'ProjectionStale' });
    expect([...background.now().visits.scan()]).toEqual([{ city: 'New York', n: 1 }]);
  });

  it('throw for the past states from which `eraseIn` has removed a row, if they cannot be rebuilt', async () => {
    const store = fill(create(1));
    await eraseAsAdvised(store, p1, YORK);
    expect(() => store.asOf(4).visits.size).toThrow(expect.objectContaining({ code: 'ProjectionStale', offset: 4 }));
    expect([...store.now().visits.scan()]).toEqual([{ city: 'New York', n: 1 }]);
    await expect(store.rebuild(visits)).rejects.toMatchObject({ code: 'OffsetCompacted' });
  });

  it('fall back to `eraseIn` if their folds fail without the erased values', async () => {
    const firsts = projection({
      name: 'firsts',
      events,
      tables: { firsts: table(t.strict({ city: t.string }), { primaryKey: 'city' }) },
      on: { Visited: (tx, { data }) => void tx.firsts.insert(data) },
    });
    const store = createStore({ tables, events, projections: [firsts] });
    for (const city of ['York', 'Leeds', 'Hull'])
      store.transact((tx) => [
        tx.people.put({ id: city === 'Hull' ? 'p2' : 'p1', city }),
        tx.emit('Visited', { city }),
      ]);
    const eraseIn = [{ place: 'projection:firsts', by: 'city' }];
    expect(await eraseAsAdvised(store, p1, { texts: ['York', 'Leeds'], eraseIn })).toMatchObject({
      refolded: [],
      searched: ['firsts'],
    });
    expect([...store.now().firsts.scan()]).toEqual([{ city: 'Hull' }]);
  });

  it.each([
    ['searched', 2],
    ['folded again', 100],
  ])(
    'name the tables that lose rows with an erased field, and warn readers that miss it, if %s',
    async (_, batches) => {
      const missed: unknown[] = [];
      const onError = (error: unknown): void => {
        if (error instanceof MemoirError && error.reason === 'ErasureMissed') missed.push(error.table);
      };
      const store = fill(createStore({ ...definitions, keep: { batches }, onError }));
      const { offset } = await eraseAsAdvised(store, p1, { ...YORK, fields: { city: 'nowhere' } });
      const erases = store.batch(offset).meta['erases'];
      expect(erases).toMatchObject({ others: { visits: store.now().visits.size } });
      expect(erases).toHaveProperty('removedFrom', expect.arrayContaining(['cities', 'visits']));
      for (const name of ['people', 'visits'] as const)
        await firstValueFrom(store.changes({ from: offset, tables: [name] }));
      expect(missed).toEqual(['visits']);
      const messages = store.changes({ after: null, from: offset, tables: ['people', 'cities'] });
      await firstValueFrom(messages.pipe(filter(({ marker }) => marker === undefined)));
      expect(missed).toEqual(['visits', 'cities']);
    },
  );

  it('are the same in a replica, whose past is incomplete, too', async () => {
    const store = fill(create());
    using replica = openReplica({ ...definitions, projectionPast, stateHash: true });
    void replica.follow(store);
    await replica.store.waitFor(store.head);
    await eraseAsAdvised(store, p1, { fields: { city: 'nowhere' } });
    await replica.store.waitFor(store.head);
    for (let offset = 1; offset <= store.head; offset++)
      expect(replica.store.batch(offset)).toEqual(store.batch(offset));
    expect(replica.store.stateHash()).toBe(store.stateHash());
    expect(() => replica.store.asOf(3).cities).toThrow(stale);
  });

  it('cannot be corrected in a replica that has missed the erasure of a field', async () => {
    const store = fill(create());
    using replica = openReplica({ ...definitions, lineage: store.lineage });
    for (const offset of [1, 2, 3, 4]) replica.apply(store.batch(offset));
    await eraseAsAdvised(store, p1, { fields: { city: 'nowhere' } });
    expect(() => replica.apply(store.batch(5))).toThrow('restore a snapshot');
  });
});

describe('a projection that follows a store', () => {
  it('goes on after an erasure in a table that it does not read, and loses the texts in `meta`', async () => {
    const store = create();
    using follower = await store.project(kinds);
    store.transact((tx) => tx.people.insert({ id: 'p1', city: 'York' }), { meta: { actor: 'p1', from: 'York' } });
    await follower.waitFor(1);
    await store.erase(p1, { eraseIn: ['all:meta'] });
    store.transact((tx) => tx.items.insert({ id: 'b', kind: 'York' }));
    await follower.waitFor(store.head);
    expect([follower.now().kinds.get('York')?.n, (await follower.batch(1)).meta]).toEqual([
      1,
      { actor: 'erased', from: 'erased' },
    ]);
  });

  it('tells its subscribers the correction as a change', async () => {
    const store = fill(create());
    using follower = await store.project(cities);
    const seen: unknown[] = [];
    follower
      .changes({ tables: ['cities'] })
      .subscribe(({ changes }) => seen.push(...changes.map(({ kind, key }) => [kind, key])));
    await eraseAsAdvised(store, p1, { fields: { city: 'nowhere' } });
    await follower.waitFor(store.head);
    expect(seen).toEqual([
      ['delete', 'York'],
      ['insert', 'nowhere'],
    ]);
  });

  it('falls back to `eraseIn` if refolding needs deleted batches, as the receipt reports', async () => {
    const store = createStore({ tables, events, keep: { batches: 1 } });
    using follower = await store.project(visits, { hold: true });
    fill(store as never);
    await follower.waitFor(store.head);
    store.compact(store.head);
    const eraseIn = [{ place: 'projection:visits', by: 'city' }];
    expect((await eraseAsAdvised(store, p1, { ...YORK, eraseIn })).searched).toEqual(['visits']);
    await follower.waitFor(store.head);
    expect([...follower.now().visits.scan()]).toEqual([{ city: 'New York', n: 1 }]);
  });

  it('does not take erased values from a snapshot of itself, nor from a build that was under way', async () => {
    const store = fill(create());
    using first = await store.project(cities);
    const snapshot = await readSnapshot(await first.snapshot().toBytes());
    const erasing = eraseAsAdvised(store, p1);
    using during = await store.project(cities);
    const { offset } = await erasing;
    using after = await store.project(cities, { snapshot });
    for (const follower of [during, after]) {
      await follower.waitFor(offset);
      expect([...follower.now().cities.scan()]).toEqual([{ city: 'New York', n: 2 }]);
    }
  });
});

it('a projection loses only the data that it has derived from an erased text', async () => {
  const customers = table(t.strict({ id: t.string, name: t.string }), { primaryKey: 'id' });
  const cards = table(t.strict({ id: t.string, title: t.string, changed: t.string }), { primaryKey: 'id' });
  const card = projection({
    name: 'card',
    sources: { customers },
    tables: { cards },
    on: {
      changes: {
        customers: (tx, { key, after }, { offset }) => {
          if (after !== undefined) tx.cards.put({ id: key, title: after.name.toUpperCase(), changed: `in ${offset}` });
        },
      },
    },
  });
  const store = createStore({ tables: { customers }, projections: [card] });
  for (const id of ['c1', 'c2']) store.transact((tx) => tx.customers.insert({ id, name: 'Ada' }));
  await eraseAsAdvised(store, { table: 'customers', key: 'c1' }, { fields: { name: 'nobody' } });
  expect([...store.now().cards.scan()]).toEqual([
    { id: 'c1', title: 'NOBODY', changed: 'in 3' },
    { id: 'c2', title: 'ADA', changed: 'in 2' },
  ]);
  expect([1, 2].map((offset) => store.batch(offset).changes.map(({ table: name }) => name))).toEqual([
    ['customers'],
    ['customers', 'cards'],
  ]);
  store.check();
});
