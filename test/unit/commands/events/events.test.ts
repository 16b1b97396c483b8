import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  createStore,
  date,
  event,
  json,
  readSnapshot,
  table,
  type StoreOptions,
} from '../../../../src/entries/index.js';
import { avro } from '../../../../src/entries/avro.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { olderRules } from '../../../support/stores/older-rules.js';

const tables = { orders: table(t.strict({ id: t.string, total: t.number }), { primaryKey: 'id' }) };
const events = {
  Placed: t.strict({ order: t.string, lines: t.array(t.strict({ sku: t.string, n: t.Int })) }),
  Shipped: t.strict({ at: date }),
  Noted: t.strict({}),
};
const open = (options: Partial<StoreOptions<typeof tables, typeof events>> = {}) =>
  createStore({ tables, events, lineage: 'here', clock: () => 1000, ...options });
const throwError = (): never => {
  throw new Error('my error');
};
const placed = (order: string, n = 1) => ({ order, lines: [{ sku: 'a', n }] });

describe('tx.emit', () => {
  it('appends events to the batch in order, with or without changes', () => {
    const store = open();
    const batch = store.transact((tx) => {
      tx.orders.insert({ id: 'o1', total: 5 });
      tx.emit('Noted', {});
      return tx.emit('Placed', placed('o1'), { stream: 'order-o1' });
    });
    const expected = [
      { type: 'Noted', data: {}, stream: undefined, position: undefined },
      { type: 'Placed', data: placed('o1'), stream: 'order-o1', position: 1 },
    ];
    expect(batch.events).toStrictEqual(expected);
    expect(batch.result).toStrictEqual(batch.events[1]);
    expect(store.batch(1).events).toStrictEqual(expected);
    const eventOnly = store.transact((tx) => void tx.emit('Noted', {}));
    expect(eventOnly).toMatchObject({ offset: 2, changes: [], events: [{ type: 'Noted' }] });
  });

  it('counts the positions of each stream within and across batches', () => {
    const store = open();
    const emit = (...streams: string[]) =>
      store
        .transact((tx) => {
          for (const stream of streams) tx.emit('Noted', {}, { stream });
        })
        .events.map(({ position }) => position);
    expect(emit('a', 'b', 'a')).toEqual([1, 1, 2]);
    expect(emit('b', 'a', '__proto__', 'constructor')).toEqual([2, 3, 1, 1]);
    expect(emit('__proto__')).toEqual([2]);
  });

  it('releases positions when the transaction fails and after a dry run', () => {
    const store = open();
    const fail = () =>
      store.transact((tx) => {
        tx.emit('Noted', {}, { stream: 'a' });
        throw new Error('my error');
      });
    expect(fail).toThrow('my error');
    const dry = store.with((tx) => void tx.emit('Noted', {}, { stream: 'a' }));
    expect(dry).toStrictEqual({
      result: undefined,
      changes: [],
      events: [{ type: 'Noted', data: {}, stream: 'a', position: 1 }],
      violations: [],
    });
    expect(store.transact((tx) => tx.emit('Noted', {}, { stream: 'a' }).position)).toMatchObject({
      offset: 1,
      result: 1,
    });
  });

  it('stores a normalized copy, and returns another one', () => {
    const given = { order: 'o', lines: [{ sku: 'a', n: -0 }] };
    const at = new Date(5);
    const store = open();
    const [first, second] = store.transact((tx) => {
      tx.emit('Placed', given);
      tx.emit('Shipped', { at });
    }).events;
    given.lines[0]!.sku = 'changed';
    at.setTime(9);
    expect(first!.data).toStrictEqual({ order: 'o', lines: [{ sku: 'a', n: 0 }] });
    expect(second!.data).toStrictEqual({ at: new Date(5) });
    expect(Object.isFrozen(first!.data)).toBe(false);
  });

  it.each<[string, unknown, object]>([
    ['Placed', { order: 'o', lines: [{ sku: 'a', n: 0.5 }] }, { code: 'EventInvalid', path: 'lines.0.n' }],
    ['Placed', { order: 'o' }, { code: 'EventInvalid', path: 'lines' }],
    ['Placed', { ...placed('o'), more: 1 }, { code: 'EventInvalid', path: 'more' }],
    ['Placed', placed('\ud800'), { code: 'EventInvalid', path: 'order' }],
    ['Placed', undefined, { code: 'EventInvalid' }],
    ['Shipped', { at: new Date(NaN) }, { code: 'EventInvalid', path: 'at' }],
    ['placed', placed('o'), { code: 'EventUnknown', event: 'placed' }],
    ['__proto__', {}, { code: 'EventUnknown', event: '__proto__' }],
    [null as never, {}, { code: 'EventUnknown' }],
  ])('rejects an event %s with %j', (type, data, error) => {
    const store = open();
    const violations: unknown[] = [];
    const outcome = store.transact((tx) => {
      const found = errorOf(() => tx.emit(type as 'Placed', data as never));
      expect(found).toMatchObject(error);
      violations.push(found);
    });
    expect(outcome).toStrictEqual({ appended: false, offset: 0, changes: [], events: [], result: undefined });
    const dry = store.with((tx) => void tx.emit(type as 'Placed', data as never));
    expect(dry.violations).toMatchObject([error]);
  });

  it.each([{ stream: '' }, { stream: 5 }, { stream: '\udc00' }, { streams: 'a' }, null])(
    'throws OptionInvalid for the options %j',
    (options) => {
      const store = open();
      store.transact((tx) => {
        expect(errorOf(() => tx.emit('Noted', {}, options as never)).code).toBe('OptionInvalid');
      });
      expect(store.head).toBe(0);
    },
  );

  it('handles data with getters that emit or throw, and cyclic data', () => {
    const store = open();
    const { result } = store.transact((tx) => {
      const emitting = {
        get order() {
          return String(tx.emit('Noted', {}, { stream: 's' }).position);
        },
        lines: [],
      };
      const cyclic: unknown[] = [];
      cyclic.push(cyclic);
      expect(errorOf(() => tx.emit('Placed', { order: 'o', lines: cyclic } as never)).code).toBe('EventInvalid');
      const throwing = new Proxy({}, { get: () => throwError(), ownKeys: () => throwError() });
      expect(errorOf(() => tx.emit('Placed', throwing as never)).code).toBe('EventInvalid');
      // A getter is refused without being called.
      expect(errorOf(() => tx.emit('Placed', emitting, { stream: 's' }))).toMatchObject({ path: 'order' });
      return tx.emit('Noted', {}, { stream: 's' }).position;
    });
    expect(result).toBe(1);
    // An old entry in production mode calls the getter.
    const production = open(olderRules({ version: 2, mode: 'production' }));
    const batch = production.transact((tx) => {
      const order = () => String(tx.emit('Noted', {}, { stream: 's' }).position);
      return tx.emit(
        'Placed',
        Object.defineProperty({ lines: [] }, 'order', { get: order, enumerable: true }) as never,
        {
          stream: 's',
        },
      );
    });
    expect(batch.events.map(({ position }) => position)).toEqual(batch.events.map((_, i) => i + 1));
  });

  it('throws TransactionEnded after its transaction', () => {
    const store = open();
    let leakedTx: { emit(type: 'Noted', data: object): unknown } | undefined;
    store.transact((tx) => {
      leakedTx = tx;
    });
    expect(errorOf(() => leakedTx!.emit('Noted', {})).code).toBe('TransactionEnded');
  });

  it('counts toward the limits of a batch', () => {
    const few = open({ batchChangesMax: 2 });
    const emitTwo = () =>
      few.transact((tx) => {
        tx.orders.insert({ id: 'a', total: 1 });
        tx.emit('Noted', {});
        tx.emit('Noted', {});
      });
    expect(errorOf(emitTwo)).toMatchObject({ code: 'BatchTooLarge', limit: 2, actual: 3 });
    const small = open({ batchBytesMax: 100 });
    const large = () => small.transact((tx) => tx.emit('Placed', placed('x'.repeat(90))));
    expect(errorOf(large)).toMatchObject({ code: 'BatchTooLarge', limit: 100 });
    expect(small.head).toBe(0);
  });

  it('throws EventUnknown in a store without events', () => {
    const store = createStore({ tables });
    store.transact((tx) => {
      const emit = (): unknown => (tx as unknown as { emit(type: string, data: object): unknown }).emit('Placed', {});
      expect(errorOf(emit)).toMatchObject({ code: 'EventUnknown', event: 'Placed' });
    });
  });
});

