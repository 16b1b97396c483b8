import { createStore, openStore, projection, readStale, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { pipeline, put, scanBy } from 'memoir/folds';
import { createFsm } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { queryOn } from 'memoir/query';
import { map } from 'rxjs';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { testFolder } from '../../support/folders/temporary-folders.js';

const Move = z.object({ sku: z.string(), qty: z.int() });
const events = { Moved: Move, Noted: z.object({}) };
const notes = table(z.object({ id: z.int(), qty: z.int() }), { primaryKey: 'id' });
const tables = { levels: table(Move, { primaryKey: 'sku', indexes: { byQty: { on: ['qty'] } } }) };

function moved(level: number | undefined, { sku, qty }: z.infer<typeof Move>) {
  if ((level ?? 0) + qty < 0) throw new Error('out of stock');
  return { sku, qty: (level ?? 0) + qty };
}

const KINDS = {
  fold: projection({
    name: 'levels',
    events,
    tables,
    on: { Moved: (tx, { data }) => void tx.levels.put(moved(tx.levels.get(data.sku)?.qty, data)) },
  }),
  pipeline: pipeline({
    name: 'levels',
    events: { Moved: Move },
    tables,
    pipe: ({ events: all, saved }) =>
      all.pipe(
        scanBy(
          saved.levels,
          ({ data }) => data.sku,
          (row, { data }) => moved(row?.qty, data),
        ),
      ),
  }),
  'durable pipeline': pipeline({
    name: 'levels',
    events: { Moved: Move },
    tables,
    durable: true,
    pipe: ({ events: all, saved, durable }) =>
      all.pipe(
        durable.scan(
          'level',
          (row, { data }) => moved(row.qty, data),
          { sku: '', qty: 0 },
          { per: ({ data }) => data.sku },
        ),
        map((row) => put(saved.levels, row)),
      ),
  }),
} as unknown as Record<string, ReturnType<typeof foldOfLevels>>;

function foldOfLevels() {
  return projection({ name: 'levels', events, tables, on: { Moved: () => undefined } });
}

const create = (levels: (typeof KINDS)[string], options = {}) =>
  createStore({ tables: { notes }, events, projections: [levels], clock: () => 0, ...options });
type Tx = Parameters<Parameters<ReturnType<typeof create>['transact']>[0]>[0];

const move = (tx: Pick<Tx, 'emit'>, sku: string, qty: number) => void tx.emit('Moved', { sku, qty });

describe.each(
  Object.keys(KINDS).flatMap((kind) => [
    [kind, 'transact'],
    [kind, 'transactAsync'],
  ]),
)('a %s of events, in the body of %s', (kind, method) => {
  function setUp() {
    const store = create(KINDS[kind]!);
    store.transact((tx) => [move(tx, 'a', 2), move(tx, 'b', 9), tx.notes.insert({ id: 1, qty: 0 })]);
    const run = async (body: (tx: Tx) => unknown) => await store[method as 'transactAsync'](body as never);
    return { store, run };
  }

  it('includes the events that the body has emitted so far', async () => {
    const { store, run } = setUp();
    await run((tx) => {
      for (const sku of ['a', 'b', 'a', 'a']) if (tx.levels.getOrThrow(sku).qty >= 1) move(tx, sku, -1);
    });
    expect([...store.now().levels.scan()].map(({ qty }) => qty)).toEqual([0, 8]);
    store.check();
  });

  it('answers every kind of read, also through a table that the body holds', async () => {
    await setUp().run((tx) => {
      const { levels } = tx;
      const before = levels.scan('byQty');
      move(tx, 'c', 5);
      move(tx, 'a', 10);
      expect([...levels.scan('byQty')].map(({ sku }) => sku)).toEqual(['c', 'b', 'a']);
      expect([levels.size, levels.count('byQty', { gte: [9] }), levels.has('c')]).toEqual([3, 2, true]);
      expect([levels.first('byQty')?.sku, levels.last('byQty')?.sku]).toEqual(['c', 'a']);
      expect(levels.page({ limit: 5 }).rows).toHaveLength(3);
      expect(queryOn(tables)('levels', { where: { qty: 12 } })(tx)).toEqual([{ sku: 'a', qty: 12 }]);
      expect([...before].map(({ qty }) => qty)).toEqual([2, 9]);
    });
  });

  it('gives the rows from before the body in readStale, also after other reads', async () => {
    await setUp().run((tx) => {
      const { levels } = tx;
      const read = () => [levels.size, levels.get('a')?.qty, levels.get('c')?.qty, levels.last('byQty')?.sku];
      for (const round of [1, 2]) {
        move(tx, 'a', 10);
        move(tx, 'c', 1);
        expect(read()).toEqual([3, 2 + 10 * round, round, 'a']);
        expect(readStale(tx, read)).toEqual([2, 2, undefined, 'b']);
      }
    });
  });

  it('writes the same batch as a body that does not read', async () => {
    const body = (reads: boolean) => (tx: Tx) => {
      for (const [id, sku] of ['c', 'a', 'c', 'b'].entries()) {
        move(tx, sku, id);
        tx.notes.put({ id, qty: 7 });
        if (reads) tx.levels.get(sku);
      }
    };
    expect(await setUp().run(body(true))).toEqual(await setUp().run(body(false)));
  });

  it('keeps what it has folded when a statement fails after the read', async () => {
    await setUp().run((tx) => {
      move(tx, 'a', 1);
      expect(() => tx.notes.update(1, () => ({ id: 2, qty: tx.levels.getOrThrow('a').qty }))).toThrow('key');
      expect(tx.levels.get('a')?.qty).toBe(3);
    });
  });

  it('throws the error of a fold at each read, and fails the transaction although the body catches it', async () => {
    const { store, run } = setUp();
    const failing = run((tx) => {
      move(tx, 'b', 1);
      move(tx, 'a', -3);
      for (const sku of ['a', 'b']) expect(() => tx.levels.get(sku)).toThrow('out of stock');
    });
    await expect(failing).rejects.toMatchObject({ code: 'ProjectionFailed' });
    expect((await run((tx) => [move(tx, 'b', 1), tx.levels.get('b')?.qty])).result).toEqual([undefined, 10]);
    store.check();
  });

  it('leaves no row behind if the body throws', async () => {
    const { store, run } = setUp();
    const failing = run((tx) => {
      move(tx, 'c', 1);
      throw new Error(`has ${tx.levels.size} rows`);
    });
    await expect(failing).rejects.toThrow('has 3 rows');
    expect((await run((tx) => tx.levels.size)).result).toBe(2);
    store.check();
  });
});

describe('a body that reads its own events', () => {
  it('gets the random numbers that the batch gets, or none if those are not known yet', async () => {
    const store = create(
      projection({
        name: 'levels',
        events,
        tables,
        on: { Moved: (tx, { data }) => void tx.levels.put({ ...data, qty: Math.floor(tx.random() * 1e9) }) },
      }),
    );
    const { result } = store.transact((tx) => ['a', 'b', 'c'].map((sku) => (move(tx, sku, 0), tx.levels.get(sku))));
    expect([...store.now().levels.scan()]).toEqual(result);
    const reading = store.transactAsync((tx) => Promise.resolve((move(tx, 'a', 0), tx.levels.get('a'))));
    await expect(reading).rejects.toThrow('only when it commits');
    await store.transactAsync((tx) => Promise.resolve(move(tx, 'd', tx.levels.size)));
    expect(store.now().levels.size).toBe(4);
  });

  it('counts each row once against the limits', () => {
    const store = create(KINDS['fold']!, { batchChangesMax: 4 });
    store.transact((tx) => ['a', 'b'].map((sku) => (move(tx, sku, 1), tx.levels.get(sku))));
    expect(store.now().levels.size).toBe(2);
  });

  it('runs again in transactAsync if a row that the folds have read changes', async () => {
    const store = create(KINDS['fold']!);
    const seen: unknown[] = [];
    const [read, written] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const running = store.transactAsync(async (tx) => {
      move(tx, 'a', 1);
      seen.push(tx.levels.get('a')?.qty);
      read.resolve();
      await written.promise;
    });
    await read.promise;
    store.transact((tx) => move(tx, 'a', 5));
    written.resolve();
    await running;
    expect(seen).toEqual([1, 6]);
  });

  it('is refused a read through the store, which shows the state before it', async () => {
    await using store = await openStore({ events, projections: [KINDS['fold']!], log: fileLog({ dir: testFolder() }) });
    const reading = store.transact((tx) => [move(tx, 'a', 1), tx.levels.size, store.now().levels.size]);
    await expect(reading).rejects.toMatchObject({ reason: 'ReadAfterWrite' });
  });

  it('is rejected in an entry of 0.13, and accepted after the switch of the rules', () => {
    const take = commandOn(tables, events)(z.null(), (tx) => (move(tx, 'a', 1), tx.levels.get('a')?.qty));
    const fsm = createFsm({ tables: {}, events, projections: [KINDS['fold']!], commands: { take } });
    const propose = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
    expect(propose(fsm.encode('take', null).fill(4, 0, 1))).toMatchObject({ status: 'rejected' });
    expect(propose(fsm.encode('take', null))).toMatchObject({ status: 'rejected' });
    for (const data of fsm.setupEntries({ upgrade: true })) propose(data);
    expect(propose(fsm.encode('take', null))).toMatchObject({ status: 'accepted', value: 1 });
  });
});
