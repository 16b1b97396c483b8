import { DateTime } from 'luxon';
import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import { eitherDecider, tryDecideOn } from '../../../../src/entries/fp.js';
import { createStore, decideOn, event, openStore, table, type Emitter } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { copyState } from '../../../../src/commands/events/decider-states/state-copy.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { testCluster } from '../../../support/state-machines/nodes.js';
import { olderRules } from '../../../support/stores/older-rules.js';
import { LIMIT, useSmallHeap } from '../../../support/stores/small-heap.js';

const events = { Paid: z.object({ n: z.int() }) };
type Tx = Emitter<typeof events>;
type Paid = { readonly type: 'Paid'; readonly data: { readonly n: number } };
const paid = (n: number): Paid => ({ type: 'Paid', data: { n } });

/** A decider that sums payments, and counts the events that it folds. */
function summing() {
  const calls = { count: 0 };
  const by = {
    initialState: () => ({ sum: 0 }),
    evolve: ({ sum }: { sum: number }, { data }: Paid) => (calls.count++, { sum: sum + data.n }),
    decide: (n: number) => (n === 0 ? [] : [paid(n)]),
  };
  return { by, calls };
}

function fill(tx: Tx, length = 100, stream = 's'): void {
  for (let i = 0; i < length; i++) tx.emit('Paid', { n: 1 }, { stream });
}

function filled(options = {}) {
  const store = createStore({ events, ...options });
  store.transact((tx) => fill(tx));
  return store;
}

function thrice(use: () => unknown): void {
  for (let i = 0; i < 3; i++) use();
}

const keptBytes = (store: Pick<ReturnType<typeof filled>, 'stats'>) =>
  store.stats().memory!.otherBytes!['deciderStates']!;
const logOn = (medium: BlockMedium) => sharedLog(() => Promise.resolve(medium.open()), { name: 'n', writers: 'many' });

