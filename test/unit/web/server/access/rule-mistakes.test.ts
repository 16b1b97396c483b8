import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { commandOn } from '../../../../../src/entries/commands.js';
import { deskAccess, deskTables, servedDesk } from '../../../../support/servers/served-desk.js';

type Caller = ReturnType<ReturnType<typeof servedDesk>['as']>;

describe('a table without a rule', () => {
  const requests: Record<string, (ada: Caller, table: string) => Promise<Response>> = {
    'a query': (ada, from) => ada.post('query', { query: { from } }),
    'a relation': (ada, table) => ada.post('query', { query: { from: 'projects', with: { [table]: true } } }),
    'a condition': (ada, table) =>
      ada.post('query', { query: { from: 'projects', where: { $has: { [table]: true } } } }),
    'GET history': (ada, table) => ada.get(`tables/${table}/history?key=1`),
    'POST history': (ada, table) => ada.post('history', { table, key: 1 }),
    'a stream of changes': (ada, table) => ada.get(`changes?table=${table}`),
  };

  it.each(Object.entries(requests))('is reported once if %s reads it, unlike a nonexistent table', async (_, ask) => {
    const { as, errors } = servedDesk();
    const answerFor = async (table: string) => (await (await ask(as('ada'), table)).text()).replaceAll(table, '?');
    const invented = await answerFor('mombers');
    expect(errors).toEqual([]);
    expect([await answerFor('members'), await answerFor('members')]).toEqual([invented, invented]);
    expect(errors).toMatchObject([{ reason: 'RuleMissing', table: 'members', isWarning: true }]);
  });

  it('is reported if a subscription asks for it', async () => {
    const { as, errors } = servedDesk();
    await as('ada').sync([{ from: 'members' }]);
    await expect.poll(() => errors).toMatchObject([{ reason: 'RuleMissing' }]);
  });

  it('is not reported with `read: false`, nor for a query that has another mistake', async () => {
    const { as, errors } = servedDesk({ access: { ...deskAccess, members: { read: false } } });
    await as('ada').ask({ from: 'members' });
    await as('ada').ask({ from: 'tickets', where: { titel: 'a' } });
    expect(errors).toEqual([]);
  });
});

describe('a misspelt field in a rule that is a function', () => {
  it.each([
    [{ read: () => ({ autor: 'ada' }) }, /^access.notes.read.autor: there is no field "autor": use id, /],
    [{ read: true, hide: () => ['autor'] }, /^access.notes.hide.*: there is no field "autor": use id, /],
  ])('is explained once, and not to the client', async (notes, message) => {
    const { as, errors } = servedDesk({ access: { notes } });
    for (const user of ['ada', 'bob']) {
      const problem = await as(user).ask({ from: 'notes' });
      expect(problem).toMatchObject({ status: 500, code: 'DefinitionInvalid' });
      expect(JSON.stringify(problem)).not.toMatch(/autor|RuleInvalid/);
    }
    expect(errors).toMatchObject([{ reason: 'RuleInvalid', table: 'notes', message: expect.stringMatching(message) }]);
  });

  it('does not leak the intended field in the result of a command', async () => {
    const commands = { get: commandOn(deskTables)(t.null, (tx) => tx.tickets.get(1), { allow: true }) };
    const access = { tickets: { read: true, hide: () => ['costs'] } };
    const { as, errors } = servedDesk({ commands, access, hideInResults: true });
    const response = await as('ada').post('commands', { id: 'a', name: 'get', input: null });
    expect(await response.text()).not.toContain('cost');
    expect(errors).toMatchObject([{ reason: 'RuleInvalid', table: 'tickets' }]);
  });
});
