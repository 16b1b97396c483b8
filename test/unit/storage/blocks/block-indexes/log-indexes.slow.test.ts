import * as t from 'io-ts';
import { beforeEach, expect, it, onTestFinished } from 'vitest';

import { createStore, event, openStore, table } from '../../../../../src/entries/index.js';
import { runNumberOf } from '../../../../../src/storage/blocks/block-indexes/run-builder.js';
import { decodeBlock } from '../../../../../src/storage/blocks/block.js';
import { sharedLog } from '../../../../../src/storage/blocks/shared-log.js';
import { platform } from '../../../../../src/platform/platform.js';
import { SeededRandom } from '../../../../../src/tools/testing/cluster/seeded-random.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import { useSmallRuns } from '../../../../support/logs/small-runs.js';

const tables = { cards: table(t.strict({ id: t.string, owner: t.string, n: t.number }), { primaryKey: 'id' }) };
const events = { Paid: event(t.strict({ n: t.number }), { personal: [] }) };
const RARE = [0, 50, 100, 150];

beforeEach(useSmallRuns);

/** Counts the blocks that are read from it. */
class CountingMedium extends BlockMedium {
  reads = 0;
  readonly errors: unknown[] = [];

  get indexValues() {
    return [...this.values.keys()].filter((name) => name.startsWith('parts/index/'));
  }

  /** The first and the last block of each stored run. */
  runs(pattern = /\.\/runs\/(\d+)-(\d+)/) {
    const found = this.indexValues.map((name) => pattern.exec(name)).filter((match) => match !== null);
    return found.map(([, first, last]) => [Number(first), Number(last)] as const).sort(([a], [b]) => a - b);
  }

  /** Resolves when the runs follow each other, from the oldest block on, and only the unfinished run is missing. */
  async indexed(pattern?: RegExp) {
    const runNumberAt = (index: number) => runNumberOf(decodeBlock(this.blocks.get(index)!, index));
    const isDone = () => {
      const runs = this.runs(pattern);
      const follows = runs.every(([first, last], i) =>
        i === 0 ? first <= this.first && last >= this.first : first === runs[i - 1]![1] + 1,
      );
      const firstUnindexed = (runs.at(-1)?.[1] ?? this.first - 1) + 1;
      return follows && runNumberAt(firstUnindexed) === runNumberAt(this.last);
    };
    await expect.poll(isDone, { interval: 2 }).toBe(true);
  }

  async store(options = {}) {
    const connect = () => {
      const blocks = this.openErasable();
      const read = blocks.read.bind(blocks);
      blocks.read = (from, to) => {
        this.reads += to - from + 1;
        return read(from, to);
      };
      return Promise.resolve(blocks);
    };
    const log = sharedLog(connect, { name: 'test', writers: 'many' });
    const onError = (error: unknown) => this.errors.push(error);
    const store = await openStore({ tables, events, log, keep: { batches: 2 }, retain: 'all', onError, ...options });
    onTestFinished(() => store.close());
    return store;
  }
}

type Store = Awaited<ReturnType<CountingMedium['store']>>;

const pay = (store: Store, id: string, n: number) =>
  store.transact((tx) => {
    tx.cards.put({ id, owner: `owner of ${id}`, n });
    tx.emit('Paid', { n }, { stream: id });
  });

async function filled(options = {}) {
  const medium = new CountingMedium();
  const store = await medium.store(options);
  for (let n = 0; n < 200; n++) await pay(store, RARE.includes(n) ? 'rare' : 'busy', n);
  await store.saveSnapshot();
  await medium.indexed();
  await medium.indexed(/tables-1\/runs\/(\d+)-(\d+)/);
  return { medium, store };
}

/** A reader without a writer, whose work in the background would count as reads. */
async function readerOfFilled() {
  const { medium, store } = await filled();
  await store.close();
  return { medium, store: await medium.store({ readOnly: true }) };
}

const historyOf = async (store: Store, id: string, range = {}) =>
  (await store.history('cards', id, range)).map(({ after }) => after?.n);
const streamOf = (store: Store, id: string) => Array.fromAsync(store.stream(id).read(), ({ data }) => data.n);

it.each([false, true])('reads only the blocks of a row or a stream, with readOnly: %s', async (readOnly) => {
  const { medium, store: writer } = await filled();
  await writer.close();
  const store = await medium.store({ readOnly });
  medium.reads = 0;
  expect(await historyOf(store, 'rare')).toEqual(RARE);
  expect(medium.reads).toBeLessThan(30);
  await platform.wait(5);
  medium.reads = 0;
  expect([await streamOf(store, 'rare'), await historyOf(store, 'nobody'), medium.reads]).toEqual([RARE, [], 4]);
  expect(await historyOf(store, 'busy', { from: 49, to: 53 })).toEqual([48, 49, 51, 52]);
  expect(medium.runs().length).toBeLessThan(8);
});

