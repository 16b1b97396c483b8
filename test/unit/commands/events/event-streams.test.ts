import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import type { MemoirError } from '../../../../src/entries/index.js';
import {
  checkCompatibility,
  createStore,
  describeSchema,
  event,
  json,
  openStore,
  readSnapshot,
  table,
  type Events,
  type Store,
  type StoreOptions,
} from '../../../../src/entries/index.js';
import { avro } from '../../../../src/entries/avro.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const tables = { items: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const events = { Counted: t.strict({ n: t.Int }), Named: t.strict({ name: t.string }) };
const open = (options: Partial<StoreOptions<typeof tables, typeof events>> = {}) =>
  createStore({ tables, events, lineage: 'here', clock: () => 1000, ...options });
type EventStore = Store<typeof tables, typeof events>;
const count = (store: EventStore, stream: string, ...ns: number[]) =>
  ns.forEach((n) => store.transact((tx) => void tx.emit('Counted', { n }, { stream })));
const data = (found: Iterable<{ readonly data: object }>) => Array.from(found, (one) => one.data);

describe('a stream of events', () => {
  it('returns its events with the metadata of their batches', () => {
    const store = open();
    store.transact((tx) => [tx.emit('Counted', { n: 1 }), tx.emit('Named', { name: 'a' }, { stream: 's' })], {
      id: 'one',
      meta: { actor: 'ada' },
    });
    count(store, 'other', 7);
    count(store, 's', 2);
    const found = store.stream('s');
    expect([found.name, found.head, found.floor]).toEqual(['s', 2, 1]);
    expect([...found.read()]).toStrictEqual([
      { offset: 1, at: 1000, id: 'one', meta: { actor: 'ada' }, type: 'Named', data: { name: 'a' }, position: 1 },
      { offset: 3, at: 1000, id: undefined, meta: {}, type: 'Counted', data: { n: 2 }, position: 2 },
    ]);
  });

  it('is a snapshot, and can be read repeatedly', () => {
    const store = open();
    count(store, 's', 1, 2, 3);
    const found = store.stream('s');
    const all = found.read();
    count(store, 's', 4);
    expect(data(all)).toEqual([{ n: 1 }, { n: 2 }, { n: 3 }]);
    expect(data(all)).toEqual([{ n: 1 }, { n: 2 }, { n: 3 }]);
    expect(data(found.read({ from: 2, to: 9 }))).toEqual([{ n: 2 }, { n: 3 }]);
    expect(data(found.read({ reverse: true, limit: 2 }))).toEqual([{ n: 3 }, { n: 2 }]);
    expect(data(found.read({ from: 3, to: 2 }))).toEqual([]);
    expect(data(found.read({ limit: 0 }))).toEqual([]);
    expect(data(store.stream('none').read())).toEqual([]);
    expect(store.stream('none')).toMatchObject({ head: 0, floor: 1 });
  });

  it('rejects removed positions, at the call and during iteration', () => {
    const store = open({ keep: { batches: 2 } });
    count(store, 's', 1, 2);
    const reading = store.stream('s').read()[Symbol.iterator]();
    expect(reading.next().value?.data).toEqual({ n: 1 });
    count(store, 's', 3, 4);
    expect(errorOf(() => reading.next())).toMatchObject({ code: 'OffsetCompacted', requested: 2, floor: 3, head: 2 });
    const found = store.stream('s');
    expect(errorOf(() => found.read())).toMatchObject({
      code: 'OffsetCompacted',
      stream: 's',
      requested: 1,
      floor: 3,
      head: 4,
    });
    expect(data(found.read({ from: found.floor }))).toEqual([{ n: 3 }, { n: 4 }]);
    expect(data(found.read({ reverse: true, limit: 2 }))).toEqual([{ n: 4 }, { n: 3 }]);
    expect(errorOf(() => found.read({ reverse: true })).code).toBe('OffsetCompacted');
    count(store, 'other', 1, 2);
    expect(store.stream('s')).toMatchObject({ head: 4, floor: 5 });
    expect(data(store.stream('s').read({ from: 5 }))).toEqual([]);
  });

  it.each([
    [{ from: -1 }, 'RangeInvalid'],
    [{ from: 0.5 }, 'RangeInvalid'],
    [{ to: '3' }, 'RangeInvalid'],
    [{ limit: NaN }, 'RangeInvalid'],
    [{ reverse: 1 }, 'RangeInvalid'],
    [{ form: 1 }, 'OptionInvalid'],
    [null, 'OptionInvalid'],
  ])('rejects the range %j', (range, code) => {
    const found = open().stream('s');
    expect(errorOf(() => found.read(range as never)).code).toBe(code);
  });

  it.each(['', 5, '\ud800', undefined])('rejects the name %j', (name) => {
    const store = open();
    expect(errorOf(() => store.stream(name as never)).code).toBe('OptionInvalid');
    store.transact((tx) => expect(errorOf(() => tx.stream(name as never)).code).toBe('OptionInvalid'));
  });

  it('is replaced by a restore, which ends reads of the old one', async () => {
    const store = open();
    count(store, 's', 1);
    const bytes = await store.snapshot().toBytes();
    count(store, 's', 2);
    const found = store.stream('s');
    await store.restore(bytes);
    expect(errorOf(() => found.read()).code).toBe('LineageChanged');
    expect(store.stream('s')).toMatchObject({ head: 1, floor: 2 });
    expect(errorOf(() => store.stream('s').read()).code).toBe('OffsetCompacted');
    count(store, 's', 3);
    expect(data(store.stream('s').read({ from: 2 }))).toEqual([{ n: 3 }]);
  });

  it('can be read from encoded batches, and frees its memory with them', async () => {
    const store = open({ keep: { batches: 9000 } });
    for (let i = 1; i <= 9000; i++) count(store, i % 100 === 0 ? 'rare' : `often ${i % 3}`, i);
    await expect.poll(() => store.batch(1) === store.batch(1)).toBe(false);
    const wanted = Array.from({ length: 90 }, (_, i) => ({ n: (i + 1) * 100 }));
    expect(data(store.stream('rare').read())).toEqual(wanted);
    expect(data(store.stream('rare').read({ reverse: true }))).toEqual(wanted.toReversed());
    // Each call removes a limited number of batches.
    for (let i = 0; i < 3; i++) store.compact(8950);
    expect(store.stream('rare').floor).toBe(90);
    expect(data(store.stream('rare').read({ from: 90 }))).toEqual([{ n: 9000 }]);
    expect(data(store.stream('often 1').read({ reverse: true, limit: 1 }))).toEqual([{ n: 8998 }]);
  });
});

