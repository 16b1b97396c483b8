import { describe, expect, it, onTestFinished } from 'vitest';

import { queryOn } from '../../../../../src/entries/query.js';
import { serve } from '../../../../../src/entries/server.js';
import { ledgerInDatabase, ledgerInFolder } from '../../../../support/projections/ledger-logs.js';
import { projectionsOf, type LedgerStore, type Release } from '../../../../support/projections/ledger.js';
import { authenticate } from '../../../../support/servers/served-bank.js';
import { callerOf } from '../../../../support/servers/served-desk.js';

const relations = {
  accounts: { balance: { table: 'balances', on: { id: 'id' } } },
  balances: { peak: { table: 'peaks', on: { id: 'id' } } },
};
const RULES = {
  all: { balances: { read: true, past: true }, accounts: { read: true, past: true } },
  fields: {
    balances: { read: { cents: { lt: 90 } }, hide: ['memo'], past: true },
    accounts: { read: { owner: 'a1' }, past: true },
  },
  granting: {
    balances: { read: { $has: { peak: true } }, past: true },
    accounts: { read: { $has: { balance: true } }, past: true },
  },
  denying: {
    balances: { read: false, past: true },
    accounts: { read: { $not: { $has: { balance: { cents: { gt: 60 } } } } }, past: true },
  },
  past: {
    balances: { read: { $has: { peak: { cents: { gt: 90 } } } }, past: true },
    accounts: { read: { $has: { balance: true } }, past: true },
  },
};
const CORRECTED: readonly Release[] = [{ version: 1 }, { version: 2, keep: 'all' }];
const GONE = { status: 410, code: 'ProjectionStale' };

function served(store: object, access: object) {
  const handler = serve(store as LedgerStore, { authenticate, relations, access, secret: 's'.repeat(32) } as never);
  onTestFinished(() => handler.close());
  return { handler, ...callerOf(handler, 'ada') };
}

/** Two pages of every fifteenth state, and the history of each row. */
async function pastOf(store: { readonly head: number }, access: object) {
  const { ask, read } = served(store, access);
  const answers: Record<string, unknown> = {};
  for (const from of ['balances', 'accounts']) {
    for (let at = 0; at <= store.head; at += 15) {
      const { result, next } = await ask({ from, limit: 2 }, at);
      answers[`${from} at ${at}`] = [...result, next && (await ask({ from, after: next }, at)).result];
    }
    for (const key of ['a0', 'a1', 'a2', 'a3']) {
      const { changes } = await read(`tables/${from}/history?key=${key}`);
      for (const { position, ...change } of changes) answers[`${from} ${key} in ${position.offset}`] = change;
    }
  }
  return answers;
}

const post = (store: LedgerStore, cents: number) =>
  store.transact((tx) => tx.emit('Posted', { account: 'new', memo: '', cents }));

