import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { openStore, table, upgrade } from 'memoir';
import { fileLog, type RestoreBackupOptions } from 'memoir/log/file';
import { beforeEach, expect, it } from 'vitest';

import { memoir } from '../../../../cli/test/support/memoir.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

let root: string;
beforeEach(() => void (root = testFolder()));

const logIn = (name: string) => fileLog({ dir: join(root, name), fsync: 'never' });
const restore = (to: string, options: RestoreBackupOptions) => logIn(to).restore(join(root, 'backup'), options);

function release(field: string, options = {}, type: t.Mixed = t.number) {
  const Item = t.intersection([t.type({ id: t.number }), t.partial({ [field]: type })]);
  return { tables: { items: table(Item as unknown as t.Type<{ id: number }>, { primaryKey: 'id', ...options }) } };
}
type Release = ReturnType<typeof release>;

const original = { id: 1, price: 5 };
const first = release('price');
const renamed = release('cost', { fields: { cost: { aliases: ['price'] } } });
const inCents = { ...renamed, migrate: { items: { 2: ({ id = 0, cost = 0 }) => ({ id, cost: cost * 100 }) } } };
const dropped = { ...release('cost'), drop: ['items.price'] };

/** Each release writes a batch and a snapshot. */
async function deploy(later: readonly Release[]): Promise<void> {
  for (const [i, one] of [first, ...later].entries()) {
    await using store = await openStore({ ...one, log: logIn('data') });
    await store.transact((tx) => tx.items.insert(i === 0 ? original : { id: i + 1 }));
    await store.saveSnapshot();
  }
  await logIn('data').updateBackup(join(root, 'backup'));
}

async function rowIn(name: string, definitions: Release): Promise<unknown> {
  await using store = await openStore({ ...definitions, log: logIn(name) });
  return store.now().items.get(1);
}

it.each([
  ['a rename and a step', [renamed, inCents], { id: 1, cost: 500 }],
  ['an alias that is left out', [renamed, release('cost')], { id: 1, cost: 5 }],
  ['a dropped name that is used again', [dropped, release('price', {}, t.string)], { id: 1 }],
])('requires `laterReleases` for a restore to a point before %s', async (_, later, row) => {
  await deploy(later);
  await expect(restore('kept', { at: 1 })).rejects.toThrow(/"keep".*"forget"/);
  await restore('kept', { at: 1, laterReleases: 'keep' });
  expect(await rowIn('kept', later[1]!)).toEqual(row);
  await restore('past', { at: 1, laterReleases: 'forget' });
  expect(await rowIn('past', first)).toEqual(original);
  const { files } = await restore('second', { at: 2, laterReleases: 'forget' });
  expect(files.filter(({ kind }) => kind === 'snapshot')).toEqual([]);
  for (const at of [0, 3]) expect(await restore(`at-${at}`, { at })).toMatchObject({ head: at });
});

it('can keep later releases when restoring to the snapshot at the start of a compacted log', async () => {
  await deploy([renamed, inCents]);
  const data = join(root, 'data');
  rmSync(
    join(
      data,
      readdirSync(data).find((name) => name.startsWith('log-'))!,
    ),
  );
  const args = ['restore', data, join(root, 'kept'), '--at', '1'];
  expect(await memoir(...args)).toMatchObject({ code: 2, err: expect.stringContaining('--later-releases') });
  expect(await memoir(...args, '--later-releases', 'keep')).toMatchObject({ code: 0 });
  expect(await rowIn('kept', inCents)).toEqual({ id: 1, cost: 500 });
});

it('refuses to keep later releases that drop data which an upgrade has to read again', async () => {
  const move = upgrade({
    name: 'move',
    from: first.tables,
    to: dropped.tables,
    run(old, tx) {
      const row = { id: 1, cost: (old.items.get(1) as typeof original).price };
      tx.items.put(row);
    },
  });
  const moved = { ...dropped, upgrades: [move] };
  await deploy([moved]);
  await expect(restore('past', { at: 1, laterReleases: 'keep' })).rejects.toThrow('has to run again');
  await restore('past', { at: 1, laterReleases: 'forget' });
  await restore('kept', { at: 2, laterReleases: 'keep' });
  for (const name of ['past', 'kept']) expect(await rowIn(name, moved)).toEqual({ id: 1, cost: 5 });
  await using store = await openStore({ ...moved, log: logIn('data') });
  await expect(store.fork({ at: 1 })).rejects.toThrow('data of items that it reads are dropped');
  expect((await store.fork({ at: 2 })).now().items.get(1)).toEqual({ id: 1, cost: 5 });
});

it('does not merge an upgrade that a fork of the past has run again', async () => {
  const { tables } = first;
  const seed = upgrade({ name: 'seed', from: tables, to: tables, run: (_old, tx) => void tx.items.put({ id: 9 }) });
  const seeded = { tables, upgrades: [seed] };
  await deploy([seeded]);
  await using store = await openStore({ ...seeded, log: logIn('data') });
  const fork = await store.fork({ at: 1 });
  fork.transact((tx) => tx.items.insert({ id: 5 }));
  expect((await store.merge(fork)).changes).toMatchObject([{ key: 5 }]);
});

it('refuses an unknown value of `laterReleases`, and the option without `at`', async () => {
  await expect(restore('past', { at: 1, laterReleases: 'all' as never })).rejects.toThrow('must be');
  await expect(restore('past', { laterReleases: 'forget' })).rejects.toThrow('needs the option at');
  expect((await memoir('restore', root, join(root, 'past'), '--later-releases', 'forget')).err).toContain('needs --at');
});
