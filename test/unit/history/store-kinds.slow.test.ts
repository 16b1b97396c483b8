import * as t from 'io-ts';
import { firstValueFrom, take, toArray } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';

import { commandOn } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import {
  createStore,
  openReplica,
  openStore,
  projection,
  type CheckableStore,
  type EventSchemas,
  type Keep,
  type ReadableStore,
  type Tables,
  type Transaction,
} from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import { fileLogs, openStores } from '../../../src/entries/stores.js';
import { withCode } from '../../support/assertions/thrown-errors.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { testCluster } from '../../support/state-machines/nodes.js';
import { events, tables } from '../../support/stores/ledger.js';

type Reader = CheckableStore<typeof tables, typeof events>;
type Tx = Transaction<typeof tables, typeof events>;

const CENTS = [1, 2, 3, 4, 5, 6];

function pay(tx: Tx, cents: number): void {
  tx.accounts.put({ id: 1, cents });
  tx.emit('Paid', { cents }, { stream: 'paid' });
}
const machine = {
  idWindow: 100,
  tables,
  events,
  commands: { pay: commandOn(tables, events)(t.number, pay) },
};

function closedAtEnd<A extends { close(): unknown }>(store: A): A {
  onTestFinished(async () => void (await store.close()));
  return store;
}

async function filled<A extends { transact(body: (tx: Tx) => void, options: { id: string }): unknown }>(store: A) {
  for (const cents of CENTS) await store.transact((tx) => pay(tx, cents), { id: `pay ${cents}` });
  return store;
}

const stored = (keep: Keep) => ({ tables, events, keep, retain: 'all' }) as const;
const inFolder = (dir = testFolder()) => fileLog({ dir, fsync: 'never' });
const inMemory = () => filled(createStore({ tables, events }));

const IN_MEMORY = Object.entries<() => Promise<Reader>>({
  'a store of createStore': inMemory,
  async 'a replica'() {
    const source = await inMemory();
    const replica = openReplica({ tables, events, lineage: source.lineage });
    for (const offset of CENTS) replica.apply(source.batch(offset));
    return replica.store;
  },
  'the store of createFsm'() {
    const fsm = createFsm(machine);
    for (const cents of CENTS) fsm.apply({ index: cents, term: 1, data: fsm.encode('pay', cents) });
    return Promise.resolve(fsm.store);
  },
});

const WITH_LOG = Object.entries<(keep: Keep) => Promise<Reader>>({
  'a store on a folder': async (keep) => filled(closedAtEnd(await openStore({ ...stored(keep), log: inFolder() }))),
  'a store with `sync`': async (keep) =>
    filled(closedAtEnd(await openStore({ ...stored(keep), log: inFolder(), sync: true }))),
  async 'a store with `readOnly`'(keep) {
    const dir = testFolder();
    await (await filled(await openStore({ ...stored(keep), log: inFolder(dir) }))).close();
    return closedAtEnd(await openStore({ tables, events, keep, log: inFolder(dir), readOnly: true }));
  },
  async 'a store on a shared log'(keep) {
    const log = sharedLog(() => Promise.resolve(new BlockMedium().open()), { name: 'test' });
    return filled(closedAtEnd(await openStore({ ...stored(keep), log })));
  },
  async 'a tenant'(keep) {
    const tenants = closedAtEnd(await openStores({ ...stored(keep), logs: fileLogs({ dir: testFolder() }) }));
    await tenants.create('acme');
    return tenants.use('acme', (store) => filled(store));
  },
  async 'a node'(keep) {
    const node = await testCluster({ hasFolders: true }).open('n1', { ...stored(keep), ...machine });
    for (const cents of CENTS) await node.run('pay', cents);
    return node.store as unknown as Reader;
  },
  async 'a fork of a folder'(keep) {
    const parent = await filled(closedAtEnd(await openStore({ ...stored(keep), log: inFolder() })));
    return parent.fork();
  },
  'a fork of a store in memory': async () => (await inMemory()).fork(),
});

/** The offset of the first payment. A node has batches of its own before it. */
const startOf = (store: Reader): number => store.head - CENTS.length + 1;

/** Calls each read that returns one value, and pairs what it returns with the expected answer. */
async function readsOf(store: Reader): Promise<(readonly [result: unknown, expected: object])[]> {
  const offset = startOf(store);
  const { id } = await store.batch(offset);
  return [
    [store.asOf(offset), { offset }],
    [store.asOf(store.head), { offset: store.head }],
    [store.batch(offset), { offset, events: [{ data: { cents: 1 } }] }],
    [store.batch(store.head), { events: [{ data: { cents: 6 } }] }],
    [store.batchOf(id!), { offset, events: [{ data: { cents: 1 } }] }],
    [store.diff(offset, store.head, { tables: ['accounts'] }), [{ before: { cents: 1 }, after: { cents: 6 } }]],
    [store.history('accounts', 1), CENTS.map((cents) => ({ after: { cents } }))],
    [store.firstWhere((db) => db.accounts.has(1)), { offset }],
  ];
}

const isPromise = (value: unknown): boolean => value instanceof Promise;
const iterationOf = (value: object) => ({ sync: Symbol.iterator in value, async: Symbol.asyncIterator in value });

/** The offsets that `changes` delivers before `subscribe` returns. */
function deliveredAtOnce<S extends Tables, E extends EventSchemas>(store: ReadableStore<S, E>, from: number): number[] {
  const offsets: number[] = [];
  store
    .changes({ from })
    .subscribe(({ offset }) => offsets.push(offset))
    .unsubscribe();
  return offsets;
}

