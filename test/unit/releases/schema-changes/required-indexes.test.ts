import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { openStore, planRelease, readSnapshot, table } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { put, releaseFolder, rowsWith, text } from '../../../support/stores/releases.js';

const User = z.object({ id: z.string(), mail: z.string().nullish(), tags: z.array(z.string()).optional() });
type User = z.infer<typeof User>;

const unique = (more: object = {}) => ({ byMail: { on: ['mail'], unique: true, sparse: true, ...more } });
const usersWith = (indexes: object = {}) => table(User, { primaryKey: 'id', indexes: indexes as Record<never, never> });
const violation = { code: 'UniqueViolation', table: 'users', index: 'byMail' };

function newLog() {
  const medium = new BlockMedium();
  const logOf = (connect = () => medium.openErasable()) =>
    sharedLog(() => Promise.resolve(connect()), { name: 'test', writers: 'many' });
  const open = async (users = usersWith(), log = logOf()) => {
    const store = await openStore({ tables: { users }, log, retain: 'all' });
    onTestFinished(() => store.close());
    return Object.assign(store, { add: (row: User) => store.transact((tx) => tx.users.put(row)) });
  };
  return { medium, logOf, open };
}

describe('an older release during a rolling deploy', () => {
  it('cannot write a duplicate under the unique index of the newer one', async () => {
    const { open } = newLog();
    const older = await open(usersWith({ byMail: { on: ['mail'], sparse: true } }));
    await older.add({ id: 'a', mail: 'ada' });
    const newer = await open(usersWith(unique()));
    await expect(older.add({ id: 'b', mail: 'ada' })).rejects.toMatchObject(violation);
    await newer.add({ id: 'b', mail: 'bob' });
    await expect(older.add({ id: 'a', mail: 'bob' })).rejects.toMatchObject(violation);
    const later = older.transactAsync((tx) => Promise.resolve(tx.users.put({ id: 'c', mail: 'bob' })));
    await expect(later).rejects.toMatchObject(violation);
    await newer.transact((tx) => tx.users.delete('b'));
    await older.add({ id: 'a', mail: 'bob' });
    await older.add({ id: 'c', mail: 'ada' });
    older.check();
    expect(older.stats().builds).toEqual([]);
    expect((await open(usersWith(unique()))).now().users.size).toBe(2);
  });

  it.each<[string, object, Partial<User>, Partial<User>, boolean]>([
    ['no value', unique(), {}, {}, true],
    ['null', unique(), { mail: null }, { mail: null }, false],
    ["null under `sparse: 'null'`", unique({ sparse: 'null' }), { mail: null }, { mail: null }, true],
    ['another case', unique(), { mail: 'ada' }, { mail: 'Ada' }, true],
    ['another case under `lower`', unique({ lower: true }), { mail: 'ada' }, { mail: 'Ada' }, false],
    ['one of two fields', unique({ on: ['mail', 'id'] }), { mail: 'ada' }, { mail: 'ada' }, true],
    ['an item', { tag: { each: 'tags', unique: true, sparse: true } }, { tags: ['x', 'y'] }, { tags: ['y'] }, false],
    ['a row that `where` excludes', unique({ where: () => false }), { mail: 'ada' }, { mail: 'ada' }, true],
  ])('treats %s as the newer one does', async (_, indexes, first, second, isAccepted) => {
    const { open } = newLog();
    const older = await open();
    await open(usersWith(indexes));
    await older.add({ id: 'a', ...first });
    const [outcome] = await Promise.allSettled([older.add({ id: 'b', ...second })]);
    expect(outcome).toMatchObject(isAccepted ? { status: 'fulfilled' } : { reason: { code: 'UniqueViolation' } });
  });

  it('finds the field of the index under its older name', async () => {
    const { open } = newLog();
    const older = await open();
    await older.add({ id: 'a', mail: 'ada' });
    const options = { fields: { email: { aliases: ['mail'] } }, indexes: unique({ on: ['email'] }) };
    await open(rowsWith({ email: User.shape.mail, tags: User.shape.tags }, options));
    await expect(older.add({ id: 'b', mail: 'ada' })).rejects.toMatchObject(violation);
  });

  it('follows a rollback, and the next deploy, whichever release has written last', async () => {
    const { open } = newLog();
    const older = await open();
    const newer = await open(usersWith(unique()));
    await older.add({ id: 'a', mail: 'ada' });
    const rolledBack = await open();
    await newer.add({ id: 'n', mail: 'nina' });
    for (const store of [older, rolledBack]) {
      await store.add({ id: 'b', mail: 'ada' });
      await store.transact((tx) => tx.users.delete('b'));
    }
    await newer.add({ id: 'o', mail: 'otto' });
    await open(usersWith(unique()));
    for (const store of [older, rolledBack])
      await expect(store.add({ id: 'b', mail: 'ada' })).rejects.toMatchObject(violation);
  });

  it.each(['older', 'newer'] as const)('keeps the index when the %s one erases or restores', async (name) => {
    const { open } = newLog();
    const stores = { older: await open(), newer: await open(usersWith(unique())) };
    await stores.older.add({ id: 'a', mail: 'ada' });
    await stores.older.add({ id: 'gone', mail: 'gone@example.org' });
    await stores[name].erase({ table: 'users', key: 'gone' });
    await stores.older.sync();
    await expect(stores.older.add({ id: 'b', mail: 'ada' })).rejects.toMatchObject(violation);
    await stores[name].restore(await readSnapshot(await stores[name].snapshot().toBytes()));
    await stores.older.sync();
    await expect(stores.older.add({ id: 'b', mail: 'ada' })).rejects.toMatchObject(violation);
  });

  it('keeps the newer one from opening if a duplicate arrives before that one is recorded', async () => {
    const { medium, logOf, open } = newLog();
    const older = await open();
    await older.add({ id: 'a', mail: 'ada' });
    const connection = medium.openErasable();
    const append = connection.append.bind(connection);
    let duplicate: Promise<unknown> | undefined;
    connection.append = async (...args) => {
      await (duplicate ??= older.add({ id: 'b', mail: 'ada' }));
      return append(...args);
    };
    const log = logOf(() => connection);
    await expect(open(usersWith(unique()), log)).rejects.toMatchObject(violation);
    await older.add({ id: 'c', mail: 'ada' });
  });
});

it.each<[string, string, object]>([
  ['limited', 'on fields that both releases have', unique({ lower: true })],
  ['unsafe', 'with `where`', unique({ where: () => true })],
  ['unsafe', 'with `by`', { byMail: { by: ({ id }: User) => [id], unique: true } }],
  ['unsafe', 'with a field that the older release lacks', unique({ on: ['mail', 'team'] })],
])('says in the plan that overlapping is %s for a unique index %s', async (overlapping, _, indexes) => {
  const { run, log } = releaseFolder();
  await run({ tables: { users: rowsWith({ mail: text }) } }, put('users', { id: 'a' }));
  const tables = { users: rowsWith({ mail: text, team: text }, { indexes }) };
  expect(await planRelease({ tables, log })).toMatchObject({ problems: [], goingBack: 'limited', overlapping });
});
