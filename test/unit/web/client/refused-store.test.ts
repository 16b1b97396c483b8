import { join } from 'node:path';

import { expect, it, onTestFinished } from 'vitest';

import { queryOn } from '../../../../src/entries/query.js';
import { fileLogs, openStores } from '../../../../src/entries/stores.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { serveTeams, teamClient, teamTables, type Send } from '../../../support/servers/served-teams.js';
import { watch } from '../../../support/servers/synced-desk.js';

/** A client that shows the note `first` of the store `a`. */
async function setUp(link = (send: Send): Send => send) {
  const dir = testFolder();
  const stores = await openStores({ tables: teamTables, logs: fileLogs({ dir: join(dir, 'teams') }) });
  onTestFinished(() => stores.close());
  await stores.create('a');
  const session = { isMember: true };
  const { send } = serveTeams(stores, {
    createStore: false,
    storeOf: (_, user) => (session.isMember ? user.team : undefined),
  });
  const { client, shown } = teamClient(link(send), 'a', () => 'a', { onError() {} });
  await client.run('add', 'first');
  return { stores, copy: join(dir, 'copy'), session, client, shown };
}

it('deletes the rows of a deleted store, and keeps trying', async () => {
  const { stores, copy, client, shown } = await setUp();
  await stores.create('empty');
  await stores.export('empty', copy);
  const history = watch(client.history('notes', 'first'));
  await expect.poll(() => history.last().value).toHaveLength(1);
  await stores.delete('a');
  await expect.poll(() => client.status.noStore).toBe('missing');
  expect(client.status).toMatchObject({ connection: 'offline', needs: undefined, position: undefined });
  expect([shown.ids, history.last()]).toEqual([[], { value: [], isLoading: true, hasMore: false }]);
  expect(client.peek(queryOn({ notes: teamTables.notes })('notes'))).toEqual({ value: [], isLoading: true });
  const queued = client.run('add', 'second');
  expect([shown.ids, client.status.waiting.length]).toEqual([['second'], 1]);
  await stores.import('a', copy);
  await queued;
  expect([shown.ids, 'noStore' in client.status, history.error]).toEqual([['second'], false, undefined]);
});

it('learns from a refused command that its user has lost the store, and gets the rows again later', async () => {
  const { session, client, shown } = await setUp();
  session.isMember = false;
  const queued = client.run('add', 'second');
  await expect.poll(() => client.status.noStore).toBe('forbidden');
  expect(shown.ids).toEqual(['second']);
  session.isMember = true;
  await queued;
  expect([shown.ids, client.status.noStore]).toEqual([['first', 'second'], undefined]);
});

it.each([
  [403, 'text/html'],
  [404, 'text/html'],
  [403, 'application/problem+json'],
  [404, 'application/problem+json'],
])("deletes nothing after a proxy's %i as %s", async (status, type) => {
  let isRefused = false;
  const refusal = () => new Response(JSON.stringify({ status }), { status, headers: { 'content-type': type } });
  const { client, shown } = await setUp((send) => async (path, init) => (isRefused ? refusal() : send(path, init)));
  isRefused = true;
  client.reconnect();
  await expect.poll(() => client.status.problem?.status).toBe(status);
  expect([shown.ids, client.status.noStore]).toEqual([['first'], undefined]);
});
