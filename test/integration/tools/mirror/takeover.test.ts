import { join } from 'node:path';

import { describe, expect, it, onTestFinished } from 'vitest';

import { avro } from '../../../../src/entries/avro.js';
import { createStore, openReplica, openStore, readSnapshot } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { suiteFolder } from '../../../support/folders/temporary-folders.js';
import { ALL, bank } from '../../../support/mirror/bank.js';
import { expectEqual, pay, storeWith } from '../../../support/mirror/bank-stores.js';
import { mirrorSite, type MirrorSite } from '../../../support/mirror/mirror-site.js';

const dir = suiteFolder();
const newSite = () => mirrorSite({ dir });
const setLease = (site: MirrorSite, until: number) =>
  site.sql(`update memoir_mirrors set state = json_set(state, '$.heldUntil', ${until})`);

async function storeAndOlderCopy() {
  const store = storeWith('ada');
  const restored = createStore({ ...bank, snapshot: await readSnapshot(await store.snapshot().toBytes()) });
  store.transact(pay('bob'));
  return { store, restored };
}

describe('a mirror', () => {
  it('resumes when the store that displaced it has closed, and its own store commits', async () => {
    const site = newSite();
    const store = storeWith('ada');
    const copy = site.start(store, ALL);
    await copy.sync();
    await site.once(storeWith('bob'), ALL);
    await expect(copy.sync()).rejects.toMatchObject({ code: 'MirrorFailed' });
    const other = site.start(storeWith('cy'), ALL);
    await other.sync();
    store.transact(pay('dan'));
    await expect(copy.sync()).rejects.toMatchObject({ code: 'MirrorFailed' });
    await other.close();
    await setLease(site, Date.now());
    await copy.sync();
    await expectEqual(site, store);
  });

  it('is not rewound by an older copy while the original runs, and follows it when that has died', async () => {
    const site = newSite();
    const { store, restored } = await storeAndOlderCopy();
    const live = site.start(store, { ...ALL, timeoutMs: 1500 });
    await live.sync();
    // Another process of the original closes.
    await site.once(store, { ...ALL, timeoutMs: 1500 });
    await expect(site.once(restored, ALL)).rejects.toThrow('this store is an older copy');
    await expectEqual(site, store);

    await live.close();
    await setLease(site, Date.now() + 200);
    await site.once(restored, ALL);
    expect(await site.sql('select id from users')).toEqual(['ada']);
  });

  it.each([
    ['has made', `json_remove(state, '$.heldUntil', '$.heldAt')`],
    ['has continued', `json_set(state, '$.heldUntil', 1, '$.heldAt', 1)`],
  ])('that version 0.4 %s has no lease to wait for', async (_, state) => {
    const site = newSite();
    const { store, restored } = await storeAndOlderCopy();
    await site.once(store, ALL);
    await site.sql(`update memoir_mirrors set state = ${state}`);
    await site.once(restored, ALL);
    expect(await site.sql('select id from users')).toEqual(['ada']);
  });

  it('lets only a store with the mirrored log change its table prefix', async () => {
    const site = newSite();
    const { store, restored } = await storeAndOlderCopy();
    await site.once(store, { ...ALL, prefix: 'a_' });
    await setLease(site, 1);
    for (const other of [storeWith('cy'), restored])
      await expect(site.once(other, ALL)).rejects.toThrow('has only other tables');
    await site.once(store, ALL);
    await expectEqual(site, store);
  });

  it('lets only a store with the mirrored log set its environment for the first time', async () => {
    const site = newSite();
    const store = storeWith('ada');
    await site.once(store, ALL);
    const laptop = createStore({ ...bank, environment: 'laptop' });
    await expect(site.once(laptop, ALL)).rejects.toThrow('belong to another log without an environment');
    const snapshot = await readSnapshot(await store.snapshot().toBytes());
    await site.once(createStore({ ...bank, snapshot, lineage: store.lineage, environment: 'production' }), ALL);
    await expect(site.once(store, ALL)).rejects.toThrow('belong to the environment "production"');
  });

  it('cannot be reused for entirely different tables until its `memoir_mirrors` row is deleted', async () => {
    const site = newSite();
    const store = storeWith('ada');
    await site.once(store, { tables: ['users'] });
    await expect(site.once(store, { events: ['Paid'] })).rejects.toThrow('has only other tables (users)');
    expect(await site.sql('select id from users')).toEqual(['ada']);
    await site.sql('delete from memoir_mirrors');
    await site.once(store, { events: ['Paid'] });
    expect(await site.sql('select _offset from "Paid"')).toEqual(['1']);
  });

  it("refuses to sync if the store's environment differs from that of the log or the SQL tables", async () => {
    const [site, own] = [newSite(), newSite()];
    const store = createStore({ ...bank, environment: 'production' });
    store.transact(pay('ada'));
    const snapshot = await readSnapshot(await store.snapshot().toBytes());
    const staging = createStore({ ...bank, snapshot, lineage: store.lineage, environment: 'staging' });
    store.transact(pay('bob'));
    await site.once(store, ALL);
    await expect(own.once(staging, ALL)).rejects.toThrow('the log belongs to the environment "production"');
    await staging.confirmEnvironment();
    await own.once(staging, ALL);
    await expect(site.once(staging, ALL)).rejects.toThrow('its tables belong to the environment "production"');
    await expectEqual(site, store);
  });
});

