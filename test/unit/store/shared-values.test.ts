/** A caller that changes everything that it gets from a store, and everything that it has given to it. */
import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { count, groupBy, sum } from '../../../src/entries/folds.js';
import { bytes, createStore, date, effects, event, openReplica, openStore, table } from '../../../src/entries/index.js';
import { readSnapshot, valueProjection, type MemoirError } from '../../../src/entries/index.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import { isReadOnly } from '../../../src/codecs/values/read-only-dates.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';

const Loan = t.strict({ shelf: t.string, no: t.number, due: date, scan: bytes, tags: t.array(t.string) });
const loans = table(Loan, { primaryKey: ['shelf', 'no'] });
const notes = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' });
const events = { Lent: t.strict({ due: date, tags: t.array(t.string) }) };
const loan = (no: number) => ({ shelf: 'a', no, due: new Date(0), scan: Uint8Array.of(1), tags: ['x'] });
const lent = () => ({ due: new Date(0), tags: ['x'] });
const meta = () => ({ actor: 'ada', at: new Date(0), path: ['p'] });

/** Changes all that can be changed in a value. */
function scribble(value: unknown): void {
  if (typeof value !== 'object' || value === null) return;
  if (value instanceof Date) return isReadOnly(value) ? undefined : void value.setTime(666);
  if (value instanceof Uint8Array) return void value.fill(66);
  for (const [name, item] of Object.entries(value)) {
    scribble(item);
    Reflect.set(value, name, 'changed');
  }
  if (Array.isArray(value)) Reflect.set(value, 'length', 0);
}

function filled() {
  const store = createStore({ tables: { loans, notes }, events, clock: () => 0, lineage: 'one' });
  const write = (no: number) =>
    store.transact((tx) => [tx.loans.insert(loan(no)), tx.emit('Lent', lent(), { stream: 's' }), tx.nextId('n')], {
      id: `id${no}`,
      meta: meta(),
    });
  return { store, written: [write(1), write(2)] };
}
type Store = ReturnType<typeof filled>['store'];

const contentOf = (store: Store) => [[...store.now().loans.scan()], store.batch(1), store.batch(2)];

function collected(store: Store, options = {}): unknown[] {
  const batches: unknown[] = [];
  store.changes({ from: 1, ...options }).subscribe((batch) => batches.push(batch));
  return batches;
}

describe('a value that a store hands out', () => {
  it.each<[string, (store: Store, written: unknown) => unknown]>([
    ['transact', (_, written) => written],
    ['a repeated transaction', (store) => store.transact(() => 0, { id: 'id1' })],
    ['batch, batchOf and lastBatch', (store) => [store.batch(1), store.batchOf('id1'), store.lastBatch()]],
    ['changes', (store) => [collected(store), collected(store, { tables: ['loans'] })]],
    ['follow', async (store) => store.follow({ from: 1 }).next()],
    ['history and diff', (store) => [store.history('loans', ['a', 1]), store.diff(0, 2), store.diff(2, 0)]],
    ['steps', (store) => Array.from(store.steps(), ({ batch }) => batch)],
    ['firstWhere', (store) => store.firstWhere((db) => db.loans.size > 1)],
    ['stream', (store) => [...store.stream('s').read()].forEach((one) => scribble(one))],
    ['a dry run', (store) => store.with((tx) => tx.loans.delete(['a', 1]))],
    ['an error', (store) => scribble(errorOf(() => store.transact((tx) => tx.loans.insert(loan(1)))).row)],
    ['stats', (store) => [store.stats(), store.holders()]],
    [
      'a view',
      (store) =>
        store.read(({ loans: all }) => [all.get(['a', 1]), all.last(), [...all.scan()], all.page({ limit: 1 })]),
    ],
    ['a filter', (store) => store.now().loans.count({ filter: (row) => scribble(row) === undefined })],
    ['a transaction', (store) => store.transact((tx) => [...tx.loans.scan()]).result],
    [
      'an asynchronous transaction',
      async (store) => store.transactAsync(async (tx) => Promise.resolve(tx.loans.first())),
    ],
  ])('the store stays the same if a caller changes the result of %s', async (_, read) => {
    const { store, written } = filled();
    scribble(await read(store, written));
    expect(contentOf(store)).toEqual(contentOf(filled().store));
    store.check();
  });

  it('a row is the same object each time it is read, unless it has bytes', () => {
    const { store } = filled();
    store.transact((tx) => tx.notes.insert({ id: 'n', n: 1 }));
    const db = store.now();
    expect(db.notes.get('n')).toBe(db.notes.first());
    expect(db.loans.get(['a', 1])).not.toBe(db.loans.first());
  });

  it('an update that changes its row in place is logged', () => {
    const { store } = filled();
    store.transact((tx) => tx.notes.insert({ id: 'n', n: 1 }));
    const { changes } = store.transact((tx) => {
      tx.loans.update(['a', 1], (row) => {
        row.due.setTime(5);
        row.scan.fill(5);
        return row;
      });
      tx.notes.update('n', (row) => Object.assign(row, { n: 2 }));
    });
    expect(changes).toMatchObject([
      { before: loan(1), after: { due: new Date(5), scan: Uint8Array.of(5) } },
      { before: { n: 1 }, after: { n: 2 } },
    ]);
  });

  it('the batch that `compensate` gets is not the stored one', () => {
    const { store } = filled();
    store.undo(2, { compensate: (_, batch) => scribble(batch) });
    expect(store.batch(2)).toEqual(filled().store.batch(2));
  });

  it('a value projection keeps its initial value, and logs a fold that changes the value in place', () => {
    const initial = { ids: [] as string[] };
    const seen = valueProjection({
      name: 'seen',
      sources: { notes },
      value: t.strict({ ids: t.array(t.string) }),
      initial,
      on: { changes: { notes: (value, { key }) => (value.ids.push(key), value) } },
    });
    initial.ids.push('of the caller');
    for (let n = 0; n < 2; n++) {
      const store = createStore({ tables: { notes }, projections: [seen] });
      scribble(store.read(seen.read));
      for (const id of ['a', 'b']) store.transact((tx) => tx.notes.insert({ id, n: 0 }));
      expect(store.batch(2).changes[1]).toMatchObject({
        before: { value: { ids: ['a'] } },
        after: { value: { ids: ['a', 'b'] } },
      });
    }
  });

  it('an effect that fails gets its event and `meta` again as they were', async () => {
    const seen: unknown[] = [];
    const handle = (given: { data: unknown }, context: { meta: unknown }) => {
      seen.push(structuredClone([given.data, context.meta]));
      scribble([given, context.meta, store.effects.due()]);
      if (seen.length === 1) throw new Error('once');
    };
    const mail = effects({ name: 'mail', events, retry: { firstMs: 0 }, on: { Lent: handle } });
    using store = createStore({ tables: { notes }, events, effects: [mail], onError: () => undefined });
    store.transact((tx) => tx.emit('Lent', lent()), { meta: meta() });
    await store.effects.idle();
    expect(seen).toEqual([
      [lent(), meta()],
      [lent(), meta()],
    ]);
  });

  it('a replica neither keeps nor freezes the batch that it is given', () => {
    const { store } = filled();
    const replica = openReplica({ tables: { loans, notes }, events });
    const given = structuredClone(store.batch(1));
    replica.apply(given);
    expect(Object.isFrozen(given.changes[0]!.key)).toBe(false);
    scribble(given);
    expect(replica.store.batch(1)).toEqual(store.batch(1));
  });
});