describe('a change stream with an events filter', () => {
  const filled = (): EventStore => {
    const store = open();
    store.transact((tx) => tx.items.insert({ id: 'a' }));
    store.transact((tx) => [tx.items.insert({ id: 'b' }), tx.emit('Counted', { n: 1 })]);
    store.transact((tx) => [tx.emit('Counted', { n: 2 }), tx.emit('Named', { name: 'x' })]);
    return store;
  };
  const received = (store: EventStore, options: object): unknown[] => {
    const seen: unknown[] = [];
    store.changes({ from: 1, ...options }).subscribe(({ offset, changes, events: found }) => {
      seen.push([offset, changes.map(({ key }) => key).join(), found.map(({ type }) => type).join()]);
    });
    return seen;
  };

  it.each<[object, unknown[]]>([
    [
      { events: ['Counted'] },
      [
        [2, '', 'Counted'],
        [3, '', 'Counted'],
      ],
    ],
    [
      { events: ['Named'], tables: ['items'] },
      [
        [1, 'a', ''],
        [2, 'b', ''],
        [3, '', 'Named'],
      ],
    ],
    [
      { tables: ['items'] },
      [
        [1, 'a', ''],
        [2, 'b', ''],
      ],
    ],
    [
      { where: ({ key }: { key: string }) => key === 'b', events: ['Counted'] },
      [
        [2, 'b', 'Counted'],
        [3, '', 'Counted'],
      ],
    ],
    [{ events: [] }, []],
    [
      {},
      [
        [1, 'a', ''],
        [2, 'b', 'Counted'],
        [3, '', 'Counted,Named'],
      ],
    ],
  ])('receives what %j selects', (options, wanted) => {
    expect(received(filled(), options)).toEqual(wanted);
  });

  it('receives the whole batch if everything is selected', () => {
    const store = filled();
    const seen: unknown[] = [];
    store.changes({ from: 2, events: ['Counted', 'Named'], tables: ['items'] }).subscribe((one) => seen.push(one));
    expect(seen[0]).toStrictEqual(store.batch(2));
  });

  it.each([
    [{ events: 'Counted' }, { code: 'OptionInvalid' }],
    [{ events: ['counted'] }, { code: 'EventUnknown', event: 'counted' }],
    [{ events: [5] }, { code: 'EventUnknown' }],
  ])('rejects %j', (options, error) => {
    expect(errorOf(() => open().changes(options as never))).toMatchObject(error);
  });
});

