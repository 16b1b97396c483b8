import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore, openStore, readAt, readStale, table, type DurableStore } from '../../../src/entries/index.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import { rejectionOf } from '../../support/assertions/thrown-errors.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { MemoryMedium } from '../../support/logs/memory-byte-log.js';
import { LaggingConnection } from '../../support/sharing/lagging-connection.js';

const tables = { rooms: table(t.strict({ id: t.string, guest: t.string }), { primaryKey: 'id' }) };
const events = { Booked: t.strict({ guest: t.string }) };
const definitions = { tables, events, streamsAsState: ['state'], stateHash: true, onError: () => undefined };
type Store = DurableStore<typeof tables, typeof events>;
const REFUSED = expect.objectContaining({ code: 'ViewClosed', reason: 'StateRefused' });

async function open(options: object = {}) {
  const medium = new MemoryMedium();
  const store: Store = await openStore({ ...definitions, ...options, log: medium.plan() });
  onTestFinished(() => store.close());
  return { store, medium };
}

const book = (store: Store, id: string, guest: string) =>
  store.transact(
    (tx) => {
      tx.rooms.put({ id, guest });
      for (const stream of ['state', 'logged']) tx.emit('Booked', { guest }, { stream });
    },
    { id: guest },
  );

/** Reads the state before a body that has written something itself. */
async function inBody<A>(store: Store, read: () => A): Promise<A> {
  let value: A;
  await store.transact((tx) => {
    tx.rooms.put({ id: 'blue', guest: 'own' });
    tx.emit('Booked', { guest: 'own' }, { stream: 'state' });
    value = readStale(tx, read);
  });
  return value!;
}

const guestsIn = (db: ReturnType<Store['now']>) => [...db.rooms.scan()].map(({ guest }) => guest);
const ofRooms = (changes: Awaited<ReturnType<Store['diff']>>) =>
  changes.filter((change) => (change.table as string) === 'rooms');
const bounds = [0, 1, 2, 3, 4];
const READS: Record<string, (store: Store) => unknown> = {
  head: (store) => store.head,
  now: (store) => [store.now().offset, guestsIn(store.now())],
  read: (store) => store.read(guestsIn),
  lastBatch: (store) => store.lastBatch()?.id,
  'head of a stream': (store) => ['state', 'logged'].map((name) => store.stream(name).head),
  stateHash: (store) => [undefined, new Date(2500), ...bounds].map((point) => store.stateHash(point)),
};

/** Starts all reads before it waits for one, so that they all begin inside the body. */
const all = <A>(items: readonly A[], read: (item: A) => Promise<unknown>) => Promise.all(items.map(read));
const PAST_READS: Record<string, (store: Store) => Promise<unknown>> = {
  asOf: (store) => all(bounds, async (offset) => guestsIn(await store.asOf(offset))),
  'asOf a date': (store) => all(bounds, async (offset) => (await store.asOf(new Date(offset * 1000 + 1))).offset),
  stream: (store) => all(['state', 'logged'], (name) => Array.fromAsync(store.stream(name).read(), ({ data }) => data)),
  batch: (store) => all([1, 3], async (offset) => (await store.batch(offset)).id),
  batchOf: (store) => all(['ada', 'cy', 'eve'], async (id) => (await store.batchOf(id))?.offset),
  history: (store) =>
    all(
      [{}, { to: 1 }, { to: 3 }, { from: 3 }, { from: 5 }, { from: new Date(2500) }, { to: new Date(2500) }],
      async (range) =>
        (await store.history('rooms', 'blue', range)).map(({ offset, before, after }) => [offset, before, after]),
    ),
  diff: (store) => all(bounds, (from) => all(bounds, async (to) => new Set(ofRooms(await store.diff(from, to))))),
  steps: (store) =>
    all(
      [{}, { from: 3 }, { from: 5 }, { from: 4, to: 1 }, { to: 2 }, { from: new Date(2500) }, { to: new Date(3000) }],
      (range) => Array.fromAsync(store.steps(range), ({ batch, view }) => [batch.id, guestsIn(view)]),
    ),
  firstWhere: (store) =>
    all([0, 1, 3, 4, new Date(3500)], (from) =>
      all(['ada', 'cy', 'di', 'eve'], async (guest) => {
        const found = await store.firstWhere((db) => guestsIn(db).includes(guest), { from });
        return [found?.offset, found?.batch?.id];
      }),
    ),
};

/**
 * Expects the same result from a store in memory, and from a durable one on which three of four batches are pending.
 */