describe('a repeated decision', () => {
  it.each([false, true])('folds only the newer events (streamsAsState: %s)', (streamsAsState) => {
    const store = filled({ streamsAsState });
    const { by, calls } = summing();
    thrice(() => store.transact((tx) => decideOn(tx, 's', by, 1)));
    calls.count = 0;
    expect(store.transact((tx) => decideOn(tx, 's', by, 1)).result.state).toEqual({ sum: 104 });
    expect(calls.count).toBe(3);
  });

  it('does not fold the earlier events of its transaction or of pending batches again', async () => {
    await using store = await openStore({ events, log: logOn(new BlockMedium()), retain: 'all' });
    const { by, calls } = summing();
    await store.transact((tx) => fill(tx));
    const hundred = Array.from({ length: 100 });
    await store.transact((tx) => hundred.forEach(() => decideOn(tx, 's', by, 1)));
    const results = await Promise.all(hundred.map(() => store.transact((tx) => decideOn(tx, 's', by, 1))));
    expect(results.at(-1)!.result.state).toEqual({ sum: 300 });
    expect(calls.count).toBeLessThan(4 * 100 + 5 * 200);
  });

  it('finds the state with another `decide`, as `tryDecideOn` passes it', () => {
    const store = filled();
    const { by, calls } = summing();
    const either = eitherDecider({ ...by, decide: () => ({ _tag: 'Right', right: [] }) });
    thrice(() => store.transact((tx) => tryDecideOn(tx, 's', either, 0)));
    calls.count = 0;
    expect(store.transact((tx) => tryDecideOn(tx, 's', either, 0)).result).toMatchObject({
      right: { state: { sum: 100 } },
    });
    expect(calls.count).toBe(0);
  });

  it('has the same result on all nodes of a cluster', async () => {
    const { by, calls } = summing();
    const pay = commandOn({}, events)(z.int(), (tx, n) => decideOn(tx, 's', by, n).state.sum);
    const commands = { pay, fill: commandOn({}, events)(z.int(), (tx, n) => fill(tx, n)) };
    const [node] = await testCluster().openThree({ tables: {}, events, streamsAsState: true, commands });
    await node.run('fill', 100);
    for (let i = 1; i <= 40; i++) expect((await node.run('pay', 1)).value).toBe(100 + i);
    expect(calls.count).toBeLessThan(3 * (4 * 100 + 40 * 6));
  });

  it('is refused once a newer release has added an event of an unknown type', async () => {
    const medium = new BlockMedium();
    await using older = await openStore({ events, log: logOn(medium), retain: 'all' });
    await using newer = await openStore({
      events: { ...events, Moved: z.object({}) },
      log: logOn(medium),
      retain: 'all',
    });
    const { by } = summing();
    await older.transact((tx) => fill(tx));
    const decide = () => older.transact((tx) => decideOn(tx, 's', by, 1));
    for (let i = 0; i < 3; i++) await decide();
    await newer.transact((tx) => [tx.emit('Moved', {}, { stream: 's' }), tx.emit('Paid', { n: 1 }, { stream: 's' })]);
    await older.sync();
    for (let i = 0; i < 2; i++) await expect(decide()).rejects.toMatchObject({ reason: 'ReleaseTooOld' });
  });

  it('needs no load from a shared log, but fails like a cold one where nothing loads', async () => {
    await using store = await openStore({ events, log: logOn(new BlockMedium()), keep: { batches: 2 }, retain: 'all' });
    for (let i = 0; i < 10; i++) await store.transact((tx) => fill(tx, 10));
    const { by } = summing();
    const countRuns = async (): Promise<number> => {
      let runs = 0;
      await store.transactAsync((tx) => (runs++, Promise.resolve(decideOn(tx, 's', by, 1))));
      return runs;
    };
    expect(await countRuns()).toBe(2);
    for (let i = 0; i < 2; i++) await countRuns();
    expect([await countRuns(), await countRuns()]).toEqual([1, 1]);
    expect(() => store.with((tx) => decideOn(tx, 's', by, 1))).toThrow('cannot wait for');
  });

  it('is not given what an asynchronous transaction has read from before an erasure', async () => {
    const users = table(z.object({ id: z.string() }), { primaryKey: 'id' });
    const personal = { table: 'users', key: 'user', fields: { n: 0 } } as const;
    const Paid = event(z.object({ user: z.string(), n: z.int() }), { personal });
    const store = createStore({ tables: { users }, events: { Paid }, streamsAsState: true, personalMeta: [] });
    store.transact((tx) => {
      tx.users.put({ id: 'ada' });
      for (let i = 0; i < 100; i++) tx.emit('Paid', { user: 'ada', n: 5 }, { stream: 's' });
    });
    const by = { ...summing().by, decide: () => [] };
    const sumIn = (tx: object) => decideOn(tx as Tx, 's', by, 0).state.sum;
    thrice(() => expect(store.transact(sumIn).result).toBe(500));
    const erased = Promise.withResolvers<void>();
    const running = store.transactAsync((tx) => erased.promise.then(() => (thrice(() => sumIn(tx)), sumIn(tx))));
    await store.erase({ table: 'users', key: 'ada' });
    expect(keptBytes(store)).toBe(0);
    erased.resolve();
    const { result } = await running;
    expect(result).toBe(0);
    thrice(() => expect(store.transact(sumIn).result).toBe(0));
  });
});

