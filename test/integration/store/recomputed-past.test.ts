import { randomUUID } from 'node:crypto';

import { describe, expect, it } from 'vitest';

import { readAt } from '../../../src/entries/index.js';
import { postgresLog } from '../../../src/entries/log-postgres.js';
import { createDatabase } from '../../support/databases/shared-postgres.js';
import { mirrorSite } from '../../support/mirror/mirror-site.js';
import { expectSamePast, Ledger, projectionsOf, type LedgerStore } from '../../support/projections/ledger.js';
import { eraseAsAdvised } from '../../support/stores/erase-as-advised.js';

const connectionString = await createDatabase();

function newLedger(): Ledger {
  const name = randomUUID();
  return new Ledger(() => postgresLog({ connectionString, name }));
}

const balancesAt = (store: LedgerStore, offset: number) =>
  readAt(store, offset, (db) => JSON.stringify([...db.balances.scan()]));

describe('a recomputed past on PostgreSQL', () => {
  it("equals that of a new store, and follows another writer's erasure", async () => {
    const ledger = newLedger();
    await using store = await ledger.deploy([{ version: 1, projectionPast: 'recorded' }, { version: 2 }], 22);
    await using other = await ledger.open({ version: 2 });
    await expectSamePast(other, ledger.oracle(2, store.head));
    expect(await balancesAt(other, 20)).toContain('memo of a1');

    await eraseAsAdvised(store, { table: 'accounts', key: 'a1' });
    await other.waitFor(store.head);
    expect(await balancesAt(other, 20)).not.toContain('memo of a1');
    expect(await balancesAt(other, 20)).toBe(await balancesAt(store, 20));
  });

  it("drops what it has folded after another store's restore", async () => {
    const ledger = newLedger();
    await using store = await ledger.open({ version: 1 });
    const empty = await store.snapshot().toBytes();
    await ledger.write(store, 10);
    await using reader = await ledger.open({ version: 2, readOnly: true });
    const before = await balancesAt(reader, 10);

    await store.restore(empty);
    await ledger.write(store, 12);
    await expect.poll(() => [reader.lineage, reader.head]).toEqual([store.lineage, store.head]);
    expect(await balancesAt(reader, 10)).not.toBe(before);
    await expectSamePast(reader, ledger.oracle(2, store.head));
  });

  it('gives a read-only store its own rows when the writer changes its version, and after an erasure', async () => {
    const ledger = newLedger();
    await (await ledger.deploy([{ version: 2 }], 10)).close();
    await using reader = await ledger.open({ version: 2, readOnly: true });
    await using store = await ledger.deploy([{ version: 1 }], 12);
    await reader.waitFor(store.head);
    expect([...reader.now().balances.scan()]).toEqual([...ledger.oracle(2, store.head).now().balances.scan()]);

    await store.transact((tx) => tx.emit('Posted', { account: 'a1', memo: 'secret', cents: 5 }));
    await reader.waitFor(store.head);
    expect(reader.now().balances.get('a1')?.memo).toBe('secret');
    await eraseAsAdvised(store, { table: 'accounts', key: 'a1' });
    await reader.waitFor(store.head);
    expect(JSON.stringify([...reader.now().balances.scan()])).toBe(await balancesAt(reader, store.head));
    expect(await balancesAt(reader, store.head)).not.toContain('secret');
  });

  it('keeps a mirror equal to the present across a rebuild', async () => {
    const ledger = newLedger();
    const site = mirrorSite({ url: connectionString });
    const release = { version: 1, environment: 'test' };
    await using store = await ledger.deploy([release], 10);
    await site.once(store, { tables: ['postings'] });
    await ledger.write(store, 5);
    await store.rebuild(projectionsOf(2)[3]);
    await site.once(store, { tables: ['postings'] });
    const expected = Array.from(ledger.oracle(2, store.head).now().postings.scan(), ({ id, n }) => `${id}|${n}`);
    expect([await site.sql('select id, n from postings'), site.errors]).toEqual([expected, []]);
  });
});
