import { cpSync } from 'node:fs';
import { join } from 'node:path';

import { firstValueFrom } from 'rxjs';
import { describe, expect, it } from 'vitest';

import { count, groupBy } from '../../../src/entries/folds.js';
import { createStore, openStore } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import { fileLogs, openStores } from '../../../src/entries/stores.js';
import { internalsOf, SETUP } from '../../../src/store/internals.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { testCluster, v1 } from '../../support/state-machines/nodes.js';

const { tables } = v1;
const names = groupBy({ name: 'names', version: 1, of: tables, by: 'name', measures: { n: count() } });
const named = { name: 'search', initial: true };
const positioned = { after: undefined, initial: true };
const reset = { marker: 'reset' };
const production = { environment: 'production' };
const WAIT = { timeout: 10_000 };
const REQUIRED = /^environment: is required for a subscription/;

const newDir = (): string => join(testFolder(), 'data');
const open = (dir: string, options: object = {}) => openStore({ tables, ...options, log: fileLog({ dir }) });

async function writtenFolder(options: object): Promise<string> {
  const dir = newDir();
  await using store = await open(dir, options);
  await store.transact((tx) => tx.jobs.insert({ id: 'a', name: 'web' }));
  return dir;
}

describe.each([named, positioned])('the subscription %o without an environment', (options) => {
  it('is refused on a folder', async () => {
    await using store = await open(newDir());
    expect(() => store.changes(options)).toThrow(REQUIRED);
  });

  it('is refused on a shared log', async () => {
    const log = sharedLog(() => Promise.resolve(new BlockMedium().open()), { name: 'jobs' });
    await using store = await openStore({ tables, retain: 'all', log });
    expect(() => store.changes(options)).toThrow(REQUIRED);
  });

  it('is refused in a tenant', async () => {
    await using stores = await openStores({ tables, logs: fileLogs({ dir: newDir() }) });
    await expect(stores.use('acme', (store) => void store.changes(options), { create: true })).rejects.toThrow(
      REQUIRED,
    );
  });

  it('is refused on a node', async () => {
    const node = await testCluster({ hasFolders: true }).open('n1', v1);
    expect(() => node.store.changes(options)).toThrow(REQUIRED);
  });
});

it('requires no environment in memory, in a fork, or without a stored position', async () => {
  await using store = await open(newDir());
  using memory = createStore({ tables });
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

it('tells the mirror of a background projection that its source is a copy', async () => {
  await using copy = await open(await writtenFolder(production), { environment: 'staging' });
  using projected = await copy.project(names);
  const { environmentMismatch } = internalsOf(projected)[SETUP]!();
  expect(environmentMismatch()).toContain('belongs to the environment "production"');
  await copy.confirmEnvironment();
  expect(environmentMismatch()).toBeUndefined();
});

it('waits on a node until the cluster has recorded an environment', async () => {
  const cluster = testCluster();
  await (await cluster.open('n1', v1)).run('count', null);
  const node = await cluster.open('n2', { ...v1, ...production });
  const first = firstValueFrom(node.store.changes({ ...positioned, ackWaitMs: 1 }));
  await expect
    .poll(() => cluster.errors.map(String).join(), WAIT)
    .toContain('waits for the leader to record its `environment`');

  // A leader records its environment.
  cluster.cluster.elect('n2');
  expect(await first).toMatchObject(reset);
});
