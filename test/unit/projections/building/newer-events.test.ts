import * as t from 'io-ts';
import {
  decideOn,
  decider,
  event,
  openStore,
  planRelease,
  projection,
  readAt,
  schedule,
  table,
  type Fold,
  type MemoirError,
} from 'memoir';
import { commandOn } from 'memoir/commands';
import { fileLog } from 'memoir/log/file';
import { beforeEach, describe, expect, it } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { levelIn, stockOf, type StockRelease } from '../../../support/projections/stock.js';

let errors: MemoirError[];
let log: ReturnType<typeof fileLog>;
beforeEach(() => {
  log = fileLog({ dir: testFolder(), fsync: 'never' });
  errors = [];
});

const optionsOf = (release: StockRelease) => ({
  ...stockOf(release),
  log,
  onError: (error: unknown) => errors.push(error as MemoirError),
});

/** Opens a release, emits an event for each type, and returns the level. */
async function run(release: StockRelease, ...types: readonly ('Received' | 'Restocked')[]) {
  await using store = await openStore(optionsOf(release));
  for (const type of types)
    await store.transact((tx) => tx.emit(type, { sku: 'a', qty: type === 'Received' ? 10 : 5 }));
  return levelIn(store);
}

const planned = async (release: StockRelease) => {
  const { problems, changes } = await planRelease(optionsOf(release));
  return [...problems, ...changes.map(({ description }) => description).filter((text) => text.includes('projection'))];
};

describe.each([false, true])('a rollback across an event type that a projection folds (pipeline: %s)', (isPipeline) => {
  const old = { isPipeline };

  it('continues the rows of the same version, also after a restart', async () => {
    await run(old, 'Received');
    await run({ isPipeline, restocks: true }, 'Restocked');
    expect(await planned(old)).toEqual(['continues the rows of the projection levels']);
    expect([await run(old), await run(old, 'Received'), await run(old, 'Received')]).toEqual([15, 25, 35]);
    expect([await run({ isPipeline, restocks: true }, 'Restocked'), errors]).toEqual([40, []]);
  });

  it('refuses the rows of another version, and still writes', async () => {
    const newer = { isPipeline, restocks: true, version: 2, factor: 2 };
    await run(old, 'Received');
    await run(newer, 'Restocked');
    expect(await planned(old)).toEqual(['refuses reads of the projection levels']);
    errors = [];
    expect([await run(old, 'Received'), await run(old)]).toEqual(['ProjectionStale', 'ProjectionStale']);
    const refusal = { reason: 'ReleaseTooOld', projection: 'levels', event: 'Restocked' };
    expect(errors).toMatchObject([refusal, refusal]);
    expect(await run(newer)).toBe(50);
  });

  it('refuses those rows in a read-only store that starts from a snapshot', async () => {
    await run(old, 'Received');
    await run({ isPipeline, restocks: true, version: 2 }, 'Restocked');
    await using writer = await openStore(optionsOf(old));
    for (const qty of [1, 2]) await writer.transact((tx) => tx.emit('Received', { sku: 'a', qty }));
    await writer.saveSnapshot();
    await using reader = await openStore({ ...optionsOf(old), readOnly: true });
    expect(levelIn(reader)).toBe('ProjectionStale');
  });

  it('rebuilds its own version if the log has no such event', async () => {
    await run(old, 'Received');
    await run({ isPipeline, restocks: true, version: 2, factor: 2 }, 'Received');
    expect(await planned(old)).toContain('builds the projection levels');
    expect([await run(old), errors]).toEqual([20, []]);
  });
});

