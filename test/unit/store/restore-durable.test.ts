import * as t from 'io-ts';
import { afterEach, describe, expect, it } from 'vitest';

import {
  createStore,
  MemoirError,
  openStore,
  readSnapshot,
  table,
  type DurableStore,
  type OpenOptions,
} from '../../../src/entries/index.js';
import { avro } from '../../../src/entries/avro.js';
import { idle } from '../../support/async/background-work.js';
import { MemoryMedium } from '../../support/logs/memory-byte-log.js';

const items = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id', indexes: { byN: ['n'] } });
const tables = { items };
type Options = Partial<OpenOptions<typeof tables>>;

/** Errors reported to `onError`. Tests that expect some remove them. */
const errors: unknown[] = [];
afterEach(() => expect(errors.splice(0)).toEqual([]));

const openOn = (medium: MemoryMedium, options: Options = {}) =>
  openStore({ tables, log: medium.plan(), onError: (error) => errors.push(error), ...options });
const put = (store: DurableStore<typeof tables>, id: string, n = 0, name?: string) =>
  store.transact((tx) => tx.items.put({ id, n }), name === undefined ? {} : { id: name });
const codeOf = (made: Promise<unknown>): Promise<unknown> =>
  made.then(
    () => 'done',
    (error: unknown) => (error instanceof MemoirError ? error.code : error),
  );

/** A store in memory with `batches` batches, each with a transaction id and a number of the sequence `s`. */
function other(batches: number) {
  const store = createStore({ tables, lineage: 'there', clock: () => 5000 });
  for (let n = 1; n <= batches; n++)
    store.transact(
      (tx) => {
        tx.nextId('s');
        tx.items.put({ id: 'o', n });
      },
      { id: `other ${n}` },
    );
  return store;
}
const bytesOf = (batches: number) => other(batches).snapshot().toBytes();
const snapshotOf = async (batches: number) => readSnapshot(await bytesOf(batches));

/** A durable store with storeWithThree batches. */
async function storeWithThree(options: Options = {}) {
  const medium = new MemoryMedium();
  const store = await openOn(medium, options);
  for (let n = 1; n <= 3; n++) await put(store, 'a', n, `mine ${n}`);
  return { medium, store };
}

/** Checks that a store has the state of `other(batches)`. */
async function expectOther(store: DurableStore<typeof tables>, batches: number): Promise<void> {
  expect([...store.now().items.scan()]).toEqual([{ id: 'o', n: batches }]);
  expect([store.head, store.retainedFrom]).toEqual([batches, batches + 1]);
  expect((await put(store, 'x', 0, `other ${batches}`)).repeated).toBe(true);
  store.check();
}

describe('an empty log opened with a snapshot', () => {
  it('starts with its rows, transaction ids, sequences and time, and continues after its offset', async () => {
    const medium = new MemoryMedium();
    const store = await openOn(medium, { snapshot: await snapshotOf(7), clock: () => 10 });
    await expectOther(store, 7);
    expect(store.lineage).not.toBe('there');
    const made = await store.transact((tx) => [tx.items.put({ id: 'p', n: tx.nextId('s') }), tx.at]);
    expect([made.offset, made.result]).toEqual([8, [{ id: 'p', n: 8 }, 5000]]);
    await store.close();
    const again = await openOn(medium);
    expect([again.lineage, again.head, again.retainedFrom, again.now().items.size]).toEqual([store.lineage, 8, 8, 2]);
    await expect(again.asOf(6)).rejects.toThrow(expect.objectContaining({ code: 'OffsetCompacted' }) as Error);
    await again.close();
  });

  it('uses the lineage and codec of the options, not those of the snapshot', async () => {
    const medium = new MemoryMedium();
    const store = await openOn(medium, { snapshot: await snapshotOf(2), lineage: 'there', codec: avro });
    expect(store.lineage).toBe('there');
    await store.close();
    const again = await openOn(medium, { codec: avro });
    await expectOther(again, 2);
    await again.close();
  });

  it('must be empty, and is unchanged otherwise', async () => {
    const { medium, store } = await storeWithThree();
    await store.close();
    const opening = openOn(medium, { snapshot: await snapshotOf(7) });
    await expect(opening).rejects.toMatchObject({ code: 'LogNotEmpty', head: 3, floor: 1 });
    const again = await openOn(medium);
    expect([again.head, again.now().items.get('a')?.n]).toEqual([3, 3]);
    await again.close();
    const started = new MemoryMedium();
    await (await openOn(started, { snapshot: await snapshotOf(7) })).close();
    expect(await codeOf(openOn(started, { snapshot: await snapshotOf(7) }))).toBe('LogNotEmpty');
  });

  it('remains empty if the snapshot or the log fails', async () => {
    const medium = new MemoryMedium();
    const snapshot = await snapshotOf(7);
    const strict = { items: table(t.strict({ id: t.string, n: t.number, more: t.string }), { primaryKey: 'id' }) };
    expect(await codeOf(openStore({ tables: strict, log: medium.plan(), snapshot }))).toBe('SchemaIncompatible');
    for (const fault of ['refused', 'lost'] as const) {
      medium.resetFault = fault;
      const code = fault === 'refused' ? 'LogRefused' : 'OutcomeUnknown';
      expect(await codeOf(openOn(medium, { snapshot }))).toBe(code);
      expect([medium.isOpen, medium.snapshots.size, medium.floor]).toEqual([false, 0, 1]);
    }
    const store = await openOn(medium, { snapshot });
    await expectOther(store, 7);
    await store.close();
  });

  it('accepts no lineage without a snapshot', async () => {
    const opening = openOn(new MemoryMedium(), { lineage: 'mine' });
    await expect(opening).rejects.toMatchObject({ code: 'DefinitionInvalid', path: 'lineage' });
  });
});