describe('event definitions', () => {
  it.each<[unknown, string]>([
    [null, 'events'],
    [{ '': t.strict({}) }, 'events.'],
    [{ '\ud800': t.strict({}) }, 'events.\ud800'],
    [{ A: 5 }, 'events.A'],
    [{ A: null }, 'events.A'],
    [{ A: t.string }, 'events.A'],
    [{ A: t.record(t.string, t.string) }, 'events.A'],
    [{ A: t.strict({ f: t.Function }) }, 'events.A'],
    [{ A: t.strict({ a: t.union([t.array(t.string), t.array(t.number)]) }) }, 'events.A'],
  ])('reject %j', (given, path) => {
    const found = errorOf(() => createStore({ tables, events: given as never }));
    expect(found).toMatchObject({ code: 'DefinitionInvalid', path });
  });

  it('can be unions, and can be named like members of Object.prototype', () => {
    const Either = t.union([t.strict({ kind: t.literal('a'), n: t.number }), t.strict({ kind: t.literal('b') })]);
    const store = createStore({ tables, events: { constructor: Either, toString: t.strict({}) } });
    expect(store.transact((tx) => tx.emit('constructor', { kind: 'b' })).events[0]!.data).toEqual({ kind: 'b' });
  });

  it.each<[unknown, unknown]>([
    [5, {}],
    [t.string, {}],
    [t.strict({}), null],
    [t.strict({}), { alias: [] }],
    [t.strict({}), { aliases: 'x' }],
    [t.strict({}), { fields: { none: {} } }],
    [t.strict({ n: t.number }), { fields: { n: { default: 'x' } } }],
    [t.strict({}), { migrate: { 3: () => 0 } }],
    [t.strict({}), { migrate: { 2: 5 } }],
  ])('reject event(%j, %j)', (codec, options) => {
    expect(errorOf(() => event(codec as never, options as never)).code).toBe('DefinitionInvalid');
  });
});