it('reads the blocks of a stream once for callers who ask at the same time', async () => {
  const { medium, store } = await readerOfFilled();
  await historyOf(store, 'nobody');
  medium.reads = 0;
  const streams = await Promise.all([1, 2, 3].map(() => streamOf(store, 'rare')));
  expect([streams, medium.reads]).toEqual([[RARE, RARE, RARE], 4]);
});

it.each([0, 1])('serves the other callers of a stream when caller %i aborts', async (aborting) => {
  const { store } = await filled();
  const controllers = [0, 1, 2].map(() => new AbortController());
  const outcomes: unknown[] = [];
  const loads = controllers.map(({ signal }) =>
    Array.fromAsync(store.stream('rare').read({ signal })).then(
      (found) => outcomes.push(found.length),
      (error: { code: string }) => outcomes.push(error.code),
    ),
  );
  controllers[aborting]!.abort();
  await Promise.all(loads);
  expect(outcomes).toEqual(['WaitAborted', 4, 4]);
});

it('reads a batch with events of many streams once, not once per stream', async () => {
  const medium = new CountingMedium();
  const writer = await medium.store();
  const all = Array.from({ length: 100 }, (_, n) => n);
  await writer.transact((tx) => all.map((n) => tx.emit('Paid', { n }, { stream: `${n}` })));
  for (let n = 0; n < 20; n++) await pay(writer, 'busy', n);
  await writer.close();
  const store = await medium.store({ readOnly: true });
  await historyOf(store, 'nobody');
  medium.reads = 0;
  for (const n of all) expect(await streamOf(store, `${n}`)).toEqual([n]);
  expect(medium.reads).toBe(1);
});

it('finds a past state with few reads', async () => {
  const { medium, store } = await readerOfFilled();
  medium.reads = 0;
  expect((await store.asOf(3)).cards.get('busy')?.n).toBe(2);
  expect(medium.reads).toBeLessThan(20);
});

it('reads a stream whose events have several keys, and then only its new events', async () => {
  const { medium, store } = await filled();
  const all = Array.from({ length: 600 }, (_, n) => n);
  await Promise.all(all.map((n) => pay(store, 'long', n)));
  expect(await streamOf(store, 'long')).toEqual(all);
  for (const id of ['long', 'busy', 'busy', 'long']) await pay(store, id, -1);
  expect([await streamOf(store, 'long'), medium.errors]).toEqual([[...all, -1, -1], []]);
});

it("caches a stream's events up to a size limit, which ignores the other data in their batches", async () => {
  const medium = new CountingMedium();
  const store = await medium.store();
  const text = 'x'.repeat(450_000);
  for (let n = 0; n < 80; n++) {
    await store.transact((tx) => {
      tx.cards.put({ id: 'large', owner: text, n });
      tx.emit('Paid', { n }, { stream: 'small' });
    });
    await store.transact((tx) => tx.emit('Paid', { n }, { stream: 'large' }), { meta: { text } });
  }
  for (const name of ['small', 'large']) await streamOf(store, name);
  for (let index = 10; index < 20; index++) medium.blocks.get(index)!.fill(0);
  expect(await streamOf(store, 'small')).toHaveLength(80);
  await expect(streamOf(store, 'large')).rejects.toMatchObject({ code: 'Damaged' });
});

it('loads an open stream again after an erasure', async () => {
  const { store } = await filled();
  const stream = store.stream('busy');
  const amounts = () => Array.fromAsync(stream.read(), ({ data }) => data.n);
  const before = await amounts();
  await store.erase({ table: 'cards', key: 'rare' }, { fields: { owner: 'gone' } });
  expect(before).toHaveLength(stream.head);
  expect(await amounts()).toEqual(before);
});

it('indexes a log that has no index in the background, unless the store is read-only', async () => {
  const { medium, store } = await filled();
  await store.close();
  for (const name of medium.indexValues) medium.values.delete(name);
  expect([await historyOf(await medium.store({ readOnly: true }), 'rare'), medium.indexValues]).toEqual([RARE, []]);
  await medium.store();
  await medium.indexed();
});

it.each(['runs', 'pages'])('builds the index again if its %s are damaged', async (kind) => {
  const { medium, store } = await filled();
  await store.close();
  const intact = new Map(medium.values);
  const damaged = medium.indexValues.filter((name) => name.includes(`/${kind}/`));
  for (const name of damaged)
    medium.values.set(
      name,
      intact.get(name)!.map((byte, i) => (i % 20 === 9 ? ~byte : byte)),
    );
  expect(await historyOf(await medium.store(), 'busy')).toHaveLength(196);
  await expect.poll(() => medium.values.get(damaged[0]!)).toEqual(intact.get(damaged[0]!));
  expect(medium.errors).toEqual([]);
});

