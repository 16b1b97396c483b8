import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  createStore,
  openReplica,
  openStore,
  projection,
  readSnapshot,
  table,
  type Batch,
  type MemoirError,
  type Store,
  type Tables,
} from '../../../src/entries/index.js';
import { MemoryMedium } from '../../support/logs/memory-byte-log.js';

const Item = t.strict({ id: t.string, n: t.number });
const items = table(Item, { primaryKey: 'id', indexes: { byN: ['n'] } });
const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const tables = { items };

const open = (lineage = 'here') => createStore({ tables, lineage });
type Items = ReturnType<typeof open>;
const put = (store: Items, id: string, n = 0) => store.transact((tx) => tx.items.put({ id, n })).offset;
const rows = (store: Items) => [...store.now().items.scan()].map(({ id, n }) => `${id}${n}`).join(' ');
const bytesOf = <S extends Tables>(store: Store<S>) => store.snapshot().toBytes();

/** A store whose batches all write the row `a`, except the last two. */
function filled(batches: number, lineage?: string): Items {
  const store = open(lineage);
  for (let n = 1; n <= batches; n++) put(store, n > batches - 2 ? `z${n}` : 'a', n);
  return store;
}

/** Collects what a subscriber of `changes` receives. */
function record(store: Items, options: object = {}): unknown[] {
  const received: unknown[] = [];
  store.changes<'items'>(options).subscribe({
    next: ({ offset, ...rest }: Partial<Batch<typeof tables>> & { marker?: string; lineage?: string }) =>
      received.push(rest.marker === undefined ? offset : [rest.marker, offset, rest.lineage]),
    error: (error: MemoirError) => received.push(error.code),
    complete: () => received.push('end'),
  });
  return received;
}

const outcome = async (made: Promise<unknown>): Promise<unknown> =>
  made.then(
    () => 'done',
    (error: MemoirError) => error.code,
  );
const codeOf = (act: () => unknown): unknown => {
  try {
    return act();
  } catch (error) {
    return (error as MemoirError).code;
  }
};

