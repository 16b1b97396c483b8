import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import {
  createStore,
  event,
  openStore,
  table,
  type DurableStore,
  type StreamRange,
} from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { withCode } from '../../../support/assertions/thrown-errors.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';
import { LedgerFolder } from '../../../support/stores/ledger.js';

const tables = { people: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const personal = { table: 'people', key: 'person', fields: { note: 'erased' } } as const;
const events = { Noted: event(t.strict({ person: t.string, n: t.number, note: t.string }), { personal }) };
type Store = DurableStore<typeof tables, typeof events>;

const upTo = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => from + i);

/** Appends batches of ten events to the stream `notes`. The `n` of each event is its position. */
async function append(store: Store, batches: number): Promise<void> {
  for (let i = 0; i < batches; i++)
    await store.transact((tx) => {
      tx.people.put({ id: 'ada' });
      const { head } = tx.stream('notes');
      for (const n of upTo(head + 1, head + 10))
        tx.emit('Noted', { person: 'ada', n, note: 'a secret' }, { stream: 'notes' });
    });
}

const LOGS = Object.entries<(options: object) => Promise<unknown>>({
  'a folder': (options) => new LedgerFolder().open({ ...options, tables, events }),
  async 'a shared log'(options) {
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test' });
    const store = await openStore({ ...options, tables, events, log });
    onTestFinished(() => store.close());
    return store;
  },
});

describe.each(LOGS)('a stream of 200 events on %s', (_, openLog) => {
  async function open(batches: number): Promise<Store> {
    const store = (await openLog({ keep: { batches }, retain: 'all' })) as Store;
    await append(store, 20);
    return store;
  }

  describe.each([1, 8, 20])('with %i of its 20 batches in memory', (batches) => {
    it('returns each range in both directions, with and without a limit', async () => {
      const store = await open(batches);
      const read = (range: StreamRange) => Array.fromAsync(store.stream('notes').read(range), ({ data }) => data.n);
      const spans = [
        [137, 200],
        [73, 200],
        [1, 200],
        [1, 64],
        [1, 65],
        [60, 190],
        [150, 999],
        [201, 300],
      ] as const;
      for (const [from, to] of spans)
        for (const limit of [Infinity, 0, 1, 63, 64, 65, 128, 129]) {
          const all = upTo(from, Math.min(to, 200));
          expect(await read({ from, to, limit, reverse: true })).toEqual(all.toReversed().slice(0, limit));
          expect(await read({ from, to, limit })).toEqual(all.slice(0, limit));
        }
      expect(await read({})).toEqual(upTo(1, 200));
    });

    it.each([false, true])('ends at its head while commits evict its batches; reverse: %s', async (reverse) => {
      const store = await open(batches);
      const stream = store.stream('notes');
      const seen: number[] = [];
      for await (const { data } of stream.read({ reverse })) if (seen.push(data.n) % 50 === 1) await append(store, 10);
      expect(reverse ? seen.toReversed() : seen).toEqual(upTo(1, 200));
      expect([stream.head, store.stream('notes').head]).toEqual([200, 600]);
    });

    it.each([false, true])('returns no erased value after an erasure; reverse: %s', async (reverse) => {
      const store = await open(batches);
      const seen: [number, string][] = [];
      for await (const { position, data } of store.stream('notes').read({ reverse, limit: 150 }))
        if (seen.push([position, data.note]) === 70) await eraseAsAdvised(store, { table: 'people', key: 'ada' });
      const positions = reverse ? upTo(51, 200).toReversed() : upTo(1, 150);
      expect(seen).toEqual(positions.map((position, i) => [position, i < 70 ? 'a secret' : 'erased']));
    });
  });

  it('can be iterated again, and by several readers at once', async () => {
    const stream = (await open(1)).stream('notes');
    const items = stream.read();
    const positions = () => Array.fromAsync(items, ({ position }) => position);
    const all = upTo(1, 200);
    expect(await Promise.all([positions(), stream.floor, positions()])).toEqual([all, 1, all]);
    expect(await positions()).toEqual(all);
  });

  it('rejects once its signal is aborted, and can still be read without it', async () => {
    const stream = (await open(1)).stream('notes');
    const controller = new AbortController();
    const aborted = Array.fromAsync(stream.read({ signal: controller.signal }), () => controller.abort());
    await expect(aborted).rejects.toThrow(withCode('WaitAborted'));
    const unstarted = stream.read({ signal: controller.signal })[Symbol.asyncIterator]();
    await expect(unstarted.next()).rejects.toThrow(withCode('WaitAborted'));
    expect(await Array.fromAsync(stream.read())).toHaveLength(200);
  });

  it('refuses an invalid range at once', async () => {
    const stream = (await open(1)).stream('notes');
    expect(() => stream.read({ limit: -1 })).toThrow(withCode('RangeInvalid'));
  });
});

it('reads a stream of a store in memory asynchronously only with a signal', async () => {
  const store = createStore({ tables, events });
  await append(store as never, 20);
  const stream = store.stream('notes');
  const controller = new AbortController();
  const { signal } = controller;
  expect([...stream.read({ from: 199 })].map(({ position }) => position)).toEqual([199, 200]);
  expect(await Array.fromAsync(stream.read({ from: 199, signal }), ({ position }) => position)).toEqual([199, 200]);
  const aborted = Array.fromAsync(stream.read({ signal }), () => controller.abort());
  await expect(aborted).rejects.toThrow(withCode('WaitAborted'));
});
