import { cpSync } from 'node:fs';
import { join } from 'node:path';

import { firstValueFrom } from 'rxjs';
import { describe, expect, it } from 'vitest';

import { count, groupBy } from '../../../../src/entries/folds.js';
import { createStore, openStore } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { fileLogs, openStores } from '../../../../src/entries/stores.js';
import { internalsOf, SETUP } from '../../../../src/store/internals.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { testCluster, v1 } from '../../../support/state-machines/nodes.js';

const { tables } = v1;
const safe = { edition: 2027.1, tables };
const names = groupBy({ name: 'names', version: 1, of: tables, by: 'name', measures: { n: count() } });
const named = { name: 'search', initial: true };
const positioned = { after: undefined, initial: true };
const reset = { marker: 'reset' };
const production = { environment: 'production' };
const WAIT = { timeout: 10_000 };
const REQUIRED = /^environment: is required for a subscription.*`requireSubscriptionEnvironment: false`/;

const newDir = (): string => join(testFolder(), 'data');
const open = (dir: string, options: object = {}) => openStore({ ...safe, ...options, log: fileLog({ dir }) });

async function writtenFolder(options: object): Promise<string> {
  const dir = newDir();
  await using store = await open(dir, options);
  await store.transact((tx) => tx.jobs.insert({ id: 'a', name: 'web' }));
  return dir;
}

describe.each([named, positioned])('the subscription %o without an environment', (options) => {
  it.each([{}, { requireEnvironment: false }, { edition: undefined, requireSubscriptionEnvironment: true }])(
    'is refused on a folder with %j',
    async (rules) => {
      await using store = await open(newDir(), rules);
      expect(() => store.changes(options)).toThrow(REQUIRED);
    },
  );

  it('is refused on a shared log', async () => {
    const log = sharedLog(() => Promise.resolve(new BlockMedium().open()), { name: 'jobs' });
    await using store = await openStore({ ...safe, retain: 'all', log });
    expect(() => store.changes(options)).toThrow(REQUIRED);
  });

  it('is refused in a tenant', async () => {
    await using stores = await openStores({ ...safe, logs: fileLogs({ dir: newDir() }) });
    await expect(stores.use('acme', (store) => void store.changes(options), { create: true })).rejects.toThrow(
      REQUIRED,
    );
  });

  it('is refused on a node, already before the release with the rule is active', async () => {
    const cluster = testCluster({ hasFolders: true });
    const old = await cluster.open('n1', v1);
    await old.run('count', null);
    await old.close();
    const node = await cluster.open('n1', { ...v1, ...safe, release: 2, previous: v1, activation: 'manual' });
    expect(() => node.store.changes(options)).toThrow(REQUIRED);
  });

  it.each([{ edition: 2027 }, { requireSubscriptionEnvironment: false }])('runs with %j', async (rules) => {
    await using store = await open(newDir(), rules);
    expect(await firstValueFrom(store.changes(options))).toMatchObject(reset);
  });
});

it('requires no environment in memory, in a fork, or without a stored position', async () => {
  await using store = await open(newDir());
  using memory = createStore(safe);
  using fork = await store.fork();
  for (const messages of [store.changes({ initial: true }), memory.changes(positioned), fork.changes(positioned)])
    expect(await firstValueFrom(messages)).toMatchObject(reset);
});

it('fails in a read-only store and its projections until the writer has recorded an environment', async () => {
  const dir = await writtenFolder({});
  await using unnamed = await open(dir, { readOnly: true });
  expect(() => unnamed.changes(positioned)).toThrow(REQUIRED);
  await using reader = await open(dir, { ...production, readOnly: true });
  using projected = await reader.project(names);
  const streams = [reader.changes(positioned), projected.changes(positioned)];
  for (const messages of streams)
    await expect(firstValueFrom<unknown>(messages)).rejects.toThrow('environment: is not recorded in the log');

  await using writer = await open(dir, production);
  await reader.waitFor(writer.head);
  for (const messages of streams) expect(await firstValueFrom<unknown>(messages)).toMatchObject(reset);
});

it.each(['store', 'projection'])(
  'publishes nothing from the %s of a copied folder until it is confirmed',
  async (of) => {
    const dir = newDir();
    cpSync(await writtenFolder(production), dir, { recursive: true });
    const seen: unknown[] = [];
    await using copy = await open(dir, { environment: 'staging', onError: (warning: unknown) => seen.push(warning) });
    using projected = await copy.project(names);
    const messages = of === 'store' ? copy.changes(named) : projected.changes(positioned);
    const first = firstValueFrom<unknown>(messages).then((message) => seen.push(message));
    await expect.poll(() => seen, WAIT).toMatchObject([{ reason: 'EnvironmentDiffers' }]);

    await copy.confirmEnvironment();
    await first;
    expect(seen).toContainEqual(expect.objectContaining(reset));
  },
);

describe('a named follow', () => {
  const follower = { name: 'broker', hold: true, from: 1 } as const;
  const first = { value: { offset: 1 } };

  it('requires an environment', async () => {
    await using store = await open(newDir());
    expect(() => store.follow(follower)).toThrow('environment: is required for `follow` with a `name`');
  });

  it('is refused in a copy until it is confirmed', async () => {
    await using copy = await open(await writtenFolder(production), { environment: 'staging' });
    expect(() => copy.follow(follower)).toThrow('belongs to the environment "production"');
    await copy.confirmEnvironment();
    expect(await copy.follow(follower).next()).toMatchObject(first);
  });

  it('fails when the log gets another environment, and skips no batch', async () => {
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'jobs', writers: 'many' });
    await using staging = await openStore({ ...safe, environment: 'staging', retain: 'all', log });
    const batches = staging.follow(follower);
    await using store = await openStore({ ...safe, ...production, retain: 'all', log });
    await store.transact((tx) => tx.jobs.insert({ id: 'a', name: 'web' }));
    await expect(batches.next()).rejects.toMatchObject({ reason: 'EnvironmentDiffers' });
    expect(await store.follow(follower).next()).toMatchObject(first);
  });

  it('runs in a copy with the edition 2027', async () => {
    await using copy = await open(await writtenFolder(production), { edition: 2027, environment: 'staging' });
    expect(await copy.follow(follower).next()).toMatchObject(first);
  });
});

it('tells the mirror of a background projection that its source is a copy', async () => {
  await using copy = await open(await writtenFolder(production), { environment: 'staging' });
  using projected = await copy.project(names);
  const { environmentMismatch } = internalsOf(projected)[SETUP]!();
  expect(environmentMismatch!()).toContain('belongs to the environment "production"');
  await copy.confirmEnvironment();
  expect(environmentMismatch!()).toBeUndefined();
});

it('waits on a node until the cluster has recorded an environment', async () => {
  const cluster = testCluster();
  await (await cluster.open('n1', { ...v1, ...safe })).run('count', null);
  const node = await cluster.open('n2', { ...v1, ...safe, ...production });
  const first = firstValueFrom(node.store.changes({ ...positioned, ackWaitMs: 1 }));
  await expect
    .poll(() => cluster.errors.map(String).join(), WAIT)
    .toContain('waits for the leader to record its `environment`');

  await node.confirmEnvironment();
  expect(await first).toMatchObject(reset);
});