describe('the mirror of a stored log', () => {
  const OPTIONS = { ...bank, environment: 'test' };
  const openEmpty = () => openStore({ ...OPTIONS, log: fileLog({ dir: join(dir, crypto.randomUUID()) }) });

  async function mirrored() {
    const site = newSite();
    const store = await openEmpty();
    onTestFinished(() => store.close());
    await store.transact(pay('ada'));
    const backup = await store.snapshot().toBytes();
    await store.transact(pay('bob'));
    await site.once(store, { ...ALL, timeoutMs: 1 });
    return { site, store, backup };
  }

  it('stays as it is if the program starts on an empty volume, however far that log grows', async () => {
    const { site, store } = await mirrored();
    await using empty = await openEmpty();
    const copy = site.start(empty, ALL);
    for (const id of ['cy', 'dan', 'eve', 'fay']) {
      await expect(copy.sync()).rejects.toThrow('may be their only copy');
      await empty.transact(pay(id));
    }
    await copy.close();
    await expect(site.once(createStore(OPTIONS), ALL)).rejects.toThrow('may be their only copy');
    await expectEqual(site, store);

    await site.sql('delete from memoir_mirrors');
    await site.once(empty, ALL);
    await expectEqual(site, empty);
  });

  it('follows a backup that is restored on the empty volume, and then its original again', async () => {
    const { site, store, backup } = await mirrored();
    await using restored = await openEmpty();
    await restored.restore(backup);
    await site.once(restored, ALL);
    expect(await site.sql('select id from users')).toEqual(['ada']);
    await site.once(store, ALL);
    await expectEqual(site, store);
  });

  it('follows a restore of an older snapshot that happened while it was stopped', async () => {
    const { site, store, backup } = await mirrored();
    await store.restore(backup);
    await site.once(store, ALL);
    expect(await site.sql('select id from users')).toEqual(['ada']);
  });

  it('follows a new log if it has no batch yet', async () => {
    const site = newSite();
    await using first = await openEmpty();
    await site.once(first, ALL);
    await using second = await openEmpty();
    await second.transact(pay('ada'));
    await site.once(second, ALL);
    await expectEqual(site, second);
  });

  it('waits for a replica that has no batch yet', async () => {
    const { site, store } = await mirrored();
    using replica = openReplica(OPTIONS);
    const synced = site.start(replica.store, ALL).sync();
    await expectEqual(site, store);
    await replica.restore(await store.snapshot().toBytes(), { codec: avro });
    await synced;
    expect(await site.sql('select id from users')).toEqual(['ada', 'bob']);
    expect(site.errors).toEqual([]);
  });
});