describe.each([json, avro])('snapshots of a store with events, in $name', (codec) => {
  it('contain the stream heads, which are part of the state hash', async () => {
    const store = open({ codec });
    store.transact((tx) => void tx.emit('Placed', placed('o'), { stream: 'b' }), { id: 'one' });
    store.transact((tx) => [tx.emit('Noted', {}, { stream: 'b' }), tx.emit('Noted', {}, { stream: 'a' })]);
    const captured = store.snapshot();
    store.transact((tx) => void tx.emit('Noted', {}, { stream: 'b' }));
    const bytes = await captured.toBytes();
    const image = await readSnapshot(bytes, { codec });
    const again = open({ codec, snapshot: image });
    expect(await again.snapshot().toBytes()).toEqual(bytes);
    expect(again.transact(() => undefined, { id: 'one' })).toMatchObject({ repeated: true, offset: 1, events: [] });
    const next = again.transact((tx) => [tx.emit('Noted', {}, { stream: 'b' }), tx.emit('Noted', {}, { stream: 'a' })]);
    expect(next.events.map(({ position }) => position)).toEqual([3, 2]);
    const other = open({ codec });
    other.transact((tx) => void tx.emit('Placed', placed('o'), { stream: 'b' }), { id: 'one' });
    other.transact((tx) => void tx.emit('Noted', {}, { stream: 'b' }));
    const otherImage = await readSnapshot(await other.snapshot().toBytes(), { codec });
    expect(otherImage.stateHash).not.toBe(image.stateHash);
    await store.restore(bytes);
    expect(store.transact((tx) => tx.emit('Noted', {}, { stream: 'b' }).position)).toMatchObject({ result: 3 });
  });

  it('can be loaded by a store without events, and back', async () => {
    const store = open({ codec });
    store.transact((tx) => void tx.emit('Noted', {}, { stream: 's' }), { id: 'one' });
    const without = createStore({
      tables,
      codec,
      snapshot: await readSnapshot(await store.snapshot().toBytes(), { codec }),
    });
    expect(without.transact(() => undefined, { id: 'one' })).toMatchObject({ repeated: true, events: [] });
    const bytes = await without.snapshot().toBytes();
    const again = open({ codec, snapshot: await readSnapshot(bytes, { codec }) });
    expect(again.transact((tx) => tx.emit('Noted', {}, { stream: 's' }).position)).toMatchObject({ result: 2 });
  });
});
