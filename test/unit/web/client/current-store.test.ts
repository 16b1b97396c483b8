import { join } from 'node:path';

import { expect, it, onTestFinished } from 'vitest';

import { queryOn } from '../../../../src/entries/query.js';
import { fileLogs, openStores } from '../../../../src/entries/stores.js';
import { collectWarnings } from '../../../support/assertions/warnings.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { member, serveTeams, teamClient, teamTables, type Send } from '../../../support/servers/served-teams.js';

/** A client without `store`, whose user is in the team `ä` at first. */
async function setUp(link = (send: Send): Send => send) {
  const dir = testFolder();
  const stores = await openStores({ tables: teamTables, logs: fileLogs({ dir: join(dir, 'teams') }) });
  onTestFinished(() => stores.close());
  const { send } = serveTeams(stores);
  const session = { team: 'ä' };
  const { onError, warnings } = collectWarnings();
  const { client, shown } = teamClient(link(send), undefined, () => session.team, { onError });
  const notes = () => Promise.all(['ä', 'b'].map((team) => member(send, team).notes()));
  const switchTo = (team: string): void => {
    session.team = team;
    client.reconnect();
  };
  return { stores, dir, client, shown, session, notes, switchTo, warnings };
}

it('holds a command while its user is in another store, and sends it when she is back', async () => {
  const { client, shown, notes, switchTo, warnings } = await setUp();
  await client.run('add', 'a1');
  client.disconnect();
  const held = client.run('add', 'a2');
  switchTo('b');
  await expect.poll(() => shown.ids).toEqual([]);
  await client.run('add', 'b1');
  expect([await notes(), shown.ids]).toEqual([[['a1'], ['b1']], ['b1']]);
  expect(client.status.waiting).toMatchObject([{ input: 'a2', needsServer: expect.stringContaining('the store ä') }]);
  switchTo('ä');
  await held;
  await client.run('add', 'a3');
  expect([await notes(), shown.ids]).toEqual([
    [['a1', 'a2', 'a3'], ['b1']],
    ['a1', 'a2', 'a3'],
  ]);
  expect(await warnings()).toMatchObject([{ reason: 'CommandsHeld', isWarning: true }]);
});

it('detects from a refused command that its user has switched stores, and does not ask for a login', async () => {
  const { client, shown, session, notes } = await setUp();
  const needs = new Set<unknown>();
  client.statusChanges().subscribe((status) => needs.add(status.needs));
  await client.run('add', 'a1');
  session.team = 'b';
  client.run('add', 'a2').catch(() => {});
  await expect.poll(() => shown.ids).toEqual([]);
  await client.run('add', 'b1');
  expect([await notes(), [...needs]]).toEqual([[['a1'], ['b1']], [undefined]]);
});

it('binds queued commands to the first store that answers, even before any state is synced from it', async () => {
  let hasSync = false;
  const { client, notes, switchTo } = await setUp(
    (send) => (path, init) => (hasSync || path !== '/sync' ? send(path, init) : new Promise(() => {})),
  );
  client.run('add', 'a1').catch(() => {});
  await expect.poll(() => client.status.waiting).toEqual([]);
  client.disconnect();
  client.run('add', 'a2').catch(() => {});
  hasSync = true;
  switchTo('b');
  await expect.poll(() => client.status.connection).toBe('online');
  await client.run('add', 'b1');
  expect(await notes()).toEqual([['a1'], ['b1']]);
});

it('treats a store with the same name but another lineage as the same store', async () => {
  const { stores, client, notes, warnings } = await setUp();
  await client.run('add', 'a1');
  client.disconnect();
  const waiting = client.run('add', 'a2');
  await stores.delete('ä');
  client.reconnect();
  await waiting;
  expect([await notes(), await warnings()]).toEqual([[['a2'], []], []]);
});

it('distinguishes a store from its copy, which has the same lineage and a lower offset', async () => {
  const { stores, dir, client, shown, notes, switchTo } = await setUp();
  await client.run('add', 'both');
  await stores.export('ä', join(dir, 'copy'));
  await stores.import('b', join(dir, 'copy'));
  for (const id of ['a1', 'a2']) await client.run('add', id);
  client.disconnect();
  client.run('add', 'a3').catch(() => {});
  switchTo('b');
  await expect.poll(() => shown.ids).toEqual(['both']);
  expect(await notes()).toEqual([['a1', 'a2', 'both'], ['both']]);
});

it('switches to the new store of its user when a query is answered from that store', async () => {
  const { client, shown, session, notes, warnings } = await setUp();
  await client.run('add', 'a1');
  session.team = 'b';
  await client.query(queryOn({ notes: teamTables.notes })('notes'));
  await client.run('add', 'b1');
  expect([await notes(), shown.ids, await warnings()]).toEqual([[['a1'], ['b1']], ['b1'], []]);
});

it("relies on the server to refuse a command for another store if it knows only that store's lineage", async () => {
  let isOld = true;
  let hasSync = true;
  const statuses: number[] = [];
  const { client, notes, switchTo } = await setUp((send) => async (path, init) => {
    if (!hasSync && path === '/sync') return new Promise(() => {});
    const response = await send(path, init);
    if (isOld) response.headers.delete('memoir-store');
    else statuses.push(response.status);
    return response;
  });
  await client.run('add', 'a1');
  client.disconnect();
  const held = client.run('add', 'a2');
  isOld = hasSync = false;
  switchTo('b');
  await expect.poll(() => statuses).toEqual([409]);
  hasSync = true;
  switchTo('ä');
  await held;
  expect(await notes()).toEqual([['a1', 'a2'], []]);
});
