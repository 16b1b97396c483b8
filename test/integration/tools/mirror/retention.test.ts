import { globSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { createStore, openStore, readSnapshot } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { postgresLog } from '../../../../src/entries/log-postgres.js';
import { createDatabase } from '../../../support/databases/shared-postgres.js';
import { suiteFolder } from '../../../support/folders/temporary-folders.js';
import { ALL, bank } from '../../../support/mirror/bank.js';
import { expectEqual, pay, storeWith } from '../../../support/mirror/bank-stores.js';
import { mirrorSite } from '../../../support/mirror/mirror-site.js';

const databaseUrl = await createDatabase();
const dir = suiteFolder();

describe.each(['PostgreSQL', 'SQLite'])('a mirror in %s, as the log drops batches', (kind) => {
  const newSite = () => mirrorSite(kind === 'PostgreSQL' ? { url: databaseUrl } : { dir });

  it('deletes the events that the log drops, without a new batch or a comparison', async () => {
    const site = newSite();
    const store = storeWith('ada', 'bob', 'cy');
    const copy = site.start(store, ALL);
    await copy.sync();
    await site.sql('update "Paid" set cents = 9');
    store.compact(3);
    await copy.sync();
    expect(await site.sql('select _offset, cents from "Paid"')).toEqual(['3|9']);
  });

  describe('without `expireEvents`', () => {
    const KEEPING = { ...ALL, expireEvents: false };
    const PAID = 'select _offset, cents from "Paid"';

    /** The mirror has three events, of which the log has dropped the first two. */
    async function compacted() {
      const site = newSite();
      const store = createStore(bank);
      for (const id of ['ada', 'bob', 'cy']) store.transact(pay(id));
      await site.once(store, KEEPING);
      store.compact(3);
      return { site, store };
    }

    it('keeps the events that the log drops', async () => {
      const { site, store } = await compacted();
      store.transact(pay('dee'));
      await site.once(store, KEEPING);
      expect(await site.sql(PAID)).toEqual(['1|1', '2|1', '3|1', '4|1']);
      expect(site.errors).toEqual([]);
      await site.once(store, ALL);
      expect(await site.sql(PAID)).toEqual(['3|1', '4|1']);
    });

    it('keeps them when it compares the others, also without its stored state', async () => {
      const { site, store } = await compacted();
      await site.sql('update "Paid" set cents = 9');
      await site.sql('delete from memoir_mirrors');
      await site.once(store, KEEPING);
      expect(await site.sql(PAID)).toEqual(['1|9', '2|9', '3|1']);
    });

    it('keeps them when their type is no longer mirrored', async () => {
      const { site, store } = await compacted();
      await site.once(store, { tables: ALL.tables, expireEvents: false });
      expect(await site.sql(PAID)).toEqual(['1|1', '2|1']);
    });

    it('keeps their values when a field is removed', async () => {
      const { site, store } = await compacted();
      const snapshot = await readSnapshot(await store.snapshot().toBytes());
      const events = { Paid: z.object({ by: z.string() }) };
      const next = createStore({ ...bank, events, snapshot, lineage: store.lineage, onError() {} });
      await site.once(next, KEEPING);
      expect(await site.sql(PAID)).toEqual(['1|1', '2|1', '3|1']);
    });

    it('reports batches that were dropped before it had them', async () => {
      const { site, store } = await compacted();
      for (const id of ['dee', 'eve']) store.transact(pay(id));
      store.compact(5);
      await site.once(store, KEEPING);
      expect(await site.sql('select _offset from "Paid"')).toEqual(['1', '2', '3', '5']);
      expect(site.errors).toMatchObject([{ reason: 'MirrorFailed', message: expect.stringContaining('4 to 4') }]);
    });
  });

  it('copies events again that the log has again after it reopens', async () => {
    const site = newSite();
    const open = () => openStore({ ...bank, environment: 'test', log: fileLog({ dir: join(dir, `again-${kind}`) }) });
    const before = await open();
    for (const id of ['ada', 'bob']) await before.transact(pay(id));
    before.compact(2);
    await site.once(before, ALL);
    await before.close();
    // Without this record, as in a backup from before the deletion, the first batch is readable.
    for (const file of globSync(join(dir, `again-${kind}`, 'floor-*'))) rmSync(file);
    await using store = await open();
    await site.once(store, ALL);
    expect(await site.sql('select _offset from "Paid"')).toEqual(['1', '2']);
  });

  it('notices a missed restore of other rows with the same lineage, offset and time', async () => {
    const site = newSite();
    const options = { ...bank, lineage: 'same', clock: () => 1 };
    const store = createStore(options);
    for (const id of ['ada', 'bob']) {
      const other = createStore(options);
      other.transact(pay(id));
      await store.restore(await other.snapshot().toBytes());
      await site.once(store, ALL);
      expect(await site.sql('select id from users')).toEqual([id]);
    }
  });

  it.each(['running', 'stopped', 'without events'])('lets another process trim the log: %s', async (mode) => {
    const site = newSite();
    const name = `trim${crypto.randomUUID().slice(0, 8)}`;
    const open = () =>
      openStore({
        ...bank,
        environment: 'test',
        retain: { batches: 2 },
        log: postgresLog({ connectionString: databaseUrl, name, writers: 'many' }),
      });
    await using one = await open();
    await using two = await open();
    const chosen = mode === 'without events' ? { tables: ALL.tables } : ALL;
    await two.transact(pay('ada'));
    const copy = site.start(two, chosen);
    await copy.sync();
    if (mode !== 'running') await copy.close();
    for (let i = 0; i < 6; i++) {
      await one.transact(pay('bob', i));
      await two.sync();
      if (mode === 'running') await copy.sync();
      if (i > 3) await one.saveSnapshot();
    }
    await expect.poll(() => one.retainedFrom).toBe(6);
    await (mode === 'running' ? copy.sync() : site.once(two, chosen));
    expect(await site.sql('select cents from users')).toEqual(['1', '5']);
    if (chosen === ALL) await expectEqual(site, one);
    expect(site.errors).toEqual([]);
  });
});

describe('a mirror', () => {
  it.each([
    [{}, false],
    [{ keep: { batches: 5 }, retain: 'all' }, false],
    [{ keep: { batches: 5 }, retain: { batches: 5 } }, true],
    [{ retain: { ageMs: 5 } }, true],
  ] as const)('of a log with %o needs `expireEvents`: %s', async (limits, isNeeded) => {
    const site = mirrorSite({ dir });
    const name = `limit${crypto.randomUUID().slice(0, 8)}`;
    for (const log of [fileLog({ dir: join(dir, name) }), postgresLog({ connectionString: databaseUrl, name })]) {
      await using store = await openStore({ ...bank, environment: 'test', ...limits, log });
      await site.once(store, { tables: ['users'], expireEvents: false });
      const outcome = await site.once(store, { ...ALL, expireEvents: false }).then(() => 'synced', String);
      expect(outcome).toMatch(isNeeded ? /limits its history/ : /^synced$/);
    }
  });
});