describe.each([json, avro])('a log with events and the codec $name', (codec) => {
  const writeLog = async (): Promise<MemoryMedium> => {
    const medium = new MemoryMedium();
    const store = await openStore({ tables, events, log: medium.plan({}, codec), clock: () => 5 });
    await store.transact((tx) => [tx.items.insert({ id: 'a' }), tx.emit('Counted', { n: 1 }, { stream: 's' })]);
    await store.transact((tx) => tx.emit('Named', { name: 'x' }, { stream: 's' }), { id: 'two' });
    await store.close();
    return medium;
  };
  const openWith = async <const E extends Events>(medium: MemoryMedium, now: E, retired: string[] = []) =>
    openStore({ tables, events: now, retired, log: medium.plan({}, codec), clock: () => 5 });

  it('decodes to what was encoded', async () => {
    const store = await openWith(await writeLog(), events);
    expect((await store.batch(1)).events).toStrictEqual([
      { type: 'Counted', data: { n: 1 }, stream: 's', position: 1 },
    ]);
    expect(data(await Array.fromAsync(store.stream('s').read()))).toEqual([{ n: 1 }, { name: 'x' }]);
    expect(await store.transact(() => undefined, { id: 'two' })).toMatchObject({ repeated: true, offset: 2 });
    await store.close();
  });

  it('skips events of removed types, but keeps the positions', async () => {
    const medium = await writeLog();
    const store = await openWith(medium, { Counted: events.Counted }, ['Named']);
    expect((await store.batch(2)).events).toEqual([]);
    expect(store.stream('s').head).toBe(2);
    expect(data(await Array.fromAsync(store.stream('s').read()))).toEqual([{ n: 1 }]);
    const { result } = await store.transact((tx) => tx.emit('Counted', { n: 3 }, { stream: 's' }).position);
    expect(result).toBe(3);
    expect(data(await Array.fromAsync(store.stream('s').read({ from: 2, reverse: true })))).toEqual([{ n: 3 }]);
    await store.close();
    const without = await openStore({ tables, retired: ['Counted', 'Named'], log: medium.plan({}, codec) });
    await without.saveSnapshot();
    await without.close();
    medium.entries.splice(0);
    medium.floor = 4;
    const again = await openWith(medium, events);
    expect([again.stream('s').head, await again.stream('s').floor]).toEqual([3, 4]);
    await again.close();
  });

  it('can be migrated with aliases, defaults and functions', async () => {
    const medium = await writeLog();
    const store = await openWith(medium, {
      Tallied: event(t.strict({ count: t.number, by: t.string }), {
        aliases: ['Counted'],
        fields: { count: { aliases: ['n'] }, by: { default: 'nobody' } },
      }),
      Named: event(t.strict({ first: t.string }), {
        migrate: { 2: ({ name }: { name: string }) => ({ first: name }) },
      }),
    });
    expect(data(await Array.fromAsync(store.stream('s').read()))).toEqual([{ count: 1, by: 'nobody' }, { first: 'x' }]);
    expect((await store.batch(1)).events[0]!.type).toBe('Tallied');
    await store.close();
  });

  it('is rejected with reasons if its events cannot be read', async () => {
    const medium = await writeLog();
    const now = { Counted: t.strict({ n: t.string }), Named: t.strict({ name: t.string, more: t.number }) };
    const error = await openWith(medium, now).catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: 'SchemaIncompatible' });
    const { reasons } = error as MemoirError;
    expect(reasons).toHaveLength(2);
    expect(reasons![0]).toMatch(/^event Counted: data\.n/);
    expect(checkCompatibility({ tables, events }, { tables, events: now })).toEqual(reasons);
    expect(checkCompatibility(describeSchema({ tables, events }), { tables, events: now })).toEqual(reasons);
    expect(checkCompatibility(describeSchema({ tables, events }), { tables })).toEqual([]);
    expect(checkCompatibility(describeSchema({ tables }), { tables, events })).toEqual([]);
  });

  it('accepts events if it had none before, and shows pending ones only to transactions', async () => {
    const medium = new MemoryMedium();
    const before = await openStore({ tables, log: medium.plan({}, codec) });
    await before.transact((tx) => tx.items.insert({ id: 'a' }));
    await before.close();
    const store = await openWith(medium, events);
    const pending = store.transact((tx) => tx.emit('Counted', { n: 1 }, { stream: 's' }));
    expect(store.stream('s')).toMatchObject({ head: 0 });
    expect(store.with((tx) => data(tx.stream('s').read())).result).toEqual([{ n: 1 }]);
    await pending;
    expect(data(await Array.fromAsync(store.stream('s').read()))).toEqual([{ n: 1 }]);
    await store.close();
  });
});

