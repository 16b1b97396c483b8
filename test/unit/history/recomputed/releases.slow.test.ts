import { describe, expect, it } from 'vitest';

import { readAt } from '../../../../src/entries/index.js';
import { ledgerInDatabase, ledgerInFolder } from '../../../support/projections/ledger-logs.js';
import { expectSamePast, projectionsOf, type LedgerStore, type Release } from '../../../support/projections/ledger.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const recorded = (version: number): Release => ({ version, projectionPast: 'recorded' });
const balancesAt = (store: Pick<LedgerStore, 'head'>, offset: number) =>
  readAt(store as LedgerStore, offset, (db) => [...db.balances.scan()]);
const REFUSAL = {
  code: 'ProjectionStale',
  reason: 'NotRecomputable',
  message: expect.stringContaining("'recorded'") as unknown,
};

const HISTORIES: Record<string, readonly Release[]> = {
  'a new projection': [recorded(0), { version: 2 }],
  'a corrected fold, with all states in memory': [recorded(1), { version: 2, keep: 'all' }],
  'an online rebuild': [{ version: 1 }, { version: 2, rebuild: 'online' }],
  'the rollback of an incompatible table': [{ version: 2 }, { version: 3 }, { version: 2 }],
  'a release without projections': [{ version: 2 }, recorded(0), { version: 2 }],
  'two rebuilds by releases without the option': [{ version: 2 }, recorded(1), recorded(2), { version: 2 }],
};

describe.each([
  ['a folder', ledgerInFolder],
  ['a shared log', ledgerInDatabase],
])('a recomputed past on %s', (_, newLedger) => {
  it.each(Object.keys(HISTORIES))('equals that of a new store after %s', async (name) => {
    const ledger = newLedger();
    await using store = await ledger.deploy(HISTORIES[name]!);
    await expectSamePast(store, ledger.oracle(2, store.head));
    expect(ledger.warnings).toEqual([]);
  });

  it('follows the definitions of a read-only store, which were never deployed', async () => {
    const ledger = newLedger();
    await using store = await ledger.deploy([{ version: 1 }], 80);
    await using reader = await ledger.open({ version: 3, readOnly: true });
    await expectSamePast(reader, ledger.oracle(3, store.head));
  });

  it('is adopted without a batch, and leaves the reported rows to a store with "recorded"', async () => {
    const ledger = newLedger();
    const before = await ledger.deploy([recorded(1), recorded(2)]);
    const reported = await balancesAt(before, 28);
    await before.close();
    await using store = await ledger.deploy([{ version: 2 }]);
    await using auditor = await ledger.open({ ...recorded(2), readOnly: true });
    expect(store.head).toBe(before.head + 30);
    expect(await balancesAt(auditor, 28)).toEqual(reported);
    expect(await balancesAt(store, 28)).toEqual(await balancesAt(ledger.oracle(2, 28), 28));
    expect(await balancesAt(store, 28)).not.toEqual(reported);
  });
});

