import { either as E, taskEither as TE } from 'fp-ts';
import * as t from 'io-ts';
import { of } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore as createCoreStore, table as coreTable } from '../../../src/entries/core.js';
import { tryTransact } from '../../../src/entries/fp.js';
import {
  createStore,
  decideOn,
  decider,
  openStore,
  projection,
  table,
  type FactOf,
  type Store,
  type Transaction,
} from '../../../src/entries/index.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { MemoryMedium } from '../../support/logs/memory-byte-log.js';
import { olderRules } from '../../support/stores/older-rules.js';

const Seat = t.strict({ id: t.number });
const tables = { seats: table(Seat, { primaryKey: 'id' }) };
const events = { Paid: t.strict({ cents: t.Int }) };
const definitions = { tables, events };
type Tx = Transaction<typeof tables, typeof events>;
type Seats = Store<typeof tables, typeof events>;
const REFUSED = { code: 'ResultRefused' };

function afterWrite(tx: Pick<Tx, 'seats'>, result: unknown, id = 1): unknown {
  tx.seats.put({ id });
  return result;
}

const UNSTARTED: Record<string, () => unknown> = {
  'a Task': () => TE.right(1),
  'an Observable': () => of(1),
  "another library's Observable": () => ({ '@@observable': () => of(1) }),
  *'a generator'() {},
  async *'an async generator'() {},
  'a transpiled generator': () => ({ next() {}, throw() {}, [Symbol.iterator]() {} }),
  'an array with a Task': () => [1, TE.right(1)],
  'a Right with a Task': () => E.right(TE.right(1)),
  'a Task after a Left, nested': () => [E.left(1), [E.right([of(1)])]],
};
const LEFTS = {
  'a Left': () => E.left('full'),
  'an array with a Left': () => [E.right(1), E.left('full')],
  'a Right with a Left': () => E.right(E.left('full')),
};
const RESULTS = Object.entries({ ...LEFTS, ...UNSTARTED });

const shared = (writers: 'one' | 'many') =>
  sharedLog(() => Promise.resolve(new BlockMedium().open()), { name: 'test', writers });
const STORES: Record<string, () => unknown> = {
  memory: () => createStore(definitions),
  fork: () => createStore(definitions).fork(),
  'stored log': () => openStore({ ...definitions, log: new MemoryMedium().plan() }),
  'one writer': () => openStore({ ...definitions, log: shared('one'), retain: 'all' }),
  'many writers': () => openStore({ ...definitions, log: shared('many'), retain: 'all' }),
};