describe('the functions of a program', () => {
  it('a fold and the `where` of a stream cannot change the batch', () => {
    const spoiler = valueProjection({
      name: 'spoiler',
      sources: { loans },
      events,
      value: t.number,
      initial: 0,
      on: {
        changes: { loans: (n, change, batch, tx) => (scribble([change, batch.meta, tx.loans.first()]), n) },
        Lent: (n, given) => (scribble(given), n),
      },
    });
    const store = createStore({ tables: { loans }, events, projections: [spoiler] });
    store.changes({ where: (change) => scribble(change) === undefined }).subscribe();
    store.transact((tx) => [tx.loans.insert(loan(1)), tx.emit('Lent', lent())], { meta: meta() });
    expect(store.batch(1)).toMatchObject({
      meta: meta(),
      changes: [{ after: loan(1) }, {}],
      events: [{ data: lent() }],
    });
  });

  it('a live query cannot return an unread scan of a table with Dates', () => {
    const codes: string[] = [];
    filled()
      .store.live((db) => db.loans.scan())
      .subscribe({ error: ({ code }: MemoirError) => codes.push(code) });
    expect(codes).toEqual(['LazyResult']);
  });
});

describe('options that are changed after the call', () => {
  it('do not change a stream', () => {
    const { store } = filled();
    const options = { from: { lineage: store.lineage, offset: 2 }, tables: ['loans' as const] };
    const stream = store.changes(options);
    scribble(options);
    const offsets: number[] = [];
    stream.subscribe(({ offset }) => offsets.push(offset));
    expect(offsets).toEqual([2]);
  });

  it('do not change a transaction that waits', async () => {
    const { store } = filled();
    const options = () => ({ id: 'r', input: { n: 1 }, meta: meta(), expect: { stream: 's', is: 2 }, evenEmpty: true });
    const given = options();
    const done = store.transactAsync(async () => Promise.resolve(), given);
    scribble(given);
    await done;
    expect(store.transact(() => 0, options())).toMatchObject({ repeated: true, meta: meta() });
  });

  it('do not change a transaction that runs again on a shared log', async () => {
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers: 'many' });
    await using one = await openStore({ tables: { notes }, retain: 'all', log });
    await using other = await openStore({ tables: { notes }, retain: 'all', log });
    const given = meta();
    const all = [one, other].map((store, n) => store.transact((tx) => tx.notes.put({ id: 'a', n }), { meta: given }));
    scribble(given);
    expect(await Promise.all(all)).toMatchObject([{ meta: meta() }, { meta: meta() }]);
  });

  it('do not change definitions or migrations', async () => {
    const fold = { by: ['id'] as const, measures: { rows: count(), n: sum('n') } };
    const totals = groupBy({ name: 'totals', of: { notes }, ...fold });
    const evolution = { aliases: ['Old'] };
    const Lent = event(events.Lent, evolution);
    const migrate = { notes: { 2: (row: { n: number }) => ({ ...row, n: row.n + 1 }) } };
    scribble([fold, evolution]);
    const store = createStore({ tables: { notes }, events: { Lent }, projections: [totals], migrate });
    scribble(migrate);
    const older = createStore({ tables: { notes } });
    older.transact((tx) => tx.notes.insert({ id: 'a', n: 1 }));
    await store.restore(await readSnapshot(await older.snapshot().toBytes()), { projections: 'build' });
    expect([...store.now().totals.scan()]).toEqual([{ id: 'a', rows: 1, n: 2 }]);
  });
});
