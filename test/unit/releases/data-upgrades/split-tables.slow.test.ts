import { describe, expect, it } from 'vitest';

import { readAt, upgrade, type ReadableStore } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import type { Store, Tables } from '../../../random/model/harness/store-types.js';
import { openRelease, put, releaseFolder, rowsWith, text, type Release } from '../../../support/stores/releases.js';
import { newer, older } from '../../../support/stores/split-addresses.js';
import { subscribe } from '../../../support/stores/subscribers.js';

const ada = { id: 'ada', street: 'Mill Lane' };
type Read = (store: Store) => unknown;
const rowAt =
  (offset: number, table = 'customers'): Read =>
  (store) =>
    readAt(store as never as ReadableStore<Tables>, offset, (db) => db[table]!.get('ada'));

/** The upgrade is batch 2. */
async function warningsOf(read: Read, release: Release = newer) {
  const { run, dir } = releaseFolder();
  await run(older, put('customers', ada));
  await run(release, put('notes', { id: 'n' }));
  const warnings: unknown[] = [];
  await run(
    { ...release, onError: (warning: unknown) => warnings.push(warning) },
    async (store) => void (await read(store)),
  );
  return { warnings, dir };
}

describe('a table that an upgrade has split', () => {
  it.each<[string, Read]>([
    ['readAt', rowAt(1)],
    ['asOf', async (store) => (await store.asOf(1))['customers']!.size],
    ['history', (store) => store.history('customers', 'ada')],
    ['diff', (store) => store.diff(0, 1)],
    ['a diff across the upgrade', (store) => store.diff(1, 3)],
    ['batch', (store) => store.batch(1)],
    ['follow', (store) => store.follow({ from: 1 }).next()],
    ['firstWhere', (store) => store.firstWhere((db) => db['customers']!.size > 0)],
  ])('warns if %s shows it before the upgrade', async (_, read) => {
    expect((await warningsOf(read)).warnings).toMatchObject([
      { reason: 'TableSplit', table: 'customers', offset: 1, message: expect.stringContaining('lack street') },
    ]);
  });

  it('does not warn of later states, the empty state or other tables', async () => {
    const reads = [rowAt(0), rowAt(2), rowAt(3), rowAt(1, 'notes'), rowAt(1, 'addresses')];
    reads.push(
      (store) => store.batch(2),
      (store) => store.follow({ from: 1, tables: ['notes'] }).next(),
    );
    expect((await warningsOf((store) => Promise.all(reads.map((read) => read(store))))).warnings).toEqual([]);
  });

  it.each([
    { initial: true, tables: ['customers'] },
    { from: 1, tables: ['notes'] },
    { from: 1, erasures: 'handled' },
  ])('does not warn a subscription with %j that has acknowledged the earlier batches', async (options) => {
    const { run } = releaseFolder();
    const catchUp = async (store: Store) => {
      const { messages } = subscribe(store, { name: 'copy', markers: true, ...options });
      await expect.poll(() => messages.at(-1)?.marker, { interval: 1 }).toBe('caughtUp');
    };
    const warnings: unknown[] = [];
    const environment = 'test';
    await run({ ...older, environment }, put('customers', ada), catchUp);
    await run({ ...newer, environment, onError: (warning: unknown) => warnings.push(warning) }, catchUp);
    expect(warnings).toEqual([]);
  });

  it.each([
    ['kept', rowsWith({ street: text })],
    ['renamed', rowsWith({ road: text }, { fields: { road: { aliases: ['street'] } } })],
  ])('does not warn if the fields that the upgrade has read are %s', async (_, customers) => {
    const copy = upgrade({ name: 'copy', from: older.tables, to: { customers }, run: () => undefined });
    const release = { tables: { ...older.tables, customers }, upgrades: [copy] };
    expect((await warningsOf(rowAt(1), release)).warnings).toEqual([]);
  });

  it('has its old values in a read-only store with the old tables, as the warning says', async () => {
    const { dir } = await warningsOf(rowAt(1));
    const tables = newer.upgrades[0]!.from;
    await using reader = await openRelease({ tables, readOnly: true }, fileLog({ dir }));
    expect(await rowAt(1)(reader)).toEqual(ada);
  });
});
