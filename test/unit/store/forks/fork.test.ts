import * as t from 'io-ts';
import { expect, it, vi } from 'vitest';

import { createStore, effects, schedule, table, upgrade } from '../../../../src/entries/index.js';
import { accounts, bank, pay, turnover } from '../../../support/stores/forked-bank.js';

const DAY = 86_400_000;

/** Batch n pays n cents, at n seconds. */
function threePayments() {
  let now = 0;
  const store = createStore({ ...bank, clock: () => now });
  for (const cents of [1, 2, 3]) {
    now += 1000;
    store.transact(pay('ada', cents));
  }
  return store;
}

it('goes on from a Date, under its own lineage, and can be forked itself', async () => {
  const store = threePayments();
  const fork = await store.fork({ at: new Date(2500) });
  expect(fork.origin).toEqual({ lineage: store.lineage, offset: 2 });
  expect(fork.lineage).not.toBe(store.lineage);
  expect(fork.undo(2, { compensate: () => undefined })).toMatchObject({ offset: 3, at: 2500 });
  expect((await fork.asOf(new Date(1500))).offset).toBe(1);
  expect((await fork.fork({ at: 1 })).stateHash()).toBe(store.stateHash(1));
  const cents: unknown[] = [];
  (await fork.fork()).changes({ from: 1 }).subscribe(({ changes }) => cents.push(changes[0]!.after?.cents));
  await expect.poll(() => cents).toEqual([1, 3, 1]);
});

it('a fork continues id sequences from compacted batches, and survives compaction of its parent', async () => {
  const store = threePayments();
  store.compact(3);
  const fork = await store.fork({ at: 2 });
  expect(fork.transact((tx) => tx.nextId('ada')).result).toBe(4);
  const later = await store.fork();
  store.compact(4);
  expect([later.retainedFrom, later.now().accounts.get('ada')?.cents]).toEqual([4, 6]);
});

it('fires timers and expires rows only when told the time, and delivers no effects', async () => {
  const holds = table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' });
  const called = vi.fn<() => void>();
  const mails = effects({ name: 'mails', events: bank.events, on: { Paid: called } });
  using store = createStore({ ...bank, tables: { holds }, effects: [mails], onError: called });
  const fork = await store.fork();
  const start = fork.transact((tx) => {
    tx.holds.insert({ id: 'h', until: tx.at + 3 * DAY });
    for (const days of [0, 1, 9]) schedule(tx, 'Paid', { cents: days }, { at: tx.at + days * DAY, key: `${days}` });
    return tx.at;
  }).result;
  expect(await fork.advanceTo(start + 4 * DAY)).toEqual({ fired: 2, parked: 0 });
  const batches = await Array.fromAsync([2, 3, 4], (offset) => fork.batch(offset));
  expect(batches.map(({ at }) => (at - start) / DAY)).toEqual([0, 1, 4]);
  expect([fork.now().holds.size, fork.stats().effects[0]?.due]).toEqual([0, 2]);
  await expect(fork.advanceTo(start)).rejects.toThrow('cannot go back');
  await expect(fork.effects.idle()).rejects.toThrow('the effect mails waits');
  expect(called).not.toHaveBeenCalled();
});

it('rehearses a release with a migration, an upgrade and a new projection', async () => {
  const tables = {
    accounts: table(t.strict({ id: t.string, mills: t.number }), { primaryKey: 'id' }),
    owners: table(t.strict({ id: t.string }), { primaryKey: 'id' }),
  };
  const moveOwners = upgrade({
    name: 'move owners',
    from: { accounts },
    to: tables,
    run(old, tx) {
      for (const { owner } of old.accounts.scan()) tx.owners.insert({ id: owner });
    },
  });
  const migrate = { accounts: { 2: ({ id, cents }: { id: string; cents: number }) => ({ id, mills: 10 * cents }) } };
  const release = { ...bank, tables, migrate, upgrades: [moveOwners] };
  const warnings: unknown[] = [];
  const onError = (warning: unknown) => warnings.push(warning);
  const fork = await threePayments().fork({
    at: 2,
    ...release,
    projections: [turnover],
    projectionPast: 'recorded',
    onError,
  });
  expect((await fork.history('accounts', 'ada')).map(({ after }) => after?.mills)).toEqual([10, 30]);
  expect([fork.now().owners.size, fork.now().sums.get('all')?.cents]).toEqual([1, 3]);
  await expect(async () => (await fork.asOf(1)).sums.size).rejects.toThrow('not up to date');
  await expect.poll(() => warnings).toMatchObject([{ reason: 'TableSplit', table: 'accounts' }]);
});

type Parent = ReturnType<typeof threePayments>;
const erase = (store: Pick<Parent, 'erase'>) =>
  store.erase({ table: 'accounts', key: 'ada' }, { fields: { owner: 'nobody' } });

it.each<[string, (store: Parent) => unknown]>([
  ['erased values', erase],
  ['was restored', async (store) => store.restore(await store.snapshot().toBytes())],
  ['is', (store) => store.close()],
])('is closed and unreadable, as are its forks, if its parent %s', async (cause, end) => {
  const store = threePayments();
  const fork = await store.fork();
  fork.transact(pay('ada', 1));
  const child = await fork.fork();
  await end(store);
  expect(() => fork.transact(pay('ada', 1))).toThrow(`because its parent ${cause}`);
  for (const closed of [fork, child]) {
    const refusal = { code: 'StoreClosed', message: expect.stringContaining('the fork is closed') };
    await expect(closed.batch(1)).rejects.toMatchObject(refusal);
    await expect(closed.history('accounts', 'ada')).rejects.toMatchObject(refusal);
    expect(() => closed.stream('a')).toThrow(expect.objectContaining(refusal));
    expect(() => closed.now().accounts.get('ada')).toThrow('the fork is closed');
    expect(() => closed.snapshot()).toThrow('the fork is closed');
    expect([closed.retainedFrom, closed.lastBatch()]).toEqual([closed.head + 1, undefined]);
  }
});

it('rejects invalid fork options and erasure in a fork, and pins no history afterwards', async () => {
  const store = threePayments();
  await expect(store.fork({ at: 4 })).rejects.toMatchObject({ code: 'OffsetInFuture' });
  await expect(store.fork({ at: new Date(NaN) })).rejects.toMatchObject({ code: 'OffsetInvalid' });
  await expect(store.fork({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'WaitAborted' });
  await expect(store.fork({ projections: [] } as never)).rejects.toThrow('needs `tables`');
  await expect(store.fork(2 as never)).rejects.toThrow('such as { at }');
  await expect(erase(await store.fork({ at: 1 }))).rejects.toThrow('a fork cannot erase');
  expect(store.holders()).toEqual([]);
});

it('warns if a rehearsal omits definitions of its parent, unless they are given as empty', async () => {
  const onError = vi.fn<(error: unknown) => void>();
  const store = createStore({ ...bank, projections: [turnover], onError });
  await store.fork();
  await store.fork({ ...bank, projections: [] });
  expect(onError).not.toHaveBeenCalled();
  await store.fork({ tables: bank.tables });
  const message = expect.stringContaining("parent's events, projections,") as string;
  expect(onError.mock.calls).toMatchObject([[{ reason: 'DefinitionsOmitted', message }]]);
});