describe('the option expect', () => {
  const filled = (): EventStore => {
    const store = open();
    store.transact((tx) => tx.items.insert({ id: 'a' }));
    count(store, 's', 1, 2);
    return store;
  };
  const transactExpecting = (store: EventStore, condition: unknown) =>
    store.transact((tx) => tx.nextId('n'), { expect: condition as never });

  it.each<[unknown]>([
    [{ stream: 's', is: 'exists' }],
    [{ stream: 's', is: 2 }],
    [{ stream: 'none', is: 'absent' }],
    [{ stream: 'none', is: 0 }],
    [{ query: (db: { items: { size: number } }) => db.items.size, since: 1 }],
    [{ query: () => undefined, since: { lineage: 'here', offset: 0 } }],
    [[3, { stream: 's', is: 2 }, { query: () => 1, since: 3 }]],
    [[]],
  ])('commits if %j holds', (condition) => {
    expect(transactExpecting(filled(), condition)).toMatchObject({ offset: 4 });
  });

  it.each<[unknown, object]>([
    [
      { stream: 's', is: 'absent' },
      { code: 'Conflict', stream: 's', requested: 'absent', actual: 2 },
    ],
    [
      { stream: 's', is: 3 },
      { code: 'Conflict', stream: 's', requested: 3, actual: 2 },
    ],
    [
      { stream: 'none', is: 'exists' },
      { code: 'Conflict', stream: 'none', actual: 0 },
    ],
    [[{ stream: 's', is: 2 }, 2], { code: 'Conflict', requested: 2, head: 3 }],
    [
      { query: (db: { items: { size: number } }) => db.items.size, since: 0 },
      { code: 'Conflict', offset: 1 },
    ],
    [{ stream: 's' }, { code: 'OptionInvalid' }],
    [{ stream: 's', is: 0.5 }, { code: 'OptionInvalid' }],
    [{ stream: '', is: 0 }, { code: 'OptionInvalid' }],
    [{ stream: 's', is: 2, at: 3 }, { code: 'OptionInvalid' }],
    [{ query: 5, since: 0 }, { code: 'OptionInvalid' }],
    [{ query: () => 1 }, { code: 'OffsetInvalid' }],
    [{ query: () => 1, since: 4 }, { code: 'OffsetInFuture' }],
    [{ query: () => 1, since: { lineage: 'there', offset: 1 } }, { code: 'LineageChanged' }],
    [{ query: (db: { items: { scan(): unknown } }) => db.items.scan(), since: 0 }, { code: 'LazyResult' }],
    [{ query: () => Promise.reject(new Error('late')), since: 0 }, { code: 'LazyResult' }],
    [[[3]], { code: 'OffsetInvalid' }],
    ['3', { code: 'OffsetInvalid' }],
  ])('rejects %j', (condition, error) => {
    const store = filled();
    expect(errorOf(() => transactExpecting(store, condition))).toMatchObject(error);
    expect(store.head).toBe(3);
  });

  it('with a query reports the changed row and its batch', () => {
    const store = filled();
    const error = errorOf(() =>
      transactExpecting(store, { query: (db: ReturnType<EventStore['now']>) => db.items.get('a'), since: 0 }),
    );
    expect(error).toMatchObject({ table: 'items', key: ['a'], offset: 1, requested: 0 });
    expect(error.message).toContain('reads items "a", which batch 1 changed (insert)');
  });

  it('with a query rejects other reads, and writes', () => {
    const store = filled();
    expect(errorOf(() => transactExpecting(store, { query: () => store.now(), since: 0 })).code).toBe('UntrackedRead');
    expect(errorOf(() => transactExpecting(store, { query: () => transactExpecting(store, 3), since: 0 })).code).toBe(
      'NestedTransaction',
    );
    const oops = (): never => {
      throw new Error('mine');
    };
    expect(() => transactExpecting(store, { query: oops, since: 0 })).toThrow('mine');
    expect(
      transactExpecting(store, { query: (db: ReturnType<EventStore['now']>) => db.items.get('b'), since: 0 }),
    ).toMatchObject({
      offset: 4,
    });
  });

  it('with a query is rejected if batches since its offset were compacted', () => {
    const store = open({ keep: { batches: 1 } });
    count(store, 's', 1, 2, 3);
    expect(errorOf(() => transactExpecting(store, { query: () => 1, since: 1 }))).toMatchObject({
      code: 'OffsetCompacted',
    });
    expect(transactExpecting(store, { query: () => 1, since: 2 })).toMatchObject({ offset: 4 });
  });

  it('is not checked for a repeated id', async () => {
    const store = filled();
    store.transact((tx) => tx.nextId('n'), { id: 'x', expect: { stream: 's', is: 2 } });
    count(store, 's', 3);
    const again = store.transact((tx) => tx.nextId('n'), { id: 'x', expect: { stream: 's', is: 2 } });
    expect(again).toMatchObject({ repeated: true, offset: 4 });
    const snapshot = await readSnapshot(await store.snapshot().toBytes());
    const restored = open({ snapshot });
    expect(transactExpecting(restored, { stream: 's', is: 3 })).toMatchObject({ offset: 6 });
  });
});