describe('deciders with a parameter', () => {
  const sums = (all: readonly object[], store = filled()) =>
    all.map((by) => {
      const sum = () => store.transact((tx) => decideOn(tx, 's', by as never, 0)).result.state;
      thrice(sum);
      return sum();
    });
  const base = { initialState: () => 0, decide: () => [] };

  it('have their own states if they are closures', () => {
    const scaled = (rate: number) => ({ ...base, evolve: (sum: number, { data }: Paid) => sum + rate * data.n });
    expect(sums([scaled(1), scaled(2)])).toEqual([100, 200]);
  });

  it('have their own states if they share an `evolve` that reads `this`', () => {
    function evolve(this: { rate: number }, sum: number): number {
      return sum + this.rate;
    }
    class Scaled {
      readonly #rate: number;
      readonly initialState = base.initialState;
      readonly decide = base.decide;
      constructor(rate: number) {
        this.#rate = rate;
      }
      evolve(sum: number): number {
        return sum + this.#rate;
      }
    }
    const objects = [1, 2].map((rate) => ({ ...base, evolve, rate }));
    expect(sums([...objects, new Scaled(3), new Scaled(4)])).toEqual([100, 200, 300, 400]);
  });

  it('stop filling the memory if they are created for each call', () => {
    const store = filled();
    const decideOften = () => {
      for (let i = 0; i < 150; i++) store.transact((tx) => decideOn(tx, 's', summing().by, 0));
    };
    decideOften();
    const bytes = keptBytes(store);
    decideOften();
    expect(keptBytes(store)).toBe(bytes);
  });

  it('see a variable change under the rules of 0.12, which keep no states', () => {
    const store = filled(olderRules({}));
    let rate = 1;
    const by = { ...base, evolve: (sum: number) => sum + rate };
    expect(sums([by], store)).toEqual([100]);
    rate = 2;
    expect(sums([by], store)).toEqual([200]);
  });
});

describe('kept states', () => {
  it('are not left by a rollback or a dry run', () => {
    const store = createStore({ events });
    const { by } = summing();
    const pay = (tx: Tx, n: number) => [fill(tx), thrice(() => decideOn(tx, 's', by, n))];
    store.with((tx) => pay(tx, 5));
    expect(() => store.transact((tx) => [pay(tx, 7), decideOn(tx, 's', by, 0.5)])).toThrow('Paid');
    store.transact((tx) => fill(tx, 103));
    expect(store.transact((tx) => decideOn(tx, 's', by, 0)).result.state).toEqual({ sum: 103 });
  });

  it('are not left by an append that another writer has overtaken', async () => {
    const medium = new BlockMedium();
    const open = () => openStore({ events, log: logOn(medium), retain: 'all' });
    await using first = await open();
    await using second = await open();
    const { by } = summing();
    await first.transact((tx) => fill(tx, 4));
    await second.sync();
    // One store loses each race, and its pending batches run again after those of the other.
    const pay = (store: typeof first, n: number) => store.transact((tx) => decideOn(tx, 's', by, n));
    const all = await Promise.all([1, 2, 3].flatMap(() => [pay(first, 1), pay(second, 100)]));
    await first.sync();
    const stored = await Array.fromAsync(first.stream('s').read());
    const sumUpTo = (position: number) => stored.slice(0, position).reduce((sum, { data }) => sum + data.n, 0);
    expect(all.map(({ result }) => result.state.sum)).toEqual(all.map(({ result }) => sumUpTo(result.position)));
    expect(stored).toHaveLength(10);
  });

  it('stay within their share of the heap, and are released when it is nearly full', async () => {
    const heap = useSmallHeap();
    const store = createStore({ events });
    const streams = Array.from({ length: 4000 }, (_, i) => `s-${i}`);
    store.transact((tx) => streams.forEach((stream) => fill(tx, 4, stream)));
    const { by } = summing();
    const decideOnAll = () =>
      store.with((tx) => streams.forEach((stream) => thrice(() => decideOn(tx, stream, by, 0))));
    decideOnAll();
    await Promise.resolve();
    expect(keptBytes(store)).toBeGreaterThan(LIMIT / 32);
    expect(keptBytes(store)).toBeLessThanOrEqual(LIMIT / 16);
    heap.fill();
    decideOnAll();
    await expect.poll(() => keptBytes(store)).toBe(0);
  });
});

