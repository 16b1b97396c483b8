import { join } from 'node:path';

import { expect, it, onTestFinished } from 'vitest';

import { queryOn } from '../../../../src/entries/query.js';
import { fileLogs, openStores } from '../../../../src/entries/stores.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { member, serveTeams, teamClient, teamTables, type TeamOptions } from '../../../support/servers/served-teams.js';
import { watch } from '../../../support/servers/synced-desk.js';

const UNNAMED = { status: 409, reason: 'ClientTooOld', path: 'store' };

async function setUp(options: TeamOptions = {}) {
  const dir = testFolder();
  const stores = await openStores({ tables: teamTables, logs: fileLogs({ dir: join(dir, 'teams') }) });
  onTestFinished(() => stores.close());
  return { stores, copy: join(dir, 'copy'), ...serveTeams(stores, options) };
}

it.each(['', '/teams/a'])(
  'refuses each request of a client without store at "%s", which keeps its queue',
  async (at) => {
    const { sendTo } = await setUp({ prefix: at.replace(/a$/, '{store}') });
    const send = sendTo(`http://localhost${at}`);
    await member(send, 'a').add('plain');
    const errors: unknown[] = [];
    const statuses: number[] = [];
    const recording: typeof send = async (path, init) => {
      const response = await send(path, init);
      if (path === '/commands') statuses.push(response.status);
      return response;
    };
    const { client, shown } = teamClient(recording, undefined, () => 'a', { onError: errors.push.bind(errors) });
    client.run('add', 'queued').catch(() => {});
    const history = watch(client.history('notes', 'plain'));
    const query = queryOn({ notes: teamTables.notes })('notes');
    await expect(client.query(query)).rejects.toMatchObject({ problem: UNNAMED });
    await expect.poll(() => statuses.slice(0, 3)).toEqual([409, 409, 409]);
    expect(client.status).toMatchObject({ needs: 'reload', problem: UNNAMED, waiting: [{ input: 'queued' }] });
    expect([shown.ids, history.last().value, await member(send, 'a').notes()]).toEqual([['queued'], [], ['plain']]);
    expect(errors).toMatchObject([{ message: expect.stringContaining('connect({ url, store') }]);
  },
);

it.each([
  ['/history', { table: 'notes', key: ['x'], definitions: {} }],
  ['/commands', { client: 'c', lineage: 'l', commands: [{ sequence: 1, name: 'memoir.confirm', input: null }] }],
])('refuses what an older client sends to %s without a store', async (path, body) => {
  const { send } = await setUp();
  expect(await (await member(send, 'a').post(path, body)).json()).toMatchObject(UNNAMED);
});

it('neither shows nor writes the store that its user selects later', async () => {
  const { send, handler } = await setUp();
  await member(send, 'b').add('of b');
  let team = 'a';
  const { client, shown } = teamClient(send, 'a', () => team);
  await client.run('add', 'first');
  team = 'b';
  handler.disconnect('ada');
  client.run('add', 'for a').catch(() => {});
  await expect.poll(() => client.status.problem?.reason).toBe('StoreChanged');
  expect([shown.ids, await member(send, 'b').notes()]).toEqual([['first', 'for a'], ['of b']]);
});

it('does not create a deleted store again, and sends its commands once that is imported', async () => {
  const { stores, copy, send, handler, errors } = await setUp({ createStore: true });
  const { client } = teamClient(send, 'a');
  await client.run('add', 'first');
  await stores.export('a', copy);
  await stores.delete('a');
  const queued = client.run('add', 'second');
  await expect.poll(() => client.status.noStore).toBe('missing');
  const reading = handler.readAs({ id: 'ada', team: 'a' }, queryOn({ notes: teamTables.notes })('notes'));
  await expect(reading).rejects.toMatchObject({ reason: 'StoreDeleted' });
  expect([await stores.has('a'), errors]).toEqual([false, []]);
  await stores.import('a', copy);
  client.reconnect();
  await queued;
  expect(await member(send, 'a').notes()).toEqual(['first', 'second']);
});