describe('a recomputed past', () => {
  it("has no erased values in its caches, also after another process's erasure", async () => {
    const ledger = ledgerInFolder();
    await using store = await ledger.deploy([recorded(0), { version: 2 }], 70);
    await using reader = await ledger.open({ version: 2, readOnly: true });
    const texts = async (one: LedgerStore) =>
      JSON.stringify(await Promise.all([20, 40, 64, 66].map((at) => balancesAt(one, at))));
    for (const one of [store, reader]) expect(await texts(one)).toContain('memo of a1');
    await eraseAsAdvised(store, { table: 'accounts', key: 'a1' });
    await reader.waitFor(store.head);
    for (const one of [store, reader]) expect(await texts(one)).not.toContain('memo of a1');
    expect(await texts(reader)).toContain('memo of a2');
  });

  it('changes with store.rebuild, while an open view keeps its rows', async () => {
    const ledger = ledgerInFolder();
    await using store = await ledger.deploy([recorded(0), { version: 1 }]);
    using view = await store.asOf(25);
    await store.rebuild(projectionsOf(2)[3]);
    await expectSamePast(store, ledger.oracle(2, store.head), ['postings']);
    expect([...view.postings.scan()]).toEqual([...ledger.oracle(1, 25).now().postings.scan()]);
  });

  it('is folded by the reads of the past and forks of a folder, and leaves batches as recorded', async () => {
    const ledger = ledgerInFolder();
    await using store = await ledger.deploy([recorded(1), recorded(2), { version: 2 }]);
    const oracle = ledger.oracle(2, store.head);
    const read = async (one: typeof store | typeof oracle) => [
      (await one.asOf(20)).balances.last('byCents'),
      (await (one as typeof store).history('peaks', 'a1')).map(({ after }) => after),
      await Array.fromAsync(one.steps(), ({ view }) => view.balances.get('a2')),
      new Set(await one.diff(5, 50)),
    ];
    expect(await read(store)).toEqual(await read(oracle));
    using fork = await store.fork({ at: 20 });
    expect([...fork.now().peaks.scan()]).toEqual([...oracle.asOf(20).peaks.scan()]);
    expect(await Array.fromAsync(store.steps({ to: 30 }), ({ batch }) => batch.changes)).toEqual(
      Array.from(ledger.oracle(1, 30).steps(), ({ batch }) => batch.changes),
    );
  });

  it('is in the view that `asOf` opens on a shared log', async () => {
    const ledger = ledgerInDatabase();
    await (await ledger.deploy([recorded(2)])).close();
    await using store = await ledger.open({ version: 2 });
    await balancesAt(store, 29);
    using view = await store.asOf(29);
    expect(view.accounts.size).toBeGreaterThan(0);
    expect([...view.balances.scan()]).toEqual([...ledger.oracle(2, 29).now().balances.scan()]);
  });

  it('stays exact while a release without the option writes to the same log', async () => {
    const ledger = ledgerInDatabase();
    const old = await ledger.deploy([recorded(1)]);
    await using store = await ledger.open({ version: 2 });
    for (const one of [old, store, old, store, old]) await ledger.write(one, 3);
    await old.close();
    await ledger.write(store, 3);
    await store.waitForRebuilds();
    await ledger.write(store, 10);
    await expectSamePast(store, ledger.oracle(2, store.head));
  });
});

describe('without the first batches', () => {
  async function compacted() {
    const ledger = ledgerInFolder();
    // The third release has the same definitions: a restart must keep the boundary.
    const store = await ledger.deploy([recorded(1), { version: 2 }, { version: 2 }]);
    await balancesAt(store, 20);
    store.compact(10);
    return { ledger, store, oracle: ledger.oracle(2, store.head), [Symbol.asyncDispose]: () => store.close() };
  }

  it('a projection from the log is refused before its boundary, and read from there on', async () => {
    await using deployed = await compacted();
    const { store, oracle } = deployed;
    await expect(balancesAt(store, 20)).rejects.toMatchObject(REFUSAL);
    await expect(store.history('balances', 'a1', { from: 20 })).rejects.toMatchObject(REFUSAL);
    await expect(store.fork({ at: 20 })).rejects.toMatchObject(REFUSAL);
    await expectSamePast(store, oracle, ['balances', 'peaks'], 34);
  });

  it("a projection with from: 'rows' is recomputed", async () => {
    await using deployed = await compacted();
    await expectSamePast(deployed.store, deployed.oracle, ['owners'], 9);
  });

  it('a diff is refused for the tables that cannot be recomputed', async () => {
    await using deployed = await compacted();
    const { store, oracle } = deployed;
    await expect(store.diff(12, 60)).rejects.toMatchObject(REFUSAL);
    const tables = ['accounts', 'owners'];
    const others = oracle.diff(12, 60).filter(({ table }) => tables.includes(table));
    expect(new Set(await store.diff(12, 60, { tables: tables as never }))).toEqual(new Set(others));
    expect((await store.history('balances', 'a1', { from: 32 })).map(({ after }) => after)).toEqual(
      oracle.history('balances', 'a1', { from: 32 }).map(({ after }) => after),
    );
  });
});