describe('the events that decisions fold', () => {
  /** Returns a function that makes decisions without events, and gives the calls of `evolve` in each. */
  function counting<S>(store: ReturnType<typeof filled>, initialState: () => S, next: (state: S) => S) {
    let calls = 0;
    const by = { initialState, evolve: (state: S) => (calls++, next(state)), decide: () => [] };
    return (length: number) =>
      Array.from({ length }, () => {
        calls = 0;
        store.transact((tx) => decideOn(tx, 's', by, 0));
        return calls;
      });
  }
  const zero = () => 0;
  const increment = (count: number) => count + 1;

  it('are all at first, twice, and none once a small state is kept', () => {
    expect(counting(filled(), zero, increment)(5)).toEqual([200, 0, 0, 0, 0]);
  });

  it('are all of a very short stream, which takes no memory', () => {
    const store = createStore({ events });
    store.transact((tx) => fill(tx, 3));
    expect(counting(store, zero, increment)(4)).toEqual([3, 3, 3, 3]);
    expect(keptBytes(store)).toBe(0);
  });

  it.each([false, true])('do not grow with a short stream (streamsAsState: %s)', (streamsAsState) => {
    const store = createStore({ events, streamsAsState });
    const { by, calls } = summing();
    const counts = Array.from({ length: 70 }, (_, i) => {
      calls.count = 0;
      expect(store.transact((tx) => decideOn(tx, 's', by, 1)).result.state).toEqual({ sum: i + 1 });
      return calls.count;
    });
    // A kept state and its twin get the previous event, and the caller's copy gets the new one.
    expect(counts).toEqual([1, 2, 3, 4, 9, ...Array.from({ length: 65 }, () => 3)]);
  });

  it.each([1, 2])('are all of a stream below 64 events, for the entries of a machine under rules %i', (version) => {
    const store = createStore({ events, ...olderRules({ version }) });
    store.transact((tx) => fill(tx, 63));
    const small = counting(store, zero, increment);
    expect(small(2)).toEqual([63, 63]);
    store.transact((tx) => fill(tx, 1));
    expect(small(2)).toEqual([128, 0]);
    expect(counting(store, () => 'x'.repeat(500), String)(2)).toEqual([128, 64]);
  });

  it.each<[string, () => unknown, (state: never) => unknown]>([
    ['a large Map', () => new Map(), (map: Map<number, object>) => map.set(map.size, {})],
    ['a large record', () => ({}), (record: object) => ({ ...record, [Object.keys(record).length]: 1 })],
    ['a large array', () => [], (list: number[]) => [...list, 1]],
    ['not plain data', () => 0, () => new URL('a:')],
  ])('are all, and once after the first decision, if the state is %s', (_, initialState, next) => {
    expect(counting(filled(), initialState, next as (state: unknown) => unknown)(4)).toEqual([200, 100, 100, 100]);
  });

  it('are all until the stream has doubled, if the state was too large', () => {
    const store = filled();
    store.transact((tx) => fill(tx));
    const decide = counting(store, () => 'x'.repeat(1500), String);
    expect(decide(3)).toEqual([400, 200, 200]);
    store.transact((tx) => fill(tx, 199));
    expect(decide(3)).toEqual([399, 399, 399]);
    store.transact((tx) => fill(tx, 1));
    expect(decide(3)).toEqual([800, 0, 0]);
  });

  it('are all, once, after a kept state has grown too large', () => {
    const store = filled();
    const grow = ({ count }: { count: number }) => ({ count: count + 1, text: 'x'.repeat(count < 100 ? 0 : 2000) });
    const decide = counting(store, () => ({ count: 0 }), grow);
    expect(decide(4).at(-1)).toBe(0);
    store.transact((tx) => fill(tx, 1));
    expect(decide(4)).toEqual([2, 101, 101, 101]);
  });

  it('are all again after a truncation', () => {
    const store = filled({ streamsAsState: true });
    const decide = counting(store, zero, increment);
    for (let start = 2; start < 7; start++) {
      store.transact((tx) => tx.stream('s').truncate(start));
      expect(decide(2)).toEqual([2 * (101 - start), 0]);
    }
  });
});

