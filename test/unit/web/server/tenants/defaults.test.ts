import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { commandOn } from '../../../../../src/entries/commands.js';
import { fileLogs, openStores } from '../../../../../src/entries/stores.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import { member, serveTeams, teamTables } from '../../../../support/servers/served-teams.js';

async function openTeams() {
  const stores = await openStores({ tables: teamTables, logs: fileLogs({ dir: testFolder() }) });
  onTestFinished(() => stores.close());
  return stores;
}

describe('a server of many stores', () => {
  it('refuses a command without allow', async () => {
    const stores = await openTeams();
    const commands = { add: commandOn(teamTables)(t.string, () => undefined) };
    expect(() => serveTeams(stores, { commands })).toThrow('commands.add.allow is missing');
  });

  it('denies the past of a table whose rule does not grant it', async () => {
    const team = member(serveTeams(await openTeams(), { access: { notes: { read: true } } }).send, 'a');
    await team.add('note');
    expect(await team.notes()).toEqual(['note']);
    expect((await team.post('/query', { query: { from: 'notes' }, at: 0 })).status).toBe(403);
  });

  it.each(['edition', 'requireAllow', 'defaultPast'])('has no option %s', async (name) => {
    const stores = await openTeams();
    expect(() => serveTeams(stores, { [name]: false })).toThrow(`${name} is not an option of serve: use`);
  });
});
