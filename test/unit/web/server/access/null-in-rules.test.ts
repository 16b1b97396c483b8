import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { createStore, table } from '../../../../../src/entries/index.js';
import { param, queryOn } from '../../../../../src/entries/query.js';
import { serve, type AccessRules } from '../../../../../src/entries/server.js';

const team = z.string().nullable();
const people = table(z.object({ id: z.string(), team }), { primaryKey: 'id' });
const notes = table(z.object({ id: z.string(), by: z.string(), team, teams: z.array(team) }), {
  primaryKey: 'id',
  references: { author: { fields: ['by'], to: () => people } },
});
const tables = { people, notes };
const query = queryOn(tables);

type Member = { readonly id: string; readonly team: string | null };
type Read = NonNullable<AccessRules<typeof tables, Member>['notes']>['read'];

function setUp(read: Read) {
  const store = createStore({ tables });
  store.transact((tx) => {
    for (const [id, own] of [['private', null] as const, ['shared', 'north'] as const]) {
      tx.people.insert({ id, team: own });
      tx.notes.insert({ id, by: id, team: own, teams: [own] });
    }
  });
  const errors: unknown[] = [];
  const authenticate = (): { user: Member } => ({ user: { id: 'new', team: null } });
  const handler = serve(store, { authenticate, access: { notes: { read } }, onError: (error) => errors.push(error) });
  onTestFinished(() => handler.close());
  const idsFor = async (own: string | null) =>
    (await handler.readAs({ id: 'bob', team: own }, query('notes'))).map(({ id }) => id);
  return { store, handler, errors, idsFor };
}

describe('null in the result of a rule function', () => {
  it.each<[string, Read]>([
    ['team', (user) => ({ team: user.team })],
    ['team.eq', (user) => ({ team: { eq: user.team } })],
    ['team.in.1', (user) => ({ team: { in: ['all', user.team] } })],
    ['$or.1.team', (user) => ({ $or: [{ by: user.id }, { team: user.team }] })],
    ['$not.team.ne', (user) => ({ $not: { team: { ne: user.team } } })],
    ['teams.some', (user) => ({ teams: { some: user.team } })],
    ['author.team', (user) => ({ 'author.team': user.team })],
    ['$has.author.team', (user) => ({ $has: { author: { team: user.team } } })],
  ])('is refused at %s', async (path, read) => {
    const { handler, errors, idsFor } = setUp(read);
    expect(await idsFor('north')).toEqual(['shared']);
    await expect(idsFor(null)).rejects.toMatchObject({ code: 'DefinitionInvalid' });
    const body = JSON.stringify({ query: { from: 'notes' } });
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
    expect((await handler(new Request('http://app.test/query', init))).status).toBe(500);
    expect(errors).toMatchObject([{ reason: 'RuleInvalid', message: expect.stringContaining('{ isNull: true }') }]);
    expect(String(errors[0])).toContain(`access.notes.read.${path}: is null`);
  });

  it.each<[Read, string]>([
    [{ team: null }, 'private'],
    [() => ({ team: { isNull: true } }), 'private'],
    [() => ({ team: { isNull: false } }), 'shared'],
    [() => ({ 'author.team': { isNull: true } }), 'private'],
    [() => ({ teams: { some: { isNull: true } } }), 'private'],
  ])('is not needed for a constant rule, or with isNull (%#)', async (read, id) => {
    expect(await setUp(read).idsFor(null)).toEqual([id]);
  });
});

it('isNull works in any query, takes a parameter, and needs a field that can be null', () => {
  const db = setUp(true).store.now();
  const byTeam = query('notes', { where: { team: { isNull: param('lacksTeam') } }, select: ['id'] });
  expect(byTeam({ lacksTeam: true })(db)).toEqual([{ id: 'private' }]);
  expect(byTeam({ lacksTeam: false })(db)).toEqual([{ id: 'shared' }]);
  expect(() => query('notes', { where: { by: { isNull: true } } })).toThrow('must be of the type string');
});