async function expectAsInMemory(read: (store: Store) => Promise<unknown>): Promise<void> {
  let time = 0;
  const clock = () => time;
  async function run(store: Store): Promise<unknown> {
    time = 1000;
    await book(store, 'blue', 'ada');
    const later = [
      ['blue', 'bo'],
      ['red', 'cy'],
      ['blue', 'di'],
    ] as const;
    for (const [id, guest] of later) {
      time += 1000;
      void book(store, id, guest);
    }
    return read(store);
  }
  const inMemory = await run(createStore({ ...definitions, clock }) as unknown as Store);
  expect(await run((await open({ clock })).store)).toEqual(inMemory);
}

describe('a read through the store inside a body', () => {
  it.each(Object.entries(READS))('gives the same %s as in memory, while batches are pending', async (_, read) => {
    await expectAsInMemory((store) => inBody(store, () => read(store)));
  });

  it.each(Object.entries(PAST_READS))(
    'waits for pending batches, and gives the same %s as in memory',
    async (_, read) => {
      await expectAsInMemory(async (store) => (await store.transact(() => ({ seen: read(store) }))).result.seen);
    },
  );

  it('refuses an offset after the pending batches', async () => {
    const { store } = await open();
    void book(store, 'blue', 'ada');
    const reads: (() => unknown)[] = [() => store.stateHash(2), () => store.follow({ from: 3 })];
    for (const read of reads) expect(() => store.with(read)).toThrow('does not exist yet');
    expect(() => store.follow({ from: 2 })).toThrow('is pending');
    const pastReads: (() => Promise<unknown>)[] = [
      () => store.asOf(2),
      () => store.batch(2),
      async () => Array.fromAsync(store.steps({ to: 2 })),
      () => store.firstWhere(() => true, { from: 2 }),
    ];
    const started = store.with(() => pastReads.map((read) => read())).result!;
    await all(started, (read) => expect(read).rejects.toThrow('does not exist yet'));
    await store.waitFor(1);
  });

  it('begins a stream after a pending batch, and a reader with a position no later than that batch', async () => {
    const log = sharedLog(() => Promise.resolve(new BlockMedium().open()), { name: 'test' });
    const store: Store = await openStore({ ...definitions, log, retain: 'all', environment: 'test' });
    onTestFinished(() => store.close());
    void book(store, 'blue', 'ada');
    const seen = { changes: [] as unknown[], consume: [] as number[], named: [] as number[], after: [] as number[] };
    const { follower } = await inBody(store, () => {
      const from = store.head + 1;
      store.changes({ from, markers: true }).subscribe((item) => seen.changes.push(['marker' in item, item.offset]));
      store.consume(({ offset }) => void seen.consume.push(offset), { from, policy: { buffer: 9 } });
      store.changes({ from, name: 'named' }).subscribe((one) => [seen.named.push(one.offset), one.ack()]);
      store
        .changes({ from, after: undefined })
        .subscribe((one) => void (one.changes.length > 0 && seen.after.push(one.offset)));
      return { follower: store.follow({ from }) };
    });
    expect(await follower.next()).toMatchObject({ value: { offset: 2 } });
    await expect
      .poll(() => seen)
      .toEqual({
        changes: [
          [true, 0],
          [false, 2],
        ],
        consume: [2],
        named: [1, 2],
        after: [1, 2],
      });
  });

  it('can iterate its steps after the body, before and after their commit', async () => {
    const { store } = await open();
    const earlier = book(store, 'blue', 'ada');
    const both = store.with(() => [store.steps(), store.steps({ to: store.head })]).result!;
    const guests = () => all(both, (steps) => Array.fromAsync(steps, ({ view }) => guestsIn(view)));
    const before = guests();
    await earlier;
    for (const shown of [await before, await guests()]) expect(shown).toEqual([[['ada']], [['ada']]]);
  });

  it('shares one state among bodies, but never with callers outside', async () => {
    const { store } = await open();
    const before = store.now();
    void book(store, 'blue', 'ada');
    const [first, second] = [1, 2].map(() => store.with(() => store.now()).result!);
    expect(store.holders()).toHaveLength(2);
    expect(store.now()).toBe(before);
    expect([store.head, store.read(guestsIn), store.stream('logged').head]).toEqual([0, [], 0]);
    first!.close();
    expect(() => guestsIn(second!)).toThrow('is closed');
    expect(store.with(() => guestsIn(store.now())).result).toEqual(['ada']);
  });

  it('keeps its state while later batches are committed, and releases it when closed', async () => {
    const { store } = await open({ keep: { batches: 1 }, retain: 'all' });
    void book(store, 'blue', 'ada');
    const view = await inBody(store, () => store.now());
    for (const guest of ['bo', 'cy']) await book(store, 'blue', guest);
    expect(guestsIn(view)).toEqual(['ada']);
    view.close();
    expect(store.holders()).toEqual([]);
  });

  it('shows only commits to streams and live queries that the body starts', async () => {
    const { store } = await open();
    void book(store, 'blue', 'ada');
    const seen: unknown[] = [];
    await inBody(store, () => {
      store
        .live(guestsIn)
        .subscribe((guests) => seen.push(guests))
        .unsubscribe();
      seen.push(store.snapshotThenFollow(guestsIn));
    });
    expect(seen).toMatchObject([[], { value: [], next: { offset: 1 } }]);
  });

  it('lets an asynchronous read of the head wait for its commit', async () => {
    const { store } = await open();
    void book(store, 'blue', 'ada');
    const { guests } = await inBody(store, () => ({ guests: readAt(store, store.head, guestsIn) }));
    expect(await guests).toEqual(['ada']);
  });

  it('fails the outcome, the view and the streams if the log refuses an earlier batch', async () => {
    const { store, medium } = await open();
    medium.fault = 'refused';
    const earlier = book(store, 'blue', 'ada');
    const views: ReturnType<Store['now']>[] = [];
    const streams: ReturnType<Store['stream']>[] = [];
    const failures: Promise<unknown>[] = [];
    const outcome = store.transact(() => {
      views.push(store.now());
      streams.push(store.stream('state'), store.stream('logged'));
      failures.push(rejectionOf(store.asOf(store.head)), rejectionOf(Array.fromAsync(store.steps({ to: store.head }))));
    });
    await expect(earlier).rejects.toMatchObject({ code: 'LogRefused' });
    await expect(outcome).rejects.toMatchObject({ code: 'Aborted' });
    expect(() => guestsIn(views[0]!)).toThrow(REFUSED);
    expect(await all(streams, (stream) => rejectionOf(Array.fromAsync(stream.read())))).toEqual([REFUSED, REFUSED]);
    expect(await Promise.all(failures)).toMatchObject([{ code: 'OffsetInFuture' }, { code: 'OffsetInFuture' }]);
    expect(store.read(guestsIn)).toEqual([]);
  });

  it('keeps a view whose state is committed, if only a later batch is refused', async () => {
    const { store, medium } = await open();
    const unblock = medium.blockWrites();
    const first = book(store, 'blue', 'ada');
    await expect.poll(() => store.stats().writes.pendingBytes).toBeGreaterThan(0);
    store.changes().subscribe(() => void (medium.fault = 'refused'));
    const view = store.with(() => store.now()).result!;
    const second = book(store, 'blue', 'bo');
    const { past } = store.with(() => ({ past: store.asOf(1) })).result!;
    unblock();
    await Promise.allSettled([first, second]);
    expect([store.head, guestsIn(view), guestsIn(await past)]).toEqual([1, ['ada'], ['ada']]);
  });
});