describe('copyState', () => {
  const buffer = new ArrayBuffer(2);
  it.each<[string, unknown]>([
    ['a function', () => 1],
    ['a getter', Object.defineProperty({}, 'a', { get: () => 1, enumerable: true, configurable: true })],
    ['a hidden field', Object.defineProperty({}, 'a', { value: 1, writable: true, configurable: true })],
    ['a symbol as a key', { [Symbol('a')]: 1 }],
    ['a sealed object', Object.seal({ a: 1 })],
    ['an array with a hole', Object.assign([], { 1: 1 })],
    ['an array with a field', Object.assign([1], { total: 1 })],
    ['a subclass of Map', new (class extends Map {})()],
    ['two views of one buffer', [new Uint8Array(buffer), new Uint8Array(buffer)]],
    ['too many bytes', 'x'.repeat(2000)],
  ])('refuses %s', (_, value) => {
    expect(copyState({ value }, undefined, 1000)).toBeUndefined();
  });

  it('stops at the limit within a collection', () => {
    let reads = 0;
    const list = Object.defineProperty(Array.from({ length: 100 }), 99, { get: () => reads++ });
    expect([copyState(list, undefined, 1000), reads]).toEqual([undefined, 0]);
  });

  it.runIf(typeof process !== 'undefined')('refuses a Proxy', () => {
    expect(copyState(new Proxy({}, { get: () => 0 }), undefined, 1000)).toBeUndefined();
  });

  it('copies a list that is deeper than the stack, and a field named __proto__', () => {
    let list: object = {};
    for (let i = 0; i < 20_000; i++) list = { next: list };
    expect(copyState(list, undefined, Infinity)!.bytes).toBeGreaterThan(20_000);
    expect(Object.keys(copyState(JSON.parse('{"__proto__":{}}'), undefined, 1000)!.state as object)).toEqual([
      '__proto__',
    ]);
  });
});

it.each([5, 100])('keeps no state that depends on the clock, on a stream of %d events', (length) => {
  const store = createStore({ events: { Held: z.object({ until: z.number() }) } });
  const holds = {
    initialState: () => 0,
    evolve: (held: number, { data }: { type: 'Held'; data: { until: number } }) =>
      held + Number(data.until > Date.now()),
    decide: () => [],
  };
  const held = () => store.transact((tx) => decideOn(tx, 'seats', holds, null)).result.state;
  using now = vi.spyOn(Date, 'now').mockReturnValue(1000);
  store.transact((tx) => Array.from({ length }, () => tx.emit('Held', { until: 2000 }, { stream: 'seats' })));
  const before = [held(), held()];
  now.mockReturnValue(3000);
  expect([...before, held()]).toEqual([length, length, 0]);
});

it('keeps a state if a library reads the clock and discards it', () => {
  const store = createStore({ events: { Booked: z.object({ day: z.string() }) } });
  const evolve = vi.fn((_: number, { data }: { type: 'Booked'; data: { day: string } }) =>
    DateTime.fromISO(data.day, { zone: 'UTC' }).toMillis(),
  );
  const room = { initialState: () => 0, evolve, decide: () => [] };
  const lastDay = () => store.transact((tx) => decideOn(tx, 'room', room, null)).result.state;
  store.transact((tx) =>
    Array.from({ length: 20 }, () => tx.emit('Booked', { day: '2026-03-01' }, { stream: 'room' })),
  );
  lastDay();
  evolve.mockClear();
  expect([lastDay(), evolve.mock.calls.length]).toEqual([Date.UTC(2026, 2, 1), 0]);
});

it('decides with an evolve that would throw at a later time', () => {
  const store = createStore({ events: { Held: z.object({ until: z.number() }) } });
  const holds = {
    initialState: () => 0,
    evolve(held: number, { data }: { type: 'Held'; data: { until: number } }) {
      if (data.until < Date.now()) throw new Error('expired');
      return held + 1;
    },
    decide: () => [],
  };
  const until = Date.now() + 3_600_000;
  store.transact((tx) => Array.from({ length: 5 }, () => tx.emit('Held', { until }, { stream: 'seats' })));
  expect(store.transact((tx) => decideOn(tx, 'seats', holds, null)).result.state).toBe(5);
});