describe('the release after such a rollback', () => {
  beforeEach(async () => {
    await run({}, 'Received');
    await run({ restocks: true }, 'Restocked');
  });

  it('replaces the rows neither in a rebuild nor in the past, and skips their check', async () => {
    const options = optionsOf({});
    await using store = await openStore(options);
    await expect(store.rebuild(options.projections[0])).rejects.toMatchObject({ reason: 'ReleaseTooOld' });
    expect(store.check({ report: true }).skipped).toContainEqual(expect.objectContaining({ name: 'levels' }));
    const past = await readAt(store, 3, (db) => db.levels.get('a')?.qty).catch(({ code }: MemoirError) => code);
    expect([15, 'ProjectionStale']).toContain(past);
    expect(levelIn(store)).toBe(15);
  });

  it('continues the rows with online rebuilds, too', async () => {
    await using store = await openStore({ ...optionsOf({}), rebuild: 'online' });
    await store.waitForRebuilds();
    expect(levelIn(store)).toBe(15);
  });

  it('refuses rows that the newer release has folded differently', async () => {
    await run({ restocks: true, factor: 2 }, 'Received');
    expect(await run({})).toBe('FoldChanged');
  });
});

it('does not let an erasure fold a projection again without the newer events', async () => {
  const users = table(t.strict({ id: t.string, name: t.string }), { primaryKey: 'id' });
  const personal = { table: 'users', key: 'user', fields: { name: 'erased' }, from: { name: 'name' } } as const;
  const Paid = event(t.strict({ user: t.string, name: t.string, sum: t.number }), { personal });
  const totals = table(t.strict({ id: t.number, sum: t.number }), { primaryKey: 'id' });
  const add = (tx: Fold<{ totals: typeof totals }, Record<never, never>>, { data }: { data: { sum: number } }) =>
    void tx.totals.put({ id: 1, sum: (tx.totals.get(1)?.sum ?? 0) + data.sum });
  const open = (refunds: boolean) => {
    const events = { Paid, ...(refunds && { Refunded: Paid }) } as Record<'Paid' | 'Refunded', typeof Paid>;
    const on = { Paid: add, ...(refunds && { Refunded: add }) };
    const projections = [projection({ name: 'totals', events, tables: { totals }, on })] as const;
    return openStore({ tables: { users }, events, projections, log });
  };
  await using first = await open(false);
  await first.transact((tx) => tx.users.insert({ id: 'a', name: 'Ada Lovelace' }));
  await first.close();
  await using newer = await open(true);
  await newer.transact((tx) => {
    tx.emit('Paid', { user: 'a', name: 'Ada Lovelace', sum: 100 });
    tx.emit('Refunded', { user: 'b', name: 'Grace Hopper', sum: -30 });
  });
  await newer.close();
  await using old = await open(false);
  await old.erase({ table: 'users', key: 'a' }, { fields: { name: 'erased' }, keep: ['projection:totals'] });
  expect(old.now().totals.get(1)?.sum).toBe(70);
});

it('fires a timer that the older release could not decide on when the newer one returns', async () => {
  const Move = t.strict({ sku: t.string, qty: t.number });
  const stock = decider({
    initialState: () => 0,
    evolve: (n: number) => n + 1,
    decide: (data: object) => ({ type: 'Received', data }),
  });
  const expire = commandOn({}, { Received: Move })(
    Move,
    (tx, move) => void decideOn(tx, move.sku, stock as never, move as never),
  );
  let now = Date.UTC(2026, 2, 1);
  const move = { sku: 'a', qty: 1 };
  const open = (restocks: boolean) =>
    openStore({
      ...optionsOf({ restocks }),
      ...({ commands: { expire }, timers: 'manual' } as object),
      clock: () => now,
    });
  await using first = await open(false);
  await first.transact((tx) => void schedule(tx, expire, move, { at: now + 1000 }));
  await first.close();
  await using second = await open(true);
  await second.transact((tx) => tx.emit('Restocked', move, { stream: 'a' }));
  await second.close();
  now += 2000;
  const outcomes = [];
  for (const restocks of [false, false, true]) {
    await using store = await open(restocks);
    outcomes.push(await store.fireTimers());
  }
  expect(outcomes.map(({ parked, fired }) => [parked, fired])).toEqual([
    [1, 0],
    [0, 0],
    [0, 1],
  ]);
  expect(errors.map(({ message }) => message).join()).not.toContain('drop');
});