describe.each(IN_MEMORY)('%s', (_, open) => {
  it('answers each read of the past at once', async () => {
    const store = await open();
    for (const [result, expected] of await readsOf(store))
      expect([isPromise(result), result]).toMatchObject([false, expected]);
    for (const items of [store.steps(), store.stream('paid').read()])
      expect(iterationOf(items)).toEqual({ sync: true, async: false });
    expect(store.stream('paid').floor).toBe(1);
    expect(() => store.batch(store.head + 1)).toThrow(withCode('OffsetInFuture'));
  });

  it('reads asynchronously if the call has a signal, which can abort it', async () => {
    const store = await open();
    const read = (signal: AbortSignal) => [
      store.asOf(1, { signal }),
      store.diff(0, store.head, { signal }),
      store.history('accounts', 1, { signal }),
      store.firstWhere((db) => db.accounts.has(1), { signal }),
      Array.fromAsync(store.steps({ signal }), ({ batch }) => batch.offset),
    ];
    const { signal } = new AbortController();
    const results = read(signal);
    expect(results.every(isPromise)).toBe(true);
    expect(iterationOf(store.steps({ signal }))).toEqual({ sync: false, async: true });
    expect(await Array.fromAsync<unknown>(results)).toMatchObject([
      { offset: 1 },
      {},
      { length: 6 },
      { offset: 1 },
      CENTS,
    ]);
    await Promise.all(read(AbortSignal.abort()).map((one) => expect(one).rejects.toThrow(withCode('WaitAborted'))));
  });

  it('delivers old batches during `subscribe`', async () => {
    expect(deliveredAtOnce(await open(), 1)).toEqual(CENTS);
  });
});

describe.each([
  ['all batches', { batches: 100 }],
  ['one batch', { batches: 1 }],
])('with %s in memory', (_, keep) => {
  describe.each(WITH_LOG)('%s', (__, open) => {
    it('returns promises and async iterables', async () => {
      const store = await open(keep);
      for (const [result, expected] of await readsOf(store))
        expect([isPromise(result), await result]).toMatchObject([true, expected]);
      await expect(store.batchOf('unknown')).resolves.toBeUndefined();
      const [steps, stream] = [store.steps({ from: startOf(store) }), store.stream('paid')];
      for (const items of [steps, stream.read()]) expect(iterationOf(items)).toEqual({ sync: false, async: true });
      expect(await Array.fromAsync(steps, ({ view }) => view.accounts.get(1)?.cents)).toEqual(CENTS);
      expect(await Array.fromAsync(stream.read(), ({ data }) => data.cents)).toEqual(CENTS);
      await expect(stream.floor).resolves.toBe(1);
      expect([stream.head, store.retainedFrom]).toEqual([6, 1]);
    });

    it('rejects instead of throwing', async () => {
      const store = await open(keep);
      const future = store.head + 2;
      const reads = [
        store.asOf(future),
        store.batch(future),
        store.diff(0, future),
        store.history('accounts', 1, { to: future }),
        store.firstWhere(() => true, { from: future }),
      ];
      await Promise.all(reads.map((read) => expect(read).rejects.toThrow(withCode('OffsetInFuture'))));
      await expect(async () => Array.fromAsync(store.steps({ to: future }))).rejects.toThrow(
        withCode('OffsetInFuture'),
      );
      await expect(store.history('unknown' as never, 1 as never)).rejects.toThrow(withCode('OptionInvalid'));
    });

    it('delivers old batches only after `subscribe` has returned', async () => {
      const store = await open(keep);
      const from = startOf(store);
      expect([deliveredAtOnce(store, from), deliveredAtOnce(store, store.head)]).toEqual([[], []]);
      const batches = await firstValueFrom(store.changes({ from }).pipe(take(6), toArray()));
      expect(batches.map((batch) => batch.events[0]?.data.cents)).toEqual(CENTS);
    });
  });

  it('a commit right after `subscribe` arrives once, and after the old batches', async () => {
    const store = await filled(closedAtEnd(await openStore({ ...stored(keep), log: inFolder(), sync: true })));
    const offsets: number[] = [];
    store.changes({ from: 1 }).subscribe(({ offset }) => offsets.push(offset));
    store.transact((tx) => pay(tx, 7));
    await expect.poll(() => offsets).toEqual([...CENTS, 7]);
  });
});

it('a background projection returns promises, even if it follows a store in memory', async () => {
  const copies = projection({
    name: 'copies',
    events,
    tables: { copies: tables.accounts },
    on: { Paid: (tx, { data }) => void tx.copies.put({ id: 1, cents: data.cents }) },
  });
  const store = closedAtEnd(await (await inMemory()).project(copies, { keep: 'all' }));
  await store.waitFor(6);
  const results = [
    store.asOf(1),
    store.batch(1),
    store.batchOf('unknown'),
    store.diff(1, 2),
    store.history('copies', 1),
    store.firstWhere((db) => db.copies.has(1)),
  ];
  expect(results.every(isPromise)).toBe(true);
  const first = { offset: 1 };
  expect(await Array.fromAsync<unknown>(results)).toMatchObject([
    first,
    first,
    undefined,
    { length: 1 },
    { length: 6 },
    first,
  ]);
  expect(await Array.fromAsync(store.steps(), ({ view }) => view.copies.get(1)?.cents)).toEqual(CENTS);
  expect(iterationOf(store.steps())).toEqual({ sync: false, async: true });
  expect(deliveredAtOnce(store, 1)).toEqual([]);
});
