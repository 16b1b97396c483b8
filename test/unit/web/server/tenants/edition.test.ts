import { expect, it, onTestFinished } from 'vitest';

import { fileLogs, openStores } from '../../../../../src/entries/stores.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import { member, serveTeams, teamTables } from '../../../../support/servers/served-teams.js';

it('a server takes the edition from its stores', async () => {
  const stores = await openStores({ edition: 2027, tables: teamTables, logs: fileLogs({ dir: testFolder() }) });
  onTestFinished(() => stores.close());
  expect(() => serveTeams(stores)).toThrow('commands.add.allow is missing');
  const team = member(serveTeams(stores, { requireAllow: false }).send, 'a');
  await team.add('note');
  expect(await team.notes()).toEqual(['note']);
  expect((await team.post('/query', { query: { from: 'notes' }, at: 0 })).status).toBe(403);
});
