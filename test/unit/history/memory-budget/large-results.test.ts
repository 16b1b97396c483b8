import { join } from 'node:path';

import * as t from 'io-ts';
import { expect, it, onTestFinished } from 'vitest';

import { openStore } from '../../../../src/entries/index.js';
import { serve } from '../../../../src/entries/server.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { rejectionOf } from '../../../support/assertions/thrown-errors.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';
import { suiteFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { doc, openDocs, save, tables, useSmallHeap } from '../../../support/stores/small-heap.js';
import { ResultLimit } from '../../../../src/log/history/result-limit.js';
import { replay } from '../../../../src/entries/replay.js';
import { commandOn } from '../../../../src/entries/commands.js';

const folder = suiteFolder();

allowWarnings('HeapNearlyFull');

async function openShared() {
  const log = sharedLog(() => Promise.resolve(new BlockMedium().open()), { name: 'test', writers: 'many' });
  const events = { Saved: t.strict({ id: t.number, body: t.string }) };
  const store = await openStore({ tables, events, log, keep: { batches: 1 }, retain: 'all' });
  onTestFinished(() => store.close());
  for (let i = 1; i <= 5; i++) {
    await store.transact((tx) => tx.docs.put(doc(1, i)), { meta: { actor: 'ada' } });
    await store.transact((tx) => tx.emit('Saved', doc(1, i), { stream: 'saves' }));
  }
  return store;
}

it.each<[string, string, (store: Awaited<ReturnType<typeof openShared>>) => Promise<unknown>]>([
  ['a history', 'in pages', (store) => store.history('docs', 1)],
  ['a diff', 'closer together', (store) => store.diff(1, 9)],
  ['a stream', 'batch by batch', (store) => Array.fromAsync(store.stream('saves').read())],
  ['the undo of a range', 'shorter range', (store) => store.undo({ from: 1, actor: 'ada' }, { merge: true })],
])('refuses %s only while it does not fit', async (_, advice, read) => {
  const heap = useSmallHeap();
  const store = await openShared();
  heap.exhaust();
  const refusal = { code: 'HistoryFull', reason: 'PastTooLarge', message: expect.stringContaining(advice) };
  expect(await rejectionOf(read(store))).toMatchObject(refusal);
  heap.fill();
  await read(store);
});

it('refuses an erasure whose texts do not fit, and changes nothing', async () => {
  const heap = useSmallHeap();
  const store = await openDocs(join(folder, 'erasure'));
  await save(store, 3);
  heap.exhaust();
  expect(await rejectionOf(store.erase({ table: 'docs', key: 0 }))).toMatchObject({ reason: 'PastTooLarge' });
  heap.free();
  expect(await store.history('docs', 0)).toHaveLength(3);
  await store.erase({ table: 'docs', key: 0 });
});

it('refuses concurrent reads of a similar size together, but neither small nor later ones', () => {
  const heap = useSmallHeap();
  const [first, similar, small] = [100_000, 80_000, 0].map((bytes) => {
    const limit = new ResultLimit('history');
    limit.add(bytes);
    return () => limit.add(10_000);
  });
  heap.exhaust();
  expect(first).toThrow('does not fit');
  heap.free();
  expect(similar).toThrow('does not fit');
  expect(small).not.toThrow();
  expect(() => new ResultLimit('history').add(100_000)).not.toThrow();
});

it('sizes a diff by the rows it keeps, not the batches it has read, when comparing it with a refused read', () => {
  const heap = useSmallHeap();
  const [small, similar] = [10_000, 80_000].map((bytes) => {
    const limit = new ResultLimit('diff');
    const row = 'x'.repeat(bytes);
    return () => limit.merge([row], new Map([['key', row]]));
  });
  for (let i = 0; i < 100; i++) small!();
  heap.exhaust();
  expect(() => new ResultLimit('history').add(100_000)).toThrow('does not fit');
  heap.free();
  expect(small).not.toThrow();
  expect(similar).toThrow('does not fit');
});

it('refuses a replay onto a fork that keeps all batches, if they do not fit', async () => {
  const heap = useSmallHeap();
  const store = await openDocs(join(folder, 'replay'));
  await save(store, 40);
  const commands = { remove: commandOn(tables)(t.number, (tx, id) => void tx.docs.delete(id)) };
  using whole = await store.fork({ at: 0, onError() {} });
  using windowed = await store.fork({ at: 0, keep: { batches: 5 }, onError() {} });
  heap.fill();
  await expect(replay(store, { onto: whole, commands })).rejects.toMatchObject({ code: 'HistoryFull', path: 'keep' });
  expect(await replay(store, { onto: windowed, commands })).toMatchObject({ to: 40 });
});

it('returns a small diff of many batches in a full heap', async () => {
  const heap = useSmallHeap();
  const store = await openDocs(join(folder, 'diff'));
  for (let i = 0; i < 20; i++) await store.transact((tx) => tx.docs.put({ id: 1, body: `${i}`.padEnd(1000) }));
  heap.exhaust();
  expect(await store.diff(1, 20)).toHaveLength(1);
});

it('keeps each version once, and serves a page of a history that does not fit', async () => {
  const heap = useSmallHeap();
  const store = await openDocs(join(folder, 'history'));
  await save(store, 40);
  const [first, second] = await store.history('docs', 0);
  expect(second!.before).toBe(first!.after);
  heap.exhaust();
  await expect(store.history('docs', 0)).rejects.toThrow('does not fit');
  const handler = serve(store, {
    authenticate: () => ({ user: { id: 'ada' } }),
    access: { docs: { read: true, past: true } },
  });
  const body = JSON.stringify({ table: 'docs', key: [0], limit: 1 });
  const headers = { 'content-type': 'application/json' };
  const response = await handler(new Request('http://127.0.0.1/history', { method: 'POST', headers, body }));
  expect(await response.json()).toMatchObject({ changes: [{ position: { offset: 40 } }], hasMore: true });
});
