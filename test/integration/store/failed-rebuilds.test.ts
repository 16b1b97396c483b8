import { openStore, planRelease } from 'memoir';
import { openStores } from 'memoir/stores';
import { postgresLogs } from 'memoir/stores/postgres';
import { expect, it, onTestFinished } from 'vitest';

import { HOSTING, type Hosting } from '../../../src/tenants/hosting.js';
import { DatabaseCluster } from '../../support/databases/database-cluster.js';
import { createDatabase } from '../../support/databases/shared-postgres.js';
import { openLog, type Engine } from '../../support/sharing/counters.js';
import { openedAfterPolls, untilPolled } from '../../support/stores/catalog-polls.js';
import { invoiceReleases, rollBack, ROWS, whenWriter } from '../../support/stores/large-rollback.js';
import { events, joining, letters, noText, tables } from '../../support/stores/letters.js';

async function logIn(engine: Engine) {
  const options = {
    name: 'letters',
    ...(engine === 'postgres' && { rebuildBytesMax: 2 ** 23 }),
    ...(engine === 'jetstream' && { replicas: 1 }),
  };
  if (engine === 'postgres') return openLog(engine, [await createDatabase()], options);
  const cluster = await DatabaseCluster.start(engine === 'etcd' ? 'etcd' : 'nats', { nodes: 1 });
  onTestFinished(() => cluster.stop());
  return openLog(engine, cluster.urls, options);
}

it.each([
  ['postgres', 90],
  ['etcd', 16],
  ['jetstream', 11],
] as const)('planRelease finds a rebuild too large for %s, and its writer steps down', async (engine, users) => {
  const errors: unknown[] = [];
  const options = { tables, events, log: await logIn(engine), retain: 'all' } as const;
  const release = { ...options, projections: [letters('offers', 1, () => 'x'.repeat(100_000))] };
  await using first = await openStore(options);
  await first.transact(joining(1, users));
  await first.close();
  const { problems } = await planRelease(release);
  await using next = await openStore({ ...release, onError: (error) => errors.push(error) });
  expect(errors).toMatchObject([{ code: 'BatchTooLarge', projection: 'offers', message: problems[0] }]);
  await expect(next.waitForRebuilds()).rejects.toMatchObject({ reason: 'RebuildFailed', cause: errors[0] });
  await using previous = await openStore(options);
  expect([next.role, previous.role]).toEqual(['reader', 'writer']);
  await previous.transact(joining(0));
});

it.each([
  ['postgres', 5_000_000],
  ['etcd', 1_000_000],
  ['jetstream', 700_000],
] as const)('a restart on %s has all rows after a rollback that cannot list them', async (engine, bytes) => {
  const releases = invoiceReleases(await logIn(engine), bytes);
  await using writer = await rollBack(releases);
  await whenWriter(writer);
  expect([await releases.rowsAtStart(), releases.reasons]).toEqual([ROWS, ['RebuildTooLarge']]);
});

it('a plan finds a projection that needs removed batches', async () => {
  const options = { tables, events, log: await logIn('postgres') };
  await using store = await openStore(options);
  await store.transact(joining(1));
  await store.restore(await store.snapshot().toBytes());
  const { problems } = await planRelease({ ...options, projections: [letters('offers', 1, String)] });
  expect(problems).toEqual([expect.stringContaining('offers has to be built from the whole log')]);
});

/** A tenant with one event, and a function that starts a process. Nothing connects to the addresses. */
async function oneTenant() {
  const connectionString = await createDatabase();
  const start = (release: 'previous' | 'next', idleMs = 60_000, rebuild: 'blocking' | 'online' = 'blocking') => {
    const logs = postgresLogs({ connectionString, address: `http://localhost/${release}` });
    const greetings = letters('greetings', release === 'next' ? 2 : 1, () => release);
    const projections = [greetings, ...(release === 'next' ? [letters('offers', 1, noText)] : [])] as [
      typeof greetings,
    ];
    return openStores({ tables, events, projections, logs, idleMs, rebuild, onError() {} });
  };
  await using first = await start('previous');
  await first.use('acme', (store) => store.transact(joining(1)), { create: true });
  return start;
}

async function placeIn(stores: object): Promise<string> {
  const found = await (stores as { [HOSTING]: Hosting })[HOSTING].reach('acme', { create: false, forwarding: 'owner' });
  if ('address' in found) return found.address;
  found.release();
  return 'here';
}

it('a process whose projection build fails can read the tenant, and lets the previous release own it', async () => {
  const start = await oneTenant();
  await using previous = await start('previous');
  await using next = await start('next');
  using held = await next.hold('acme');
  await expect(held.store.transact(joining(2))).rejects.toMatchObject({ code: 'LogRefused', projection: 'offers' });
  expect([await placeIn(next), await placeIn(previous), await placeIn(next)]).toEqual([
    'here',
    'here',
    'http://localhost/previous',
  ]);
  await previous.use('acme', async (store) => {
    await store.transact((tx) => tx.users.insert({ id: 1, email: 'ada@example.org' }));
    expect(store.now().greetings.get(1)?.text).toBe('previous');
  });
  expect(await next.use('acme', (store) => store.now().users.size)).toBe(1);
});

it('a tenant that cannot be built does not wake up again and again', async () => {
  await using next = await (await oneTenant())('next', 0);
  await next.use('acme', () => undefined);
  await expect.poll(() => next.stats().open).toBe(0);
  await untilPolled(1);
  expect(await openedAfterPolls(next)).toBe(1);
});

it.each(['blocking', 'online'] as const)('forEach lists a tenant whose %s build fails', async (rebuild) => {
  await using next = await (await oneTenant())('next', 60_000, rebuild);
  const error = { projection: 'offers' };
  const result = await next.forEach((store) => (rebuild === 'online' ? store.waitForRebuilds() : undefined));
  expect(result).toMatchObject({ done: 0, failures: [{ name: 'acme', error }] });
  await expect(next.use('acme', (store) => store.waitForRebuilds())).rejects.toMatchObject(error);
});
