import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';

import { openStore, projection, table } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { serve } from '../../../../../src/entries/server.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import { authenticate } from '../../../../support/servers/served-bank.js';
import { callerOf } from '../../../../support/servers/served-desk.js';

const Note = z.object({ id: z.int(), text: z.string() });
const tables = { notes: table(Note, { primaryKey: 'id' }) };
const BATCHES = 1500;

/** Serves a projection of about 6 MB, which was added after `BATCHES` notes. */
async function servedCopies(limits: object = {}) {
  const dir = testFolder();
  const log = () => fileLog({ dir, fsync: 'never' });
  const first = await openStore({ tables, log: log() });
  await Promise.all(
    Array.from({ length: BATCHES }, (_, id) => first.transact((tx) => tx.notes.put({ id, text: 'x' }))),
  );
  await first.close();
  const folds = { count: 0, onFirst: (): void => undefined };
  const copies = projection({
    name: 'copies',
    sources: tables,
    tables: { copies: table(Note, { primaryKey: 'id' }) },
    on: {
      changes: {
        notes(tx, { after }) {
          if (folds.count++ === 0) folds.onFirst();
          tx.copies.put({ id: after!.id, text: after!.text.repeat(4000) });
        },
      },
    },
  });
  const options = { tables, projections: [copies], projectionPast: 'recomputed' } as const;
  const store = await openStore({ ...options, log: log() });
  onTestFinished(() => store.close());
  const access = { notes: { read: { text: 'x' }, past: true }, copies: { read: { id: { lt: 100 } }, past: true } };
  const handler = serve(store, { authenticate, access, limits });
  onTestFinished(() => handler.close());
  folds.count = 0;
  return { store, folds, handler, ...callerOf(handler, 'ada') };
}

it('folds nothing for other tables, and a few passes for a history or for the rules of many rows', async () => {
  const { folds, ask, read } = await servedCopies();
  expect((await ask({ from: 'notes' }, 50)).result).toHaveLength(50);
  expect((await read('tables/notes/history?key=1')).changes).toHaveLength(1);
  expect(folds.count).toBe(0);
  expect((await read('tables/copies/history?key=1')).changes).toHaveLength(1);
  expect((await ask({ from: 'copies' }, 50)).result).toHaveLength(50);
  expect(folds.count).toBeLessThan(8 * BATCHES);
});

it('charges a fold to the user who asks', async () => {
  const { ask, read } = await servedCopies({ memoryPerUser: 3 * 2 ** 20 });
  const refusal = { status: 413, limit: { name: 'memoryPerUser' } };
  expect(await ask({ from: 'copies', where: { id: 200 } }, BATCHES)).toMatchObject(refusal);
  expect(await read('tables/copies/history?key=200')).toMatchObject(refusal);
  expect((await ask({ from: 'notes', limit: 1 }, BATCHES)).result).toHaveLength(1);
});

it('stops a fold when its request ends', async () => {
  const { folds, handler, ask } = await servedCopies();
  const controller = new AbortController();
  folds.onFirst = () => {
    void Promise.resolve().then(() => controller.abort());
    // Use up the time slice.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  };
  const init = { headers: { authorization: 'Bearer ada' }, signal: controller.signal };
  await Promise.allSettled([handler(new Request('http://desk.test/tables/copies/history?key=1', init))]);
  // The requests of a user run in order.
  await ask({ from: 'notes', limit: 1 });
  expect(controller.signal.aborted).toBe(true);
  expect(folds.count).toBeLessThan(BATCHES);
});

it('answers 410 for what cannot be recomputed, and begins the oldest history after it', async () => {
  const { store, ask, read } = await servedCopies();
  await store.saveSnapshot();
  store.compact(10);
  await store.transact((tx) => tx.notes.put({ id: 1, text: 'y' }));
  const gone = { status: 410, code: 'ProjectionStale' };
  expect(await ask({ from: 'copies' }, BATCHES)).toMatchObject({ ...gone, path: 'at' });
  expect(await read(`tables/copies/history?key=1&from=${BATCHES}`)).toMatchObject({ ...gone, path: 'from' });
  expect(await read('tables/copies/history?key=1')).toMatchObject(gone);
  expect((await read('tables/copies/history?key=1&from=oldest')).changes).toMatchObject([
    { position: { offset: store.head } },
  ]);
});
