import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { projection } from '../../../../src/entries/index.js';
import { put, releaseFolder, rowsOf, rowsWith, text } from '../../../support/stores/releases.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();
allowWarnings('NameSuspicious');

const users = (fields: z.ZodRawShape, renames: Record<string, string> = {}) => {
  const options = Object.entries(renames).map(([name, alias]) => [name, { aliases: [alias] }] as const);
  return { tables: { users: rowsWith(fields, { fields: Object.fromEntries(options) }) } };
};
const refusal = (words: string) => ({ code: 'SchemaIncompatible', message: expect.stringContaining(words) as unknown });

describe('a name that is freed and then reused', () => {
  const [first, row] = [users({ x: text, y: text }), { id: 'a', x: 'X', y: 'Y' }];

  it.each([false, true])('refers to the right field in each release; snapshots: %s', async (snapshots) => {
    const { run } = releaseFolder(snapshots);
    await run(first, put('users', row));
    await run(users({ y: text, z: text }, { y: 'x', z: 'y' }), put('users', { id: 'b', y: '1', z: '2' }));
    expect(await run(first, rowsOf('users'))).toEqual([row, { id: 'b', x: '1', y: '2' }]);
    const rows = [
      { id: 'a', y: 'X', z: 'Y' },
      { id: 'b', y: '1', z: '2' },
    ];
    expect(await run(users({ y: text, z: text, v: text }, { y: 'x', z: 'y' }), rowsOf('users'))).toEqual(rows);
    expect(await run(users({ y: text, z: text, w: text }), rowsOf('users'))).toEqual(rows);
  });

  it('is refused in a swap that leaves the schema as it was', async () => {
    const { run } = releaseFolder();
    await run(first, put('users', row));
    await expect(run(users({ x: text, y: text }, { x: 'y', y: 'x' }))).rejects.toMatchObject(refusal('swap'));
    expect(await run(first, rowsOf('users'))).toEqual([row]);
  });

  it('loses its old values if the same release drops it', async () => {
    const { run } = releaseFolder();
    await run(first, put('users', row, { id: 'b', y: 'old' }));
    const second = { ...users({ y: text }, { y: 'x' }), drop: ['users.y'] };
    expect(await run(second, rowsOf('users'))).toEqual([{ id: 'a', y: 'X' }, { id: 'b' }]);
    expect(await run(second, rowsOf('users'))).toEqual([{ id: 'a', y: 'X' }, { id: 'b' }]);
  });

  it('can be that of a table', async () => {
    const { run } = releaseFolder();
    await run({ tables: { x: rowsWith(), y: rowsWith() } }, put('x', { id: 'of x' }), put('y', { id: 'of y' }));
    const tables = { y: rowsWith({}, { aliases: ['x'] }), z: rowsWith({}, { aliases: ['y'] }) };
    expect(await run({ tables }, rowsOf('y'))).toEqual([{ id: 'of x' }]);
    expect(await run({ tables }, rowsOf('z'))).toEqual([{ id: 'of y' }]);
  });

  it('does not swap two tables that have been aliases of each other since the log was created', async () => {
    const { run } = releaseFolder();
    const tables = { x: rowsWith({}, { aliases: ['y'] }), y: rowsWith({}, { aliases: ['x'] }) };
    await run({ tables }, put('x', { id: 'of x' }));
    expect(await run({ tables: { ...tables, z: rowsWith() } }, rowsOf('x'))).toEqual([{ id: 'of x' }]);
  });

  it('causes no conflict if two fields have been aliases of each other since the log was created', async () => {
    const { run } = releaseFolder();
    const swap = { x: 'y', y: 'x' };
    await run(users({ x: text, y: text }, swap), put('users', row));
    expect(await run(users({ x: text, y: text, z: text }, swap), rowsOf('users'))).toEqual([row]);
  });
});

describe('a merge of two tables is refused if they differ in', () => {
  const withRole = (role: string) => rowsWith({ role: text }, { fields: { role: { default: role } } });
  const plain = rowsWith({ role: text });
  it.each([
    ['steps', { tables: { a: plain, b: plain }, migrate: { a: { 2: (row: object) => row } } }],
    ['the default of role', { tables: { a: withRole('admin'), b: withRole('guest') } }],
    ['the drop of role', { tables: { a: plain, b: rowsWith() }, drop: ['b.role'] }],
  ])('%s', async (words, second) => {
    const { run } = releaseFolder();
    await run({ tables: { a: plain, b: plain } }, put('b', { id: '1' }));
    await run(second);
    const merged = { ...second, tables: { a: rowsWith({ role: text }, { aliases: ['b'] }) } };
    await expect(run(merged)).rejects.toMatchObject(refusal(words));
  });
});

