import * as t from 'io-ts';
import { concatMap, firstValueFrom, Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';

import { createStore, projection, readAt, table, timeline } from '../../../../src/entries/index.js';

const tables = { rooms: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const events = { Booked: t.strict({}) };
const pause = () => new Promise((resolve) => setTimeout(resolve));

function create() {
  const warnings: unknown[] = [];
  const store = createStore({ tables, events, stateHash: true, onError: (warning) => warnings.push(warning) });
  const put = (id: string) => store.transact((tx) => tx.rooms.put({ id }));
  return { store, put, warnings };
}
type Created = ReturnType<typeof create>;

const WRITES: Record<string, (created: Created) => unknown> = {
  transact: ({ put }) => put('red'),
  transactAsync: ({ store }) => store.transactAsync(() => Promise.resolve()),
  undo: ({ store }) => store.undo(1),
  fireTimers: ({ store }) => store.fireTimers(),
  erase: ({ store }) => store.erase({ table: 'rooms', key: 'blue' }),
  restore: ({ store }) => store.restore(new Uint8Array()),
  merge: ({ store }) => store.merge({} as never),
};

const { signal } = new AbortController();
const READS: Record<string, (created: Created) => unknown> = {
  now: ({ store }) => store.now(),
  read: ({ store }) => store.read(() => 1),
  stream: ({ store }) => store.stream('room'),
  history: ({ store }) => store.history('rooms', 'blue'),
  'history with a signal': ({ store }) => store.history('rooms', 'blue', { to: store.head, signal }),
  asOf: ({ store }) => store.asOf(store.head),
  'asOf with a signal': ({ store }) => store.asOf(new Date(), { signal }),
  readAt: ({ store }) => readAt(store, { lineage: store.lineage, offset: store.head }, () => 1),
  timeline: ({ store }) => timeline(store, () => 1, { to: store.head }),
  diff: ({ store }) => store.diff(0, store.head),
  'diff with a signal': ({ store }) => store.diff(store.head, 0, { signal }),
  steps: ({ store }) => store.steps(),
  'steps with a signal': ({ store }) => store.steps({ signal }),
  firstWhere: ({ store }) => store.firstWhere(() => false),
  'firstWhere with a signal': ({ store }) => store.firstWhere(() => false, { signal }),
  stateHash: ({ store }) => store.stateHash(),
  batch: ({ store }) => store.batch(store.head),
  batchOf: ({ store }) => store.batchOf('id'),
  lastBatch: ({ store }) => store.lastBatch(),
  live: ({ store }) => store.live(() => 1),
  snapshot: ({ store }) => store.snapshot().close(),
  snapshotThenFollow: ({ store }) => store.snapshotThenFollow(() => 1),
  with: ({ store }) => store.with(() => 1),
  fork: async ({ store }) => (await store.fork()).close(),
};

// A browser has no async context.
describe.runIf('process' in globalThis)('a call through the store in the body of transactAsync', () => {
  it.each(Object.entries(WRITES))('refuses %s, also after an await', async (path, call) => {
    const created = create();
    created.put('blue');
    const outcome = created.store.transactAsync(async (tx) => {
      tx.rooms.put({ id: 'green' });
      await pause();
      await call(created);
    });
    await expect(outcome).rejects.toMatchObject({ code: 'NestedTransaction', path });
    expect([created.store.head, created.warnings]).toEqual([1, []]);
  });

  it('keeps a write that was bound outside the body, also if the transaction fails', async () => {
    const { AsyncLocalStorage } = process.getBuiltinModule('node:async_hooks');
    const { store, put, warnings } = create();
    const putSeparately = AsyncLocalStorage.bind(put);
    const outcome = store.transactAsync(async (tx) => {
      tx.rooms.put({ id: 'green' });
      await pause();
      putSeparately('red');
      put('blue');
    });
    await expect(outcome).rejects.toThrow('AsyncLocalStorage.bind');
    expect([[...store.now().rooms.scan()], warnings]).toEqual([[{ id: 'red' }], []]);
  });

  it('lets a subscriber write when the body commits a number of a sequence', async () => {
    const { store, put, warnings } = create();
    store.changes().subscribe(({ offset }) => offset === 1 && put('red'));
    await store.transactAsync((tx) => tx.nextId('room'));
    expect([store.now().rooms.size, warnings]).toEqual([1, []]);
  });

  it.each(Object.entries(READS))('refuses %s, also after an await', async (name, read) => {
    const [path] = name.split(' ');
    const created = create();
    created.put('blue');
    const outcome = created.store.transactAsync(async (tx) => {
      tx.rooms.put({ id: 'red' });
      await pause();
      await read(created);
    });
    await expect(outcome).rejects.toMatchObject({ code: 'UntrackedRead', path });
    expect([created.store.head, created.warnings]).toEqual([1, []]);
  });

  it('allows a fixed point that is still the head, and an earlier view', async () => {
    const { store, put } = create();
    const { offset, at } = store.batch(put('blue').offset);
    const before = store.now();
    await expect.poll(() => Date.now()).toBeGreaterThan(at);
    const { result } = await store.transactAsync(async () => {
      await pause();
      return [before, store.asOf(offset), store.asOf(new Date(at))].map((db) => db.rooms.size);
    });
    expect(result).toEqual([1, 1, 1]);
  });

  it('refuses to subscribe to a live query from before the body', async () => {
    const { store } = create();
    const size = store.live((db) => db.rooms.size);
    await expect(store.transactAsync(() => firstValueFrom(size))).rejects.toMatchObject({ code: 'UntrackedRead' });
  });

  it('refuses to subscribe to a timeline from before the body, unless it has a fixed end', async () => {
    const { store, put } = create();
    put('blue');
    const [open, fixed] = [timeline(store, () => 1), timeline(store, () => 1, { to: 1 })];
    await expect(store.transactAsync(() => firstValueFrom(open))).rejects.toMatchObject({ code: 'UntrackedRead' });
    expect((await store.transactAsync(() => firstValueFrom(fixed))).result).toMatchObject({ offset: 1 });
  });

  it('shows no later events in a stream from before the body', async () => {
    const { store } = create();
    const stream = store.stream('room');
    store.transact((tx) => tx.emit('Booked', {}, { stream: 'room' }));
    const { result } = await store.transactAsync(() => Promise.resolve([stream.head, ...stream.read()]));
    expect(result).toEqual([0]);
  });

  it('lets a body start a background projection and a subscription', async () => {
    const { store, put, warnings } = create();
    put('blue');
    const copies = projection({ name: 'copies', events, tables: { copies: tables.rooms }, on: { Booked() {} } });
    await store.transactAsync(async () => {
      (await store.project(copies)).close();
      await firstValueFrom(store.changes({ from: 1, after: () => undefined }));
      store.stats();
    });
    expect(warnings).toEqual([]);
  });

  it('names ways out that work, for a job of a shared queue and for a fixed offset', async () => {
    const { AsyncLocalStorage } = process.getBuiltinModule('node:async_hooks');
    const { store, put } = create();
    const { offset } = put('blue');
    const jobs = new Subject<() => Promise<unknown>>();
    jobs.pipe(concatMap((job) => job())).subscribe();
    const queued = (job: () => Promise<unknown>) =>
      new Promise((resolve) => jobs.next(() => job().then(resolve, resolve)));
    const size = () => Promise.resolve().then(() => store.now().rooms.size);
    const before = store.asOf(offset);
    const body = store.transactAsync(async () => {
      await queued(() => pause().then(pause));
      await pause();
      expect(store.head).toBe(offset);
      expect(() => store.asOf(offset)).toThrow('open its view before the body');
      return before.rooms.size;
    });
    await pause();
    const outcomes = await Promise.all([queued(size), queued(AsyncLocalStorage.bind(size))]);
    expect(outcomes).toMatchObject([{ message: expect.stringContaining('AsyncLocalStorage.bind') }, 1]);
    expect((await body).result).toBe(1);
  });

  it('refuses the head that the body has read, also after later commits', async () => {
    const { store, put } = create();
    const outcome = store.transactAsync(async () => {
      const { head } = store;
      await pause();
      store.asOf(head);
    });
    put('blue');
    await expect(outcome).rejects.toMatchObject({ code: 'UntrackedRead' });
  });

  it('allows reads that end before the head', async () => {
    const { store, put, warnings } = create();
    for (const id of ['blue', 'red']) put(id);
    await store.transactAsync(async () => {
      await readAt(store, 1, () => 1);
      for (const point of [1, new Date(0)]) store.asOf(point);
      return [store.diff(0, 1), store.history('rooms', 'blue', { to: 1 }), store.steps({ to: 1 }), store.batch(1)]
        .length;
    });
    expect(warnings).toEqual([]);
  });

  it('leaves alone concurrent requests, other stores, subscribers, or work that outlives the body', async () => {
    const { store, put, warnings } = create();
    const other = create();
    other.store.changes().subscribe(() => store.now());
    let later: Promise<unknown> | undefined;
    const open = store.transactAsync(() => pause().then(pause).then(pause));
    const ended = store.transactAsync((tx) => {
      tx.nextId('room');
      other.put('green');
      later = pause().then(() => [put('late'), store.now()]);
      return Promise.resolve();
    });
    put('concurrent');
    store.now();
    await Promise.all([open, ended, later]);
    expect([warnings, other.warnings]).toEqual([[], []]);
  });
});