describe('with many writers', () => {
  async function openPair() {
    const medium = new BlockMedium();
    const connection = new LaggingConnection(medium.open());
    const connect = async (blocks = medium.open()): Promise<Store> => {
      const log = sharedLog(() => Promise.resolve(blocks), { name: 'test', writers: 'many' });
      const store = await openStore({ ...definitions, log, retain: 'all' });
      onTestFinished(() => store.close());
      return store;
    };
    const pair = [await connect(), await connect(connection.blocks)] as const;
    await connection.startLagging();
    return pair;
  }

  it('runs a body again, and closes the view of its first run', async () => {
    const [first, late] = await openPair();
    await book(first, 'red', 'ada');
    void book(late, 'blue', 'bo');
    const views: ReturnType<Store['now']>[] = [];
    await late.transact(() => void views.push(late.now()));
    expect(() => guestsIn(views[0]!)).toThrow(REFUSED);
    expect(guestsIn(views.at(-1)!)).toEqual(['bo', 'ada']);
  });

  it('gives a stream of the first run the committed batches from its offset on', async () => {
    const [first, late] = await openPair();
    await book(first, 'red', 'ada');
    void book(late, 'blue', 'bo');
    const streams: ReturnType<typeof follow>[] = [];
    const follow = () => late.follow({ from: late.head + 1 });
    await late.transact(() => void streams.push(follow()));
    expect(await streams[0]!.next()).toMatchObject({ value: { offset: 2, id: 'bo' } });
  });

  it.each(['head', 'batchOf', 'history'])('confirms an outcome that rests only on %s', async (name) => {
    const [first, late] = await openPair();
    await book(first, 'blue', 'ada');
    const read =
      name === 'history' ? (store: Store) => store.history('rooms', 'blue') : (READS[name] ?? PAST_READS[name]!);
    const { result } = await late.transact(() => ({ seen: read(late) }));
    expect(await result.seen).toEqual(await read(first));
  });
});