describe('the result of a body', () => {
  it.each(Object.entries(STORES))('is refused if it is a Left or unstarted work: %s', async (_, open) => {
    const store = (await open()) as Seats;
    onTestFinished(() => store.close());
    for (const [, result] of RESULTS) {
      const body = (tx: Pick<Tx, 'seats'>): unknown => afterWrite(tx, result());
      await expect(Promise.resolve().then(() => store.transact(body))).rejects.toMatchObject(REFUSED);
      await expect(store.transactAsync((tx) => Promise.resolve(body(tx)))).rejects.toMatchObject(REFUSED);
    }
    expect([store.head, store.now().seats.size]).toEqual([0, 0]);
  });

  it('is refused by a store of memoir/core', () => {
    const store = createCoreStore({ tables: { seats: coreTable(Seat, { primaryKey: 'id' }) } });
    expect(() => store.transact((tx) => E.left(tx.seats.put({ id: 1 })))).toThrow('returned a Left');
  });

  it.each(Object.values(UNSTARTED))('is refused as unstarted work even without a write: %#', (result) => {
    const store = createStore(definitions);
    expect(() => store.transact(result)).toThrow(expect.objectContaining(REFUSED));
    expect(() => store.with(result)).toThrow(expect.objectContaining(REFUSED));
    expect(tryTransact(store, () => E.right(result()))).toMatchObject(E.left(REFUSED));
  });

  it('is refused as a Left after an event or a number, and has the failure as its cause', () => {
    const store = createStore(definitions);
    for (const write of [(tx: Tx) => tx.emit('Paid', { cents: 1 }), (tx: Tx) => tx.nextId('seat')]) {
      const body = (tx: Tx) => [write(tx), E.left('full')][1];
      expect(() => store.transact(body)).toThrow(expect.objectContaining({ ...REFUSED, cause: 'full' }));
      expect(store.with(body)).toMatchObject({ result: E.left('full'), violations: [REFUSED] });
    }
  });

  it('may be a Left if nothing is left to commit', () => {
    const store = createStore(definitions);
    const body = (tx: Tx) => E.left(tx.seats.delete(tx.seats.put({ id: 1 }).id));
    expect(store.transact(body)).toMatchObject({ appended: false, result: E.left(true) });
  });

  it.each(Object.entries(STORES))('does not use up the id if it is a Left: %s', async (_, open) => {
    const store = (await open()) as Seats;
    onTestFinished(() => store.close());
    const options = { id: 'r1' };
    for (const left of Object.values<() => unknown>(LEFTS)) {
      expect(await Promise.resolve(store.transact(left, options))).toMatchObject({ appended: false, result: left() });
      expect(await store.transactAsync(() => Promise.resolve(left()), options)).toMatchObject({ appended: false });
    }
    await Promise.resolve(store.transact((tx) => tx.seats.put({ id: 1 }), options));
    expect([store.head, store.now().seats.size]).toEqual([1, 1]);
  });

  it('records the id of a Left with evenEmpty, and under the rules of 0.12', () => {
    const older = createStore({ ...definitions, ...olderRules({}) });
    expect(older.transact(LEFTS['a Left'], { id: 'r1' }).offset).toBe(1);
    expect(createStore(definitions).transact(LEFTS['a Left'], { id: 'r1', evenEmpty: true }).offset).toBe(1);
  });

  it('may hold failures and work, or only resemble them', () => {
    const store = createStore(definitions);
    const unreadable = Object.defineProperty({}, 'next', { get: expect.unreachable });
    const results = [
      { later: TE.right(1) },
      { all: [E.left(1)] },
      E.right([1]),
      { _tag: 'Left' },
      [1].values(),
      { next: 2 },
      unreadable,
    ];
    for (const [id, result] of results.entries()) store.transact((tx) => afterWrite(tx, result, id));
    expect(store.head).toBe(results.length);
  });

  it.each(RESULTS)('fails an undo if `compensate` returns %s for any batch', (_, result) => {
    const store = createStore(definitions);
    for (const id of [1, 2]) store.transact((tx) => tx.seats.put({ id }), { meta: { actor: 'ada' } });
    const compensate = (_tx: unknown, { offset }: { offset: number }) => (offset === 2 ? result() : undefined);
    expect(() => store.undo({ from: 1, actor: 'ada' }, { compensate, merge: true })).toThrow(
      expect.objectContaining(REFUSED),
    );
    expect(store.head).toBe(2);
  });

  it.each(RESULTS)('commits with %s under the rules of 0.12', (_, result) => {
    const store = createStore({ ...definitions, ...olderRules({}) });
    store.transact((tx) => afterWrite(tx, result()));
    expect(store.now().seats.size).toBe(1);
  });
});

describe('the result of a fold', () => {
  it.each(RESULTS)('fails the transaction if it is %s, except under the rules of 0.12', (name, result) => {
    const projections = [projection({ name: 'seating', events, tables, on: { Paid: result } })];
    const pay = (options = {}) =>
      createStore({ events, projections, ...options }).transact((tx) => tx.emit('Paid', { cents: 1 }));
    const code = name in LEFTS ? 'ProjectionFailed' : 'ImpureFold';
    expect(() => pay()).toThrow(expect.objectContaining({ code, projection: 'seating' }));
    expect(pay(olderRules({})).offset).toBe(1);
  });
});

describe('a decision that throws', () => {
  const paying = decider({
    initialState: () => 0,
    evolve(sum: number, { data }: FactOf<typeof events>) {
      if (data.cents < 0) throw new Error('negative');
      return sum + data.cents;
    },
    decide: (all: number[]) => all.map((cents) => ({ type: 'Paid' as const, data: { cents } })),
  });
  function payAll(tx: Pick<Tx, 'emit' | 'stream'>): void {
    decideOn(tx, 'ada', paying, [1]);
    expect(() => decideOn(tx, 'ada', paying, [2, 0.5])).toThrow('cents');
    expect(() => decideOn(tx, 'ada', paying, [3, -1])).toThrow('negative');
    decideOn(tx, 'ada', paying, [4]);
  }
  const paid = (store: Seats) => Array.from(store.stream('ada').read(), (one) => [one.position, one.data.cents]);

  it.each([false, true])('leaves no event, position or charge, with streamsAsState: %s', async (streamsAsState) => {
    const [first, second] = [1, 2].map(() => createStore({ ...definitions, streamsAsState }));
    first!.transact(payAll);
    await second!.transactAsync((tx) => Promise.resolve(payAll(tx)));
    for (const store of [first!, second!]) expect(paid(store).join(' ')).toBe('1,1 2,4');
    expect(createStore({ ...definitions, batchChangesMax: 3 }).transact(payAll).events).toHaveLength(2);
  });

  it('keeps its first events under the rules of 0.12', () => {
    const store = createStore({ ...definitions, streamsAsState: true, ...olderRules({}) });
    const body = (tx: Tx) => expect(() => decideOn(tx, 'ada', paying, [2, 0.5])).toThrow('cents');
    expect(store.transact(body).events).toMatchObject([{ data: { cents: 2 } }]);
  });
});
