import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import { eitherDecider, tryDecideOn } from '../../../../src/entries/fp.js';
import { createStore, decideOn, event, openStore, table, type Emitter } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { copyState } from '../../../../src/features/events/decider-states/state-copy.js';
import { deferred } from '../../../../src/platform/async/promises.js';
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

const keptBytes = (store: Pick<ReturnType<typeof filled>, 'stats'>) =>
  store.stats().memory!.otherBytes!['deciderStates']!;
const logOn = (medium: BlockMedium) => sharedLog(() => Promise.resolve(medium.open()), { name: 'n', writers: 'many' });

describe('a repeated decision', () => {
  it.each([false, true])('folds only the newer events (streamsAsState: %s)', (streamsAsState) => {
    const store = filled({ streamsAsState });
    const { by, calls } = summing();
    store.transact((tx) => decideOn(tx, 's', by, 1));
    calls.count = 0;
    expect(store.transact((tx) => decideOn(tx, 's', by, 1)).result.state).toEqual({ sum: 102 });
    expect(calls.count).toBe(3);
  });

  it('does not fold the earlier events of its transaction or of pending batches again', async () => {
    await using store = await openStore({ events, log: logOn(new BlockMedium()), retain: 'all' });
    const { by, calls } = summing();
    const hundred = Array.from({ length: 100 });
    await store.transact((tx) => hundred.forEach(() => decideOn(tx, 's', by, 1)));
    const results = await Promise.all(hundred.map(() => store.transact((tx) => decideOn(tx, 's', by, 1))));
    expect(results.at(-1)!.result.state).toEqual({ sum: 200 });
    expect(calls.count).toBeLessThan(5 * 200);
  });

  it('finds the state with another `decide`, as `tryDecideOn` passes it', () => {
    const store = filled();
    const { by, calls } = summing();
    const either = eitherDecider({ ...by, decide: () => ({ _tag: 'Right', right: [] }) });
    store.transact((tx) => tryDecideOn(tx, 's', either, 0));
    calls.count = 0;
    expect(store.transact((tx) => tryDecideOn(tx, 's', either, 0)).result).toMatchObject({
      right: { state: { sum: 100 } },
    });
    expect(calls.count).toBe(0);
  });

  it('has the same result on all nodes of a cluster', async () => {
    const { by, calls } = summing();
    const pay = commandOn({}, events)(z.int(), (tx, n) => decideOn(tx, 's', by, n).state.sum);
    const [node] = await testCluster().openThree({ tables: {}, events, streamsAsState: true, commands: { pay } });
    for (let i = 1; i <= 40; i++) expect((await node.run('pay', 1)).value).toBe(i);
    expect(calls.count).toBeLessThan(3 * 40 * 6);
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
    const decide = () => older.transact((tx) => decideOn(tx, 's', by, 1));
    for (let i = 0; i < 3; i++) await decide();
    await newer.transact((tx) => [tx.emit('Moved', {}, { stream: 's' }), tx.emit('Paid', { n: 1 }, { stream: 's' })]);
    await older.sync();
    for (let i = 0; i < 2; i++) await expect(decide()).rejects.toMatchObject({ reason: 'ReleaseTooOld' });
  });

  it('needs no load from a shared log, but fails like a cold one where nothing loads', async () => {
    await using store = await openStore({ events, log: logOn(new BlockMedium()), keep: { batches: 2 }, retain: 'all' });
    for (let i = 0; i < 10; i++) await store.transact((tx) => fill(tx, 1));
    const { by } = summing();
    const countRuns = async (): Promise<number> => {
      let runs = 0;
      await store.transactAsync((tx) => (runs++, Promise.resolve(decideOn(tx, 's', by, 1))));
      return runs;
    };
    expect([await countRuns(), await countRuns(), await countRuns()]).toEqual([2, 1, 1]);
    await expect(store.transact((tx) => decideOn(tx, 's', by, 1))).rejects.toMatchObject({ reason: 'AsyncReadNeeded' });
  });

  it('is not given what an asynchronous transaction has read from before an erasure', async () => {
    const users = table(z.object({ id: z.string() }), { primaryKey: 'id' });
    const personal = { table: 'users', key: 'user', fields: { n: 0 } } as const;
    const Paid = event(z.object({ user: z.string(), n: z.int() }), { personal });
    const store = createStore({ tables: { users }, events: { Paid }, streamsAsState: true, personalMeta: [] });
    store.transact((tx) => [tx.users.put({ id: 'ada' }), tx.emit('Paid', { user: 'ada', n: 5 }, { stream: 's' })]);
    const by = { ...summing().by, decide: () => [] };
    const sumIn = (tx: object) => decideOn(tx as Tx, 's', by, 0).state.sum;
    expect(store.transact(sumIn).result).toBe(5);
    const erased = deferred();
    const running = store.transactAsync((tx) => erased.promise.then(() => sumIn(tx)));
    await store.erase({ table: 'users', key: 'ada' });
    expect(keptBytes(store)).toBe(0);
    erased.resolve();
    const { result } = await running;
    expect([result, store.transact(sumIn).result]).toEqual([0, 0]);
  });
});

describe('deciders with a parameter', () => {
  const sums = (all: readonly object[], store = filled()) =>
    all.map((by) => store.transact((tx) => decideOn(tx, 's', by as never, 0)).result.state);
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
    const decideOften = () =>
      sums(
        Array.from({ length: 150 }, () => summing().by),
        store,
      );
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
    const twice = (tx: Tx) => [decideOn(tx, 's', by, 1), decideOn(tx, 's', by, 1)];
    store.with(twice);
    expect(() => store.transact((tx) => [twice(tx), decideOn(tx, 's', by, 0.5)])).toThrow('Paid');
    expect(keptBytes(store)).toBe(0);
  });

  it('stay within their share of the heap, and are released when it is nearly full', async () => {
    const heap = useSmallHeap();
    const store = createStore({ events });
    const streams = Array.from({ length: 1000 }, (_, i) => `s-${i}`);
    store.transact((tx) => streams.forEach((stream) => fill(tx, 1, stream)));
    const { by } = summing();
    const decideOnAll = () => store.with((tx) => streams.forEach((stream) => decideOn(tx, stream, by, 0)));
    decideOnAll();
    await Promise.resolve();
    expect(keptBytes(store)).toBeGreaterThan(LIMIT / 32);
    expect(keptBytes(store)).toBeLessThanOrEqual(LIMIT / 16);
    heap.fill();
    decideOnAll();
    await expect.poll(() => keptBytes(store)).toBe(0);
  });

  it('cost no second fold once a state has turned out not to be plain data', () => {
    const store = filled();
    let calls = 0;
    const by = { initialState: () => new URL('a:'), evolve: (url: URL) => (calls++, url), decide: () => [] };
    store.transact((tx) => decideOn(tx, 's', by, 0));
    calls = 0;
    expect(store.transact((tx) => decideOn(tx, 's', by, 0)).result.state).toBeInstanceOf(URL);
    expect(calls).toBe(100);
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