it('refuses an entry that is damaged', async () => {
  const { medium, store } = await filled();
  const block = medium.blocks.get(52)!;
  block[block.length - 10]! ^= 1;
  await expect(historyOf(store, 'rare')).rejects.toMatchObject({ code: 'Damaged' });
});

it('answers while the database is full, and stores the index later', async () => {
  const { medium, store } = await filled();
  for (const name of medium.indexValues) medium.values.delete(name);
  medium.isFull = true;
  expect(await historyOf(store, 'rare')).toEqual(RARE);
  await expect.poll(() => medium.errors).toMatchObject([{ code: 'LogRefused' }]);
  medium.isFull = false;
  expect(await historyOf(store, 'busy')).toHaveLength(196);
  await medium.indexed();
});

it('removes the index with an erasure, and builds another one', async () => {
  const { medium, store } = await filled();
  const other = await medium.store();
  await historyOf(other, 'rare');
  const before = medium.indexValues;
  await store.erase({ table: 'cards', key: 'rare' }, { fields: { owner: 'gone' } });
  expect(before.filter((name) => medium.values.has(name))).toEqual([]);
  expect((await other.history('cards', 'rare'))[0]!.after!.owner).toBe('gone');
  await medium.indexed();
  expect(medium.errors).toEqual([]);
});

it('removes the runs of blocks that are no longer retained', async () => {
  const { medium, store } = await filled({ retain: { batches: 60 } });
  await pay(store, 'busy', 200);
  await store.saveSnapshot();
  await medium.indexed();
  expect(medium.runs()[0]![0]).toBeGreaterThan(1);
  expect(await historyOf(store, 'rare', { from: store.retainedFrom })).toEqual([150]);
});

it('removes the index with a restore', async () => {
  const { medium, store } = await filled();
  await store.restore(await createStore({ tables, events }).snapshot().toBytes());
  await expect.poll(() => medium.indexValues).toEqual([]);
});

it('does not use runs of blocks that the database has lost', async () => {
  const { medium, store } = await filled();
  await store.close();
  const index = medium.indexValues.map((name) => [name, medium.values.get(name)!] as const);
  medium.lose(90);
  const next = await medium.store({ keep: { batches: 1000 } });
  for (let n = 0; n < 100; n++) await pay(next, n === 7 ? 'rare' : 'busy', n);
  await next.close();
  for (const name of medium.indexValues) medium.values.delete(name);
  for (const value of index) medium.values.set(...value);
  expect(await historyOf(await medium.store({ readOnly: true }), 'rare')).toEqual([0, 50, 100, 7]);
});

it('finds a row by the key that a migration gives it', async () => {
  const { medium, store } = await filled();
  await store.close();
  const migrate = { cards: { 2: (row: { id: string }) => ({ ...row, id: row.id.toUpperCase() }) } };
  const writer = await medium.store({ migrate });
  await pay(writer, 'RARE', 200);
  await medium.indexed(/\.\w+\/runs\/(\d+)-(\d+)/);
  await writer.close();
  const reader = await medium.store({ migrate, readOnly: true });
  medium.reads = 0;
  expect([await historyOf(reader, 'RARE'), await historyOf(reader, 'rare')]).toEqual([[...RARE, 200], []]);
  expect(medium.reads).toBeLessThan(30);
});

it.each([1, 2, 3])(
  'answers as a scan does while processes write and parts of the index vanish, seed %i',
  async (seed) => {
    const random = new SeededRandom(seed);
    const medium = new CountingMedium();
    const stores = [await medium.store(), await medium.store()];
    const readers = [...stores, await medium.store({ readOnly: true })];
    const paid = new Map(['a', 'b', 'c', 'd', 'e'].map((id) => [id, [] as number[]]));
    for (let n = 0; n < 300;) {
      const writer = random.pick(stores);
      const ids = Array.from({ length: random.pick([1, 3, 20]) }, () => random.pick([...paid.keys()]));
      await Promise.all(ids.map((id, i) => pay(writer, id, n + i)));
      for (const id of ids) paid.get(id)!.push(n++);
      if (random.chance(30)) medium.values.delete(random.pick(medium.indexValues));
      const reader = random.pick(readers);
      await reader.waitFor(n);
      const [id, wanted] = random.pick([...paid]);
      expect(await Promise.all([historyOf(reader, id), streamOf(reader, id)])).toEqual([wanted, wanted]);
      await platform.wait(0);
    }
    expect(medium.errors).toEqual([]);
  },
);
