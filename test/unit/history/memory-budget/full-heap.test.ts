import { join } from 'node:path';

import * as t from 'io-ts';
import { firstValueFrom, lastValueFrom, Subject } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { createStore, readAt, table, timeline } from '../../../../src/entries/index.js';
import { serve } from '../../../../src/entries/server.js';
import { Snapshot } from '../../../../src/snapshots/snapshot.js';
import { platform } from '../../../../src/platform/platform.js';
import { rejectionOf } from '../../../support/assertions/thrown-errors.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';
import { suiteFolder } from '../../../support/folders/temporary-folders.js';
import { doc, openDocs, save, useSmallHeap } from '../../../support/stores/small-heap.js';

const folder = suiteFolder();

allowWarnings('HeapNearlyFull');

describe('transactions that pile up', () => {
  it.each([
    { isFull: true, options: {}, codes: [undefined, 'PendingFull'] },
    { isFull: false, options: {}, codes: [undefined] },
    { isFull: true, options: { pendingBytesMax: 2 ** 26 }, codes: [undefined] },
  ])('end with $codes, if the heap is full: $isFull, with $options', async ({ isFull, options, codes }) => {
    const heap = useSmallHeap();
    const store = await openDocs(join(folder, `pending-${isFull}-${codes.length}`), options);
    if (isFull) heap.fill();
    const calls = Array.from({ length: 200 }, (_, id) => store.transact((tx) => tx.docs.put({ id, body: '' })));
    const ends = await Promise.allSettled(calls);
    expect([...new Set(ends.map((end) => (end.status === 'rejected' ? end.reason.code : undefined)))]).toEqual(codes);
    await save(store, 1);
  });
});

it('a commit waits for a snapshot that pins too much history, but only while the heap is nearly full', async () => {
  const heap = useSmallHeap();
  const store = await openDocs(join(folder, 'stall'));
  const resumed = new Subject<void>();
  const pause = vi.spyOn(Snapshot.prototype, 'chunks').mockImplementation(async function* (this: Snapshot) {
    pause.mockRestore();
    await firstValueFrom(resumed);
    yield* this.chunks();
  });
  await save(store, 1);
  const ends: string[] = [];
  const saving = store.saveSnapshot();
  await save(store, 30);
  heap.fill();
  // Without its time limit, which a busy machine would reach.
  const wait = vi.spyOn(platform, 'wait').mockReturnValue(new Promise(() => {}));
  onTestFinished(() => wait.mockRestore());
  const writing = save(store, 1).then(() => ends.push('write'));
  await expect.poll(() => store.head === 32 && resumed.observed).toBe(true);
  await new Promise(setImmediate);
  ends.push('snapshot');
  resumed.next();
  await Promise.all([saving, writing]);
  expect(ends).toEqual(['snapshot', 'write']);
});

it('a subscription gets fewer unacknowledged messages while the heap is nearly full', async () => {
  const heap = useSmallHeap();
  const store = await openDocs(join(folder, 'subscription'), { environment: 'test' });
  await save(store, 80);
  heap.fill();
  const unacked: { ack(): void }[] = [];
  const ahead: number[] = [];
  store
    .changes({ name: 'search', from: 1, tables: ['docs'] })
    .subscribe((message) => ahead.push(unacked.push(message)));
  await expect.poll(() => ahead.length).toBe(35);
  heap.free();
  unacked[0]!.ack();
  await expect.poll(() => ahead.length).toBe(80);
  for (const message of unacked.slice(1)) message.ack();
});

it('a served history needs memory only for the versions that it returns', async () => {
  useSmallHeap();
  const store = await openDocs(join(folder, 'history'));
  for (let i = 1; i <= 40; i++) await store.transact((tx) => tx.docs.put({ id: 1, body: `${i}`.padEnd(500_000) }));
  await store.transact((tx) => tx.docs.delete(1));
  const authenticate = () => ({ user: { id: 'ada' } });
  const handler = serve(store, {
    authenticate,
    access: { docs: { read: true, past: true } },
    limits: { memoryPerUser: 25e6 },
  });
  const body = JSON.stringify({ table: 'docs', key: [1], limit: 7 });
  const headers = { 'content-type': 'application/json' };
  const response = await handler(new Request('http://127.0.0.1/history', { method: 'POST', headers, body }));
  const changes = [35, 36, 37, 38, 39, 40, 41].map((offset) => ({ position: { offset } }));
  expect(await response.json()).toMatchObject({ changes, hasMore: true });
});

describe('a large past state', () => {
  it('shares unchanged row objects with the current state, and limits how many past states stay cached', async () => {
    useSmallHeap();
    const store = await openDocs(join(folder, 'shared'));
    await save(store, 60, 60);
    await store.saveSnapshot();
    await save(store, 100);
    using past = await store.asOf(61);
    expect(past.docs.get(59)).toBe(store.read((db) => db.docs.get(59)));
    using later = await store.asOf(95);
    expect([past.docs.get(0), later.docs.get(0)]).toEqual([doc(0, 61), doc(0, 95)]);
    expect(store.stats().history.made).toBe(2);
  });

  it('is refused while it does not fit, unlike one of its rows', async () => {
    const heap = useSmallHeap();
    const store = await openDocs(join(folder, 'refused'));
    await save(store, 180, 60);
    heap.exhaust();
    const count = () => readAt(store, 60, (db) => [...db.docs.scan()].length);
    expect(await rejectionOf(count())).toMatchObject({ code: 'HistoryFull', reason: 'PastTooLarge' });
    expect(await rejectionOf(store.asOf(60))).toMatchObject({ reason: 'PastTooLarge' });
    expect(await readAt(store, 60, (db) => db.docs.get(5))).toEqual(doc(5, 6));
    const points = timeline(store, (db) => [...db.docs.scan()].length, { from: 1, to: 60 });
    expect(await rejectionOf(lastValueFrom(points))).toMatchObject({ reason: 'PastTooLarge' });
    heap.free();
    expect(await count()).toBe(60);
  });
});

it('bulk updates without a pause free as many row versions as they add', () => {
  const items = table(t.strict({ id: t.number, price: t.number }), { primaryKey: 'id' });
  const store = createStore({ tables: { items }, keep: { batches: 1 } });
  for (let price = 0; price < 4; price++)
    store.transact((tx) => {
      for (let id = 0; id < 5000; id++) tx.items.put({ id, price });
    });
  expect(store.stats().tables.items.past).toBe(5000);
});