it('does not fill an omitted field with its default after a rollback to before a drop', async () => {
  const { run } = releaseFolder();
  const first = {
    tables: {
      users: rowsWith({ home: z.object({ zip: text }).optional() }, { fields: { 'home.zip': { default: '-' } } }),
    },
  };
  await run(first, put('users', { id: 'a' }));
  await run({ ...users({}), drop: ['users.home'] });
  await run(first, put('users', { id: 'a', home: {} }));
  expect(await run(first, rowsOf('users'))).toEqual([{ id: 'a', home: {} }]);
});

it('builds a projection again after going back to before the drop of its source', async () => {
  const { run } = releaseFolder();
  const jobs = rowsWith();
  const mirror = projection({
    name: 'mirror',
    version: 1,
    sources: { jobs },
    tables: { mirror: rowsWith() },
    on: { changes: { jobs: (tx, { key }) => void tx.mirror.put({ id: key }) } },
  });
  const first = { tables: { other: rowsWith(), jobs }, projections: [mirror] };
  expect(await run(first, put('jobs', { id: 'a' }), rowsOf('mirror'))).toHaveLength(1);
  await run({ drop: ['jobs'] });
  expect(await run(first, rowsOf('mirror'))).toEqual([]);
  expect(await run(first, (store) => store.head)).toBe(2);
});

it('refuses to turn an object with a renamed field into plain data', async () => {
  const { run } = releaseFolder();
  await run(users({ look: z.object({ colour: text }) }), put('users', { id: 'a', look: { colour: 'red' } }));
  await run(users({ look: z.object({ color: text }) }, { 'look.color': 'colour' }));
  await expect(run(users({ look: z.looseObject({ color: text }) }))).rejects.toMatchObject(refusal('plain data'));
});

it('prefers a written value to the default that a snapshot has for its new name', async () => {
  const { run } = releaseFolder(true);
  await run(users({ name: text }), put('users', { id: 'a', name: 'Ada' }));
  await run({ tables: { users: rowsWith({ title: text }, { fields: { title: { default: '' } } }) } });
  expect(await run(users({ title: text }, { title: 'name' }), rowsOf('users'))).toEqual([{ id: 'a', title: 'Ada' }]);
});

it('prefers the renamed field to the stale values of a removed one with its new name', async () => {
  const { run } = releaseFolder();
  await run(users({ title: text, name: text }), put('users', { id: 'a', title: 'stale', name: 'old' }));
  await run(users({ name: text }), put('users', { id: 'a', name: 'new' }));
  expect(await run(users({ title: text }, { title: 'name' }), rowsOf('users'))).toEqual([{ id: 'a', title: 'new' }]);
});

it('allows a rollback after a field is renamed to a name that another branch of its union uses', async () => {
  const { run } = releaseFolder();
  const pay = (name: string) =>
    z.union([
      z.object({ by: z.literal('card'), [name]: z.string() }),
      z.object({ by: z.literal('bank'), ref: z.string() }),
    ]);
  const [first, row] = [users({ pay: pay('no') }), { id: 'a', pay: { by: 'card', no: '1' } }];
  await run(first, put('users', row));
  await run(users({ pay: pay('ref') }, { 'pay.ref': 'no' }), put('users', { id: 'b', pay: { by: 'card', ref: '2' } }));
  expect(await run(first, rowsOf('users'))).toEqual([row, { id: 'b', pay: { by: 'card', no: '2' } }]);
});

it('does not mistake a field named x#2 for the second use of the name x', async () => {
  const { run } = releaseFolder();
  const both = users({ x: text, 'x#2': text });
  await run(both, put('users', { id: 'a', x: 'dropped', 'x#2': 'kept' }));
  await run({ ...users({ 'x#2': text }), drop: ['users.x'] });
  expect(await run(both, rowsOf('users'))).toEqual([{ id: 'a', 'x#2': 'kept' }]);
});
