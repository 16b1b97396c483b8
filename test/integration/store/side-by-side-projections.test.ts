// The recipe for rolling deploys in the doc comment of the option `rebuild`.
import { expect, it, onTestFinished } from 'vitest';

import { openStore, type Projection } from '../../../src/entries/index.js';
import { postgresLog } from '../../../src/entries/log-postgres.js';
import { createDatabase } from '../../support/databases/shared-postgres.js';
import { centsIn, holdBuild, orders, spent } from '../../support/stores/online-rebuilds.js';

it.each(['one', 'many'] as const)('answers every read of a rolling deploy with writers: %s', async (writers) => {
  const log = postgresLog({ connectionString: await createDatabase(), name: 'shop', writers, takeoverMs: 3000 });
  const errors: unknown[] = [];
  const onError = (error: unknown) => void errors.push(error);
  const base = { tables: { orders }, log, rebuild: 'online', onError } as const;
  const open = (projections: readonly Projection[]) => openStore({ ...base, projections: projections as [] });
  const running: { store: Awaited<ReturnType<typeof open>>; names: readonly string[] }[] = [];
  let count = 0;

  /** @param projections the preferred one first */
  async function start(...projections: readonly Projection[]) {
    const store = await open(projections);
    onTestFinished(() => store.close());
    const names = projections.map(({ name }) => name);
    // The readiness check passes when the process has verified a projection.
    const isReady = () => names.some((name) => store.read((db) => centsIn(db, name)) !== 'ProjectionStale');
    await expect.poll(isReady, { timeout: 30_000 }).toBe(true);
    running.push({ store, names });
    return store;
  }

  async function stopOldest() {
    await running.shift()!.store.close();
    await expect.poll(() => running[0]!.store.role, { timeout: 30_000 }).toBe('writer');
  }

  /** Each writer orders, and each process must then have the right sum in its first readable table. */
  async function serve(rounds: number) {
    for (let round = 0; round < rounds; round++) {
      for (const { store } of running.filter((one) => one.store.role === 'writer')) {
        const id = ++count;
        await store.transact((tx) => tx.orders.insert({ id, buyer: `buyer-${id % 7}`, cents: 1 }));
      }
      for (const { store, names } of running) {
        await store.sync();
        using db = store.now();
        const name = names.find((one) => centsIn(db, one) !== 'ProjectionStale') ?? names[0];
        expect(centsIn(db, name)).toBe(name === 'spent' ? count : 2 * count);
      }
    }
  }

  await start(spent(1));
  await serve(60);
  const { onFold, reached, release } = holdBuild();
  const second = await start(spent(2, { name: 'spent2', onFold }), spent(1));
  await serve(5);
  await stopOldest();
  await reached;
  await serve(5);
  expect(second.read((db) => centsIn(db, 'spent2'))).toBe('ProjectionStale');
  release();
  await second.waitForRebuilds();
  const third = await start(spent(2, { name: 'spent2' }));
  await serve(5);
  await stopOldest();
  await serve(5);
  third.check({ report: true });
  expect(errors).toEqual([]);
});