describe('a restore of a store with a durable log', () => {
  it.each([1, 3, 9])('replaces the state and the log, at offset %i', async (batches) => {
    const { medium, store } = await storeWithThree();
    const before = store.lineage;
    const held = store.now();
    const received: unknown[] = [];
    const ended: unknown[] = [];
    store.changes({ markers: true }).subscribe((item) => received.push('marker' in item ? item.marker : item.offset));
    store.changes().subscribe({ error: (error: MemoirError) => ended.push(error.code) });
    store.live((db) => db.items.get('o')?.n).subscribe((n) => received.push(`n ${n}`));
    await store.restore(await bytesOf(batches));
    await expectOther(store, batches);
    expect(store.lineage).not.toBe(before);
    expect([received, ended]).toEqual([['caughtUp', 'n undefined', `n ${batches}`, 'reset'], ['LineageChanged']]);
    expect(held.items.get('a')).toEqual({ id: 'a', n: 3 });
    expect((await put(store, 'b', 1)).offset).toBe(batches + 1);
    await store.saveSnapshot();
    await put(store, 'c', 1);
    await store.close();
    const again = await openOn(medium);
    expect([again.lineage, again.head, again.retainedFrom]).toEqual([store.lineage, batches + 2, batches + 1]);
    expect(again.now().items.size).toBe(3);
    again.check();
    await again.close();
  });

  it('keeps its lineage with a later snapshot of its own log, and has another with an earlier one', async () => {
    const { store } = await storeWithThree();
    const { lineage } = store;
    const own = await store.snapshot().toBytes();
    const offsets: unknown[] = [];
    store.changes().subscribe({
      next: ({ offset }) => offsets.push(offset),
      error: ({ code }: MemoirError) => offsets.push(code),
    });
    await store.restore(own);
    expect([store.lineage, store.head]).toEqual([lineage, 3]);
    await put(store, 'b');
    expect(offsets).toEqual([4]);
    await store.restore(await readSnapshot(own));
    expect([store.lineage === lineage, store.head, store.now().items.size]).toEqual([false, 3, 1]);
    await store.restore(own, { lineage: 'given' });
    expect([store.lineage, offsets]).toEqual(['given', [4, 'LineageChanged']]);
    await store.close();
  });

  it('waits for pending transactions, and aborts those made while the log is replaced', async () => {
    const { medium, store } = await storeWithThree();
    const bytes = await bytesOf(9);
    let unblock = medium.blockWrites();
    const pending = put(store, 'b', 1);
    const restoring = store.restore(bytes);
    await idle();
    expect(store.head).toBe(3);
    unblock();
    await pending;
    expect(store.head).toBe(4);
    unblock = medium.blockWrites();
    await expect.poll(() => medium.isResetBlocked).toBe(true);
    const [aborted, empty] = [put(store, 'c', 1), store.transact((tx) => tx.items.get('c'))];
    expect(store.with((tx) => tx.items.get('c')).result).toEqual({ id: 'c', n: 1 });
    unblock();
    expect(await Promise.all([codeOf(aborted), codeOf(empty), codeOf(restoring)])).toEqual([
      'Aborted',
      'Aborted',
      'done',
    ]);
    await expectOther(store, 9);
    expect((await put(store, 'c', 1)).offset).toBe(10);
    await store.close();
  });

  it('changes nothing if the snapshot is damaged', async () => {
    const { medium, store } = await storeWithThree();
    const bytes = await bytesOf(9);
    for (let at = 0; at < bytes.length; at += 97) {
      const damaged = bytes.slice();
      damaged[at]! ^= 1;
      expect(await codeOf(store.restore(damaged))).toMatch(/Damaged|FormatUnknown/);
    }
    expect(await codeOf(store.restore(bytes, { wrong: 1 } as never))).toBe('OptionInvalid');
    expect([store.head, medium.snapshots.size]).toEqual([3, 0]);
    await put(store, 'a', 4);
    await store.close();
    expect(await codeOf(store.restore(bytes))).toBe('StoreClosed');
  });

  it('changes nothing if the log refuses it, and appends the transactions that waited', async () => {
    const { medium, store } = await storeWithThree();
    medium.resetFault = 'refused';
    const unblock = medium.blockWrites();
    const restoring = store.restore(await bytesOf(9));
    await expect.poll(() => medium.isResetBlocked).toBe(true);
    const waiting = put(store, 'b', 1);
    unblock();
    expect(await Promise.all([codeOf(restoring), codeOf(waiting)])).toEqual(['LogRefused', 'done']);
    expect([store.head, store.now().items.size]).toEqual([4, 2]);
    await put(store, 'c', 1);
    await store.close();
    const again = await openOn(medium);
    expect([again.head, again.lineage]).toEqual([5, store.lineage]);
    await again.close();
  });

  it.each(['stored', 'lost'] as const)('keeps the old state readable if the outcome is unknown (%s)', async (fault) => {
    const { medium, store } = await storeWithThree();
    medium.resetFault = fault;
    expect(await codeOf(store.restore(await bytesOf(9)))).toBe('OutcomeUnknown');
    expect([store.head, store.now().items.get('a')?.n]).toEqual([3, 3]);
    expect(await codeOf(put(store, 'b'))).toBe('LogRefused');
    expect(await codeOf(store.restore(await bytesOf(9)))).toBe('LogRefused');
    await store.close();
    const again = await openOn(medium);
    if (fault === 'stored') await expectOther(again, 9);
    else expect([again.head, again.now().items.get('a')?.n]).toEqual([3, 3]);
    await again.close();
  });

  it('waits for running saveSnapshot calls, so that no old snapshot remains', async () => {
    const { medium, store } = await storeWithThree();
    const restoring = store.restore(await bytesOf(9));
    expect(await Promise.all([store.saveSnapshot(), store.saveSnapshot()])).toEqual([3, 3]);
    await restoring;
    expect([await store.saveSnapshot(), [...medium.snapshots.keys()]]).toEqual([9, [9]]);
    await store.close();
    const again = await openOn(medium);
    await expectOther(again, 9);
    await again.close();
  });

  it('keeps tables and indexes that were added in the meantime', async () => {
    const { medium, store } = await storeWithThree();
    const bytes = await bytesOf(9);
    const unblock = medium.blockWrites();
    const restoring = store.restore(bytes);
    await expect.poll(() => medium.isResetBlocked).toBe(true);
    const more = store.addTable('notes', table(t.strict({ id: t.string }), { primaryKey: 'id' }));
    unblock();
    await restoring;
    await more.transact((tx) => tx.notes.insert({ id: 'n' }));
    expect([more.now().notes.size, more.now().items.get('o')?.n]).toEqual([1, 9]);
    more.check();
    await store.close();
  });

  it('runs concurrent restores in order, and lets subscribers write when they get the reset', async () => {
    const { medium, store } = await storeWithThree();
    const made: Promise<unknown>[] = [];
    store.changes({ markers: true }).subscribe((item) => {
      if ('marker' in item && item.marker === 'reset') made.push(put(store, `r${item.offset}`));
    });
    const [nine, two] = [await bytesOf(9), await bytesOf(2)];
    await Promise.all([store.restore(nine), store.restore(two)]);
    await Promise.allSettled(made);
    expect([made.length, store.head, [...store.now().items.scan()].map(({ id }) => id)]).toEqual([2, 3, ['o', 'r2']]);
    await store.close();
    const again = await openOn(medium);
    expect([again.head, again.now().items.size]).toEqual([3, 2]);
    await again.close();
  });

  it('ends before the log is closed if the store closes during it', async () => {
    const { medium, store } = await storeWithThree();
    const restoring = store.restore(await bytesOf(9));
    await store.close();
    expect(await codeOf(restoring)).toMatch(/done|StoreClosed/);
    expect(medium.isOpen).toBe(false);
    await (await openOn(medium)).close();
  });
});
