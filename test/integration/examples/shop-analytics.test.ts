import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

import { openStore, readAt } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { fileLogs, openStores } from 'memoir/stores';
import { expect, it, onTestFinished } from 'vitest';

import { events, HOUR, projections, sales, tables, traffic, visits } from '../../../examples/shop-analytics.js';
import { filesWith } from '../../support/folders/folder-contents.js';
import { suiteFolder } from '../../support/folders/temporary-folders.js';
import { TestProcesses } from '../../support/processes/test-processes.js';
import { ADA, emitAll, naiveViews, shopEvents, viewsIn } from '../../support/stores/shop-events.js';

const COUNT = Number(process.env['MEMOIR_EVENTS'] ?? 3000);
const folder = suiteFolder();

it('the views of the shop outlast a kill, a restart, a restore, an erasure and a new version', async () => {
  const processes = await TestProcesses.open('test/support/processes/analytics-process.ts');
  onTestFinished(() => processes.remove());
  const all = shopEvents(COUNT);
  const errors: unknown[] = [];
  const onError = (error: unknown) => errors.push(error);
  const options = { tables, events, onError, retain: 'all', keep: { batches: 100 } } as const;
  const logIn = (name: string) => fileLog({ dir: join(folder, name) });
  const open = (name: string, sessions = visits()) =>
    openStore({ ...options, projections: [traffic, sessions, sales], log: logIn(name) });

  const { signal, stderr } = spawnSync(process.execPath, [processes.script, join(folder, 'data'), `${COUNT}`]);
  expect(signal, String(stderr)).toBe('SIGKILL');
  let store = await open('data');
  onTestFinished(() => store.close());
  expect(store.head).toBeGreaterThanOrEqual(COUNT / 2);
  expect(store.read(viewsIn), 'after the kill').toEqual(naiveViews(all.slice(0, store.head)));
  for (let i = store.head; i < COUNT; i += 50) await store.transact((tx) => emitAll(tx, all.slice(i, i + 50)));
  const { offset } = await store.transact((tx) => tx.users.insert(ADA));
  await store.close();

  store = await open('data');
  expect(store.head, 'a rebuild would have appended a batch').toBe(offset);
  expect(store.read(viewsIn), 'after the restart').toEqual(naiveViews(all));
  expect(await readAt(store, 500, viewsIn), 'in the past').toEqual(naiveViews(all.slice(0, 500)));
  await logIn('data').backup(join(folder, 'backup'));
  await store.close();

  await logIn('restored').restore(join(folder, 'backup'));
  store = await open('restored');
  expect([store.head, store.read(viewsIn)], 'after the restore').toEqual([offset, naiveViews(all)]);

  expect(filesWith('Ambridge', join(folder, 'restored'))).not.toEqual([]);
  expect(await store.erase({ table: 'users', key: ADA.id })).toMatchObject({ kept: [], searched: [] });
  expect(store.read(viewsIn), 'after the erasure').toEqual(naiveViews(all, { isErased: true }));
  await store.close();
  expect(filesWith('Ambridge', join(folder, 'restored'))).toEqual([]);

  store = await open('restored', visits({ version: 2, gap: HOUR }));
  expect(store.read(viewsIn), 'with a new version').toEqual(naiveViews(all, { isErased: true, gap: HOUR }));
  expect(errors).toEqual([]);
});

it('tenants share the pipelines of the shop, but not their state', async () => {
  const open = () => openStores({ tables, events, projections, logs: fileLogs({ dir: join(folder, 'tenants') }) });
  const input = Object.entries({ acme: shopEvents(200), globex: shopEvents(400).slice(200) });
  for (const end of [100, 200]) {
    await using tenants = await open();
    for (const [name, all] of input) {
      const next = all.slice(end - 100, end);
      await tenants.use(name, (store) => store.transact((tx) => emitAll(tx, next)), { create: true });
      expect(await tenants.use(name, (store) => store.read(viewsIn))).toEqual(naiveViews(all.slice(0, end)));
    }
  }
});