describe('served queries and histories', () => {
  it.each([
    ['a corrected fold, in memory', ledgerInFolder, CORRECTED, RULES],
    ['a new projection', ledgerInFolder, [{ version: 0 }, { version: 2 }], { denying: RULES.denying }],
    [
      'a rollback on a shared log',
      ledgerInDatabase,
      [{ version: 3 }, { version: 2, rebuild: 'online' }],
      { past: RULES.past },
    ],
  ] as const)('equal those of a new store after %s', async (_, newLedger, releases, rules) => {
    const ledger = newLedger();
    await using store = await ledger.deploy(releases, 45);
    const oracle = ledger.oracle(2, store.head);
    for (const [name, access] of Object.entries(rules))
      expect(await pastOf(store, access), name).toEqual(await pastOf(oracle, access));
  });

  it('are recomputed for readAs, and for a wrapper that has only the public members of a store', async () => {
    const ledger = ledgerInFolder();
    await using store = await ledger.deploy(CORRECTED, 45);
    const oracle = ledger.oracle(2, store.head);
    const wrapper = new Proxy(store, {
      get(target, name) {
        const member: unknown = typeof name === 'symbol' ? undefined : Reflect.get(target, name);
        return typeof member === 'function' ? member.bind(target) : member;
      },
    });
    expect(await pastOf(wrapper, RULES.fields)).toEqual(await pastOf(oracle, RULES.fields));
    const query = queryOn(projectionsOf(2)[0].tables)('balances');
    const readAs = (one: object) => served(one, RULES.all).handler.readAs({ id: 'ada' }, query, { at: 30 });
    expect(await readAs(store)).toEqual(await readAs(oracle));
  });

  it('hide a version if an erasure before the deployment may have removed a row that denies it', async () => {
    const ledger = ledgerInFolder();
    const first = await ledger.open({ version: 0 });
    for (const id of ['kept', 'erased']) await first.transact((tx) => tx.accounts.put({ id, owner: id, limit: 0 }));
    await first.erase({ table: 'accounts', key: 'erased' });
    await first.close();
    await using store = await ledger.open({ version: 2 });
    const { ask } = served(store, RULES.denying);
    expect((await ask({ from: 'accounts' }, 2)).result).toEqual([]);
    expect((await ask({ from: 'accounts' }, first.head)).result).toMatchObject([{ id: 'kept' }]);
  });

  it('need no build by the writer', async () => {
    const ledger = ledgerInDatabase();
    await using writer = await ledger.deploy([{ version: 0 }]);
    await using store = await ledger.open({ version: 2, readOnly: true });
    for (const rules of [RULES.all, RULES.fields])
      expect(await pastOf(store, rules)).toEqual(await pastOf(ledger.oracle(2, writer.head), rules));
    expect(await served(store, RULES.fields).read('changes')).toMatchObject({ status: 503 });
  });

  it('are refused if a rule reads present rows that a read-only store cannot fold', async () => {
    const ledger = ledgerInDatabase();
    await (await ledger.deploy([{ version: 1 }])).close();
    const migrate = { balances: { 2: (row: object) => row } };
    await using store = await ledger.open({ version: 2, readOnly: true, migrate });
    const { ask, read } = served(store, RULES.fields);
    expect(await ask({ from: 'balances' }, 10)).toMatchObject({ status: 503 });
    expect(await read('changes')).toMatchObject({ status: 503 });
  });
});

describe('served changes', () => {
  it('are gone before the boundary only if a rule reads a recomputed table', async () => {
    const ledger = ledgerInFolder();
    await using store = await ledger.deploy(CORRECTED);
    expect(await served(store, RULES.fields).read('changes?from=31')).toMatchObject(GONE);
    expect(await served(store, RULES.granting).read('changes?from=1&table=accounts')).toMatchObject(GONE);
    for (const [access, search] of [
      [RULES.fields, 'from=32'],
      [RULES.fields, 'from=1&table=accounts'],
      [RULES.denying, 'from=1&table=balances'],
    ] as const) {
      const lines = await served(store, access).follow(`changes?${search}`);
      expect(await lines.next()).toMatchObject({ type: 'heartbeat' });
    }
    const lines = await served(store, RULES.all).follow('changes?from=1&table=balances');
    await lines.next();
    const { position, changes } = await lines.next();
    expect(changes[0].after).toEqual((await store.batch(position.offset)).changes[0]!.after);
  });

  it('continue when the next transaction records the adoption', async () => {
    const ledger = ledgerInFolder();
    await (await ledger.deploy([{ version: 2, projectionPast: 'recorded' }])).close();
    await using store = await ledger.open({ version: 2 });
    const lines = await served(store, RULES.fields).follow('changes');
    await lines.next();
    await post(store, 5);
    expect(await lines.next()).toMatchObject({ changes: [{ after: { cents: 5 } }] });
  });

  it('end when a rebuild moves the boundary, while a sync stream resumes with the right rows', async () => {
    const ledger = ledgerInDatabase();
    await (await ledger.deploy([{ version: 2 }])).close();
    await using store = await ledger.open({ version: 2, readOnly: true, keep: 'all' });
    const lines = await served(store, RULES.fields).follow('changes');
    const { sync } = served(store, RULES.all);
    const before = await sync([{ from: 'balances' }]);
    await Promise.all([lines.next(), before.next()]);
    await using writer = await ledger.deploy([{ version: 1 }, { version: 2 }], 10);
    await store.waitFor(writer.head);
    expect(await lines.next()).toMatchObject({ type: 'error', problem: GONE });
    const resumed = await sync(before.subscriptions, before);
    await resumed.next();
    await post(writer, 5);
    while (!resumed.rows['balances']!.has('["new"]')) await resumed.next();
    expect(new Set(resumed.rows['balances']!.values())).toEqual(writer.read((db) => new Set(db.balances.scan())));
  });
});
