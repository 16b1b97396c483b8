import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { put, releaseFolder, rowsOf, rowsWith, text } from '../../../support/releases.js';

const users = (fields: z.ZodRawShape, renames: Record<string, string> = {}) => {
  const options = Object.entries(renames).map(([name, alias]) => [name, { aliases: [alias] }] as const);
  return { tables: { users: rowsWith(fields, { fields: Object.fromEntries(options) }) } };
};
const refusal = { code: 'SchemaIncompatible', message: expect.stringContaining('at once') as unknown };

describe('a name that is given up and taken over at once', () => {
  it.each([
    ['in a chain of renames', users({ y: text, z: text }, { y: 'x', z: 'y' })],
    ['in a swap', users({ x: text, y: text }, { x: 'y', y: 'x' })],
  ])('is refused %s', async (_, second) => {
    const { run } = releaseFolder();
    const [first, row] = [users({ x: text, y: text }), { id: 'a', x: 'X', y: 'Y' }];
    await run(first, put('users', row));
    await expect(run(second)).rejects.toMatchObject(refusal);
    expect(await run(first, rowsOf('users'))).toEqual([row]);
  });

  it('is refused for tables', async () => {
    const { run } = releaseFolder();
    await run({ tables: { x: rowsWith(), y: rowsWith() } }, put('x', { id: 'a' }));
    const tables = { y: rowsWith({}, { aliases: ['x'] }), z: rowsWith({}, { aliases: ['y'] }) };
    await expect(run({ tables })).rejects.toMatchObject(refusal);
  });

  it('is no conflict on a log that has begun with these aliases', async () => {
    const { run } = releaseFolder();
    const [swap, row] = [
      { x: 'y', y: 'x' },
      { id: 'a', x: 'X', y: 'Y' },
    ];
    await run(users({ x: text, y: text }, swap), put('users', row));
    expect(await run(users({ x: text, y: text, z: text }, swap), rowsOf('users'))).toEqual([row]);
  });
});

it('prefers the renamed field to the stale values of a removed one with its new name', async () => {
  const { run } = releaseFolder();
  await run(users({ title: text, name: text }), put('users', { id: 'a', title: 'stale', name: 'old' }));
  await run(users({ name: text }), put('users', { id: 'a', name: 'new' }));
  expect(await run(users({ title: text }, { title: 'name' }), rowsOf('users'))).toEqual([{ id: 'a', title: 'new' }]);
});

it('goes back after a field has got the name that it has in another branch of a union', async () => {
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

it('does not take a name with a number for a later use of another', async () => {
  const { run } = releaseFolder();
  const both = users({ x: text, 'x#2': text });
  await run(both, put('users', { id: 'a', x: 'dropped', 'x#2': 'kept' }));
  await run({ ...users({ 'x#2': text }), drop: ['users.x'] });
  expect(await run(both, rowsOf('users'))).toEqual([{ id: 'a', 'x#2': 'kept' }]);
});