describe('a restore', () => {
  it('replaces rows, indexes, head, time, transaction ids and sequences', async () => {
    const other = open('there');
    const made = other.transact((tx) => tx.items.put({ id: `i${tx.nextId('i')}`, n: 7 }), { id: 'one' });
    const store = filled(5);
    store.transact((tx) => tx.nextId('gone'), { id: 'two' });
    await store.restore(await bytesOf(other));
    expect([store.head, store.retainedFrom, rows(store)]).toEqual([1, 2, 'i17']);
    expect(store.lineage).toMatch(/^[0-9a-f]{32}$/);
    expect([...store.now().items.scan('byN', { gte: [7] })].length).toBe(1);
    expect(store.transact((tx) => tx.items.delete('i1'), { id: 'one' })).toEqual({
      ...made,
      repeated: true,
      result: undefined,
    });
    const next = store.transact((tx) => [tx.nextId('i'), tx.nextId('gone')], { id: 'two' });
    expect([next.result, next.offset]).toEqual([[2, 1], 2]);
    expect([codeOf(() => store.batch(1)), codeOf(() => store.asOf(0))]).toEqual(Array(2).fill('OffsetCompacted'));
    expect(store.asOf(1).items.size).toBe(1);
    store.check();
  });

  it('accepts the same verified snapshot repeatedly', async () => {
    const bytes = await bytesOf(filled(6, 'there'));
    const verified = await readSnapshot(bytes.slice());
    const store = open();
    for (let i = 0; i < 3; i++) {
      await store.restore(verified, { lineage: `copy ${i}` });
      expect([store.head, store.lineage, rows(store)]).toEqual([6, `copy ${i}`, 'a4 z55 z66']);
      put(store, 'b');
    }
  });

  it('is not affected by later changes to the bytes of the snapshot', async () => {
    const bytes = await bytesOf(filled(6, 'there'));
    const verified = await readSnapshot(bytes);
    const other = { items: table(t.intersection([Item, t.partial({ more: t.string })]), { primaryKey: 'id' }) };
    const [store, wider] = [open(), createStore({ tables: other })];
    const restored = wider.restore(bytes);
    await Promise.resolve();
    await store.restore(bytes.slice());
    bytes.fill(0x61);
    await restored;
    for (const one of [store, wider, createStore({ tables, snapshot: verified })])
      expect(rows(one as Items)).toBe('a4 z55 z66');
  });

  it('rebuilds partial indexes and indexes on array elements', async () => {
    const computed = table(t.strict({ at: t.string, tags: t.array(t.string) }), {
      primaryKey: 'at',
      indexes: { byTag: { each: 'tags' }, long: { on: ['at'], where: ({ tags }) => tags.length > 1 } },
    });
    const store = createStore({ tables: { computed } });
    store.transact((tx) => tx.computed.put({ at: 'x', tags: ['a', 'b'] }));
    await store.restore(await bytesOf(store));
    await store.restore(await bytesOf(store));
    const found = store.read((db) => [db.computed.count('byTag', { prefix: ['b'] }), db.computed.count('long')]);
    expect(found).toEqual([1, 1]);
  });

  it('changes nothing if the snapshot is damaged, incompatible or violates a unique index', async () => {
    const store = filled(3);
    const good = await bytesOf(filled(5, 'there'));
    const uniqueN = table(Item, { primaryKey: 'id', indexes: { byN: { on: ['n'], unique: true } } });
    const strict = createStore({ tables: { items: uniqueN } });
    strict.transact((tx) => tx.items.put({ id: 'a', n: 1 }));
    const duplicates = open();
    for (const id of ['x', 'y']) put(duplicates, id, 5);
    const incompatible = createStore({ tables: { items: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
    incompatible.transact((tx) => tx.items.put({ id: 'a' }));
    const received = record(store);
    const counts: unknown[] = [];
    store.live((db) => db.items.count()).subscribe((count) => counts.push(count));
    const view = store.now();
    const rejected: readonly [Uint8Array, string][] = [
      [good.map((byte, at) => (at === 600 ? byte ^ 1 : byte)), 'Damaged'],
      [good.subarray(0, good.length - 30), 'Damaged'],
      [new Uint8Array(50), 'FormatUnknown'],
      [await bytesOf(incompatible), 'SchemaIncompatible'],
    ];
    for (const [bytes, wanted] of rejected) expect(await outcome(store.restore(bytes))).toBe(wanted);
    expect(await outcome(strict.restore(await bytesOf(duplicates)))).toBe('UniqueViolation');
    expect([store.head, store.lineage, rows(store), strict.head]).toEqual([3, 'here', 'a1 z22 z33', 1]);
    expect([store.now() === view, received, counts]).toEqual([true, [], [3]]);
    put(store, 'b');
    strict.transact((tx) => tx.items.put({ id: 'b', n: 2 }));
    expect([received, counts]).toEqual([[4], [3, 4]]);
    for (const one of [store, strict]) one.check();
  });

  it('fails if the store is closed before or during it', async () => {
    const bytes = await bytesOf(filled(3));
    const store = open();
    const running = store.restore(bytes);
    store.close();
    expect([await outcome(running), await outcome(store.restore(bytes))]).toEqual(['StoreClosed', 'StoreClosed']);
    expect([store.head, rows(store)]).toEqual([0, '']);
  });

  it('overwrites transactions made while the snapshot is read', async () => {
    const bytes = await bytesOf(filled(3));
    const store = filled(1);
    const restored = store.restore(bytes);
    expect(put(store, 'late')).toBe(2);
    await restored;
    expect([store.head, rows(store)]).toEqual([3, 'a1 z22 z33']);
    expect(put(store, 'b')).toBe(4);
    store.check();
  });

  it('can overlap another restore, and live queries see each result', async () => {
    const [one, two] = await Promise.all([filled(4, 'one'), filled(9, 'two')].map(bytesOf));
    const store = open();
    const results: unknown[] = [];
    store.live((db) => [db.offset, db.items.count()]).subscribe((result) => results.push(result));
    await Promise.all([store.restore(one!), store.restore(two!)]);
    expect(results).toEqual([
      [0, 0],
      [4, 3],
      [9, 3],
    ]);
    store.check();
  });

  it('can be started by a subscriber, and takes effect after the notification', async () => {
    const verified = await readSnapshot(await bytesOf(filled(5, 'there')));
    const store = open();
    let restored: Promise<void> | undefined;
    store
      .live((db) => db.items.count())
      .subscribe((count) => {
        if (count === 1) restored ??= store.restore(verified);
        expect(store.head).toBe(restored === undefined ? 0 : count === 1 ? 1 : 5);
      });
    const received = record(store, { markers: true });
    put(store, 'a');
    await restored;
    expect(received).toEqual([['caughtUp', 0, undefined], 1, ['reset', 5, store.lineage]]);
    expect(rows(store)).toBe('a3 z44 z55');
  });
});

describe('views across a restore', () => {
  it('keep their state, also in running scans, and can be closed', async () => {
    const store = filled(5);
    const views = [store.asOf(2), store.now(), store.asOf(5)];
    const scan = views[2]!.items.scan('byN')[Symbol.iterator]();
    const scanned = [scan.next().value as { id: string }];
    await store.restore(await bytesOf(filled(9, 'there')));
    for (let n = 0; n < 20; n++) put(store, `new${n}`, n);
    expect(views.map((view) => view.items.count('byN'))).toEqual([1, 3, 3]);
    for (let next = scan.next(); next.done !== true; next = scan.next()) scanned.push(next.value);
    expect(scanned.map(({ id }) => id)).toEqual(['a', 'z4', 'z5']);
    expect(views.map(({ lineage, offset }) => `${lineage}${offset}`)).toEqual(['here2', 'here5', 'here5']);
    expect(store.holders()).toEqual([]);
    for (const view of views) view.close();
    expect(codeOf(() => views[0]!.items.size)).toBe('ViewClosed');
    store.check();
  });

  it('do not get tables that are added after it', async () => {
    const store = filled(3);
    const old = store.asOf(3);
    await store.restore(await bytesOf(filled(5, 'there')));
    const more = store.addTable('notes', notes);
    more.transact((tx) => tx.notes.put({ id: 'x' }));
    expect('notes' in old).toBe(false);
    expect(old.items.size).toBe(3);
    expect(more.now().notes.size).toBe(1);
  });

  it('cannot be opened with page tokens and positions from before', async () => {
    const store = filled(5);
    const old = store.asOf(5);
    const { next } = old.items.page({ limit: 1 });
    await store.restore(await bytesOf(filled(5, 'there')));
    expect(old.items.page({ limit: 1, after: next! }).rows.map(({ id }) => id)).toEqual(['z4']);
    const position = { lineage: 'here', offset: 5 };
    const calls = [
      () => store.asOf(next!),
      () => store.now().items.page({ limit: 1, after: next! }),
      () => store.batch(position),
      () => store.changes({ from: position }),
      () => store.follow({ from: position }),
      () => store.transact(() => 0, { expect: position }),
      () => store.diff(position, 5),
    ];
    expect(calls.map(codeOf)).toEqual(calls.map(() => 'LineageChanged'));
    expect(await outcome(store.waitFor(position))).toBe('LineageChanged');
    expect(store.transact(() => 0, { expect: 5 }).result).toBe(0);
    expect(codeOf(() => store.transact(() => 0, { expect: 4 }))).toBe('Conflict');
  });
});

describe('live queries across a restore', () => {
  it('run again, emit only changed results, and continue', async () => {
    const store = filled(5);
    const [counts, values, offsets]: unknown[][] = [[], [], []];
    store.live((db) => db.items.count()).subscribe((count) => counts!.push(count));
    store.live((db) => db.items.get('a')?.n).subscribe((n) => values!.push(n));
    store.live((db) => db.items.get('q'), { stamped: true }).subscribe(({ offset }) => offsets!.push(offset));
    await store.restore(await bytesOf(filled(9, 'there')));
    expect([counts, values, offsets]).toEqual([[3], [3, 7], [5]]);
    put(store, 'q');
    put(store, 'a', 0);
    expect([counts, values, offsets]).toEqual([
      [3, 4],
      [3, 7, 0],
      [5, 10],
    ]);
  });

  it('can write when notified, and streams then get a reset at the new head', async () => {
    const store = filled(3);
    let armed = false;
    store
      .live((db) => db.items.get('a')?.n)
      .subscribe(() => {
        if (armed) put(store, 'b', store.head);
      });
    armed = true;
    const wait = outcome(store.waitFor(5));
    const received = [record(store, { markers: true }), record(store)];
    await store.restore(await bytesOf(filled(9, 'there')));
    expect(await wait).toBe('LineageChanged');
    const after = received[0]!.at(-1);
    expect(after).toEqual(['reset', 10, store.lineage]);
    expect(received[1]).toEqual(['LineageChanged']);
    put(store, 'c');
    expect(received[0]!.at(-1)).toBe(11);
  });
});

describe('a restore with a lineage function', () => {
  it('calls the function after verifying the snapshot and before changing the store', async () => {
    const [from, to] = [filled(3, 'there'), filled(2)];
    const bytes = await bytesOf(from);
    const calls: unknown[] = [];
    for (const given of [bytes, await readSnapshot(bytes)])
      await to.restore(given, {
        lineage: ({ lineage, offset }, last) => {
          calls.push([lineage, offset, last, rows(to)]);
          return `${lineage} again`;
        },
      });
    expect(calls).toEqual([
      ['there', 3, undefined, 'z11 z22'],
      ['there', 3, undefined, 'a1 z22 z33'],
    ]);
    expect(to.lineage).toBe('there again');
  });

  it('changes nothing if the function throws or returns an empty string', async () => {
    const [from, to] = [open('there'), filled(2)];
    from.transact((tx) => tx.items.put({ id: 'a', n: 1 }), { id: 'first', meta: { by: 'me' } });
    const bytes = await bytesOf(from);
    const before = rows(to);
    const lineage = (_: unknown, last?: { readonly id: string | undefined; readonly meta: unknown }) => {
      throw new Error(JSON.stringify([last?.id, last?.meta]));
    };
    await expect(to.restore(bytes, { lineage })).rejects.toThrow('["first",{"by":"me"}]');
    await expect(to.restore(bytes, { lineage: () => '' })).rejects.toMatchObject({ code: 'OptionInvalid' });
    expect([rows(to), to.lineage]).toEqual([before, 'here']);
  });
});

describe('a restore of a snapshot without the projections of the store', () => {
  const sums = (version: number, by: number) =>
    projection({
      name: 'sums',
      version,
      from: 'rows' as const,
      sources: tables,
      tables: { sums: table(Item, { primaryKey: 'id' }) },
      on: { changes: { items: (tx, { key, after }) => after && tx.sums.put({ id: key, n: after.n * by }) } },
    });

  it("needs the option projections: 'build', which replicas reject", async () => {
    const bytes = await bytesOf(filled(2));
    const store = createStore({ tables, projections: [sums(1, 10)], stateHash: true });
    await expect(store.restore(bytes)).rejects.toMatchObject({ code: 'ProjectionStale' });
    await expect(store.restore(bytes, { projections: 'all' as 'build' })).rejects.toMatchObject({
      code: 'OptionInvalid',
    });
    for (const given of [bytes, await readSnapshot(bytes)]) {
      await store.restore(given, { projections: 'build' });
      expect([...store.now().sums.scan()].map(({ n }) => n)).toEqual([10, 20]);
      expect(store.head).toBe(2);
      store.check();
      expect((await readSnapshot(await bytesOf(store))).stateHash).toBe(store.stateHash());
    }
    const replica = openReplica({ tables });
    await expect(replica.restore(bytes, { projections: 'build' } as object)).rejects.toMatchObject({
      code: 'OptionInvalid',
    });
  });
});

describe('two restores', () => {
  /** The large one takes far longer to verify. */
  async function largeAndSmall(): Promise<readonly [large: Uint8Array, small: Uint8Array]> {
    const large = open();
    large.transact((tx) => {
      for (let n = 0; n < 3000; n++) tx.items.insert({ id: `large${n}`, n });
    });
    const small = open();
    put(small, 'small', 1);
    put(small, 'small', 2);
    return [await bytesOf(large), await bytesOf(small)];
  }

  it('run in the order of the calls, in every kind of store', async () => {
    const [large, small] = await largeAndSmall();
    const memory = open();
    const replica = openReplica({ tables });
    const logged = await openStore({ tables, log: new MemoryMedium().plan() });
    for (const [store, read] of [
      [memory, memory] as const,
      [replica, replica.store] as const,
      [logged, logged] as const,
    ]) {
      await Promise.all([store.restore(large, { sliceMs: 1 }), store.restore(small)]);
      expect(read.read((db) => [db.items.size, db.items.get('small')?.n])).toEqual([1, 2]);
      await store.close();
    }
  });

  it('run even if the previous one fails', async () => {
    const [large, small] = await largeAndSmall();
    const store = open();
    large[large.length - 1]! ^= 1;
    const [first, second] = [store.restore(large), store.restore(small)];
    expect([await outcome(first), await outcome(second), rows(store)]).toEqual(['Damaged', 'done', 'small2']);
  });
});
