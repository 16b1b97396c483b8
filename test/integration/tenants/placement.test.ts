import { randomUUID } from 'node:crypto';

import { postgresLogs } from 'memoir/stores/postgres';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { HOSTING, type Hold, type Hosting } from '../../../src/tenants/hosting.js';
import { PostgresServer, sql } from '../../support/databases/postgres-server.js';
import { openTeams, until } from '../../support/stores/teams.js';

let server: PostgresServer;
beforeAll(async () => {
  server = await PostgresServer.start();
});
afterAll(() => server.stop());

/** Nothing connects to the addresses. */
async function twoProcesses(ofA = {}, ofB = {}) {
  const name = randomUUID();
  const at = (path: string) =>
    postgresLogs({ connectionString: server.url, name, address: `http://localhost/${path}` });
  return { name, a: await openTeams(at('a'), ofA), b: await openTeams(at('b'), ofB) };
}

async function placeOf(teams: object, name: string): Promise<string> {
  const found = await (teams as { [HOSTING]: Hosting })[HOSTING].reach(name, { create: true, forwarding: 'anywhere' });
  if ('address' in found) return found.address.at(-1)!;
  found.release();
  return 'here';
}

it('gives each store one owner when two processes ask at once', async () => {
  const { a, b } = await twoProcesses();
  for (const name of 'stuvw') {
    const places = await Promise.all([a, b].map(({ teams }) => placeOf(teams, name)));
    expect(['here,a', 'b,here']).toContain(places.join());
  }
});

it('a full process routes new stores to another process, and a closed one routes all stores there', async () => {
  const { a } = await twoProcesses({ openMax: 1 });
  await a.add('first', '1');
  await until(async () => expect(await placeOf(a.teams, randomUUID())).toBe('b'));
  await a.teams.close();
  expect(await placeOf(a.teams, 'first')).toBe('b');
});

it('lets a non-owner read and write a store, and runs effects in the owner until the owner closes', async () => {
  const { a, b } = await twoProcesses();
  await a.add('s', '1');
  using guest = (await b.teams.hold('s')) as unknown as Hold;
  await a.add('s', '2');
  expect([await b.ids('s'), guest.isOwner]).toEqual([['1', '2'], false]);
  await b.emit('s', 'early');
  await guest.store.effects.idle();
  await a.teams.close();
  await b.emit('s', 'late');
  await guest.store.effects.idle();
  expect([a.delivered, b.delivered, guest.isOwner]).toEqual([['s early'], ['s late'], true]);
});

it('fires the timer that a guest has set after the owner has closed the store', async () => {
  const { a, b } = await twoProcesses({ idleMs: 0 }, { wake: false });
  const owner = await a.teams.hold('s', { create: true });
  await b.teams.use('s', async () => {
    owner.release();
    await b.remind('s', 't', 2000);
  });
  await b.teams.close();
  await until(() => expect(a.delivered).toEqual(['s t']));
});

it('deletes all rows of a store that another process has open', async () => {
  const { a, b, name } = await twoProcesses();
  await a.add('s', '1');
  const hold = await a.teams.hold('s');
  await hold.store.saveSnapshot();
  hold.signal.addEventListener('abort', hold.release);
  const rows = `select log from (select log from memoir_blocks union all select log from memoir_values
    union all select log from memoir_stores) logs where starts_with(log, $1) and log <> $1 || '/releases'`;
  expect((await sql(server.url, rows, [name])).length).toBeGreaterThan(3);
  await b.teams.delete('s');
  expect([await sql(server.url, rows, [name]), a.errors]).toEqual([[[`${name}/tombstones`]], []]);
  await expect(a.ids('s')).rejects.toMatchObject({ reason: 'StoreNotFound' });
  await expect(a.teams.create('s')).rejects.toMatchObject({ reason: 'StoreDeleted' });
});

it('does not let one process create a store while another deletes it', async () => {
  const { a, b } = await twoProcesses();
  for (const store of Array.from({ length: 20 }, (_, i) => `s${i}`)) {
    await a.teams.create(store);
    const deleted = a.teams.delete(store);
    let outcome: unknown = false;
    while (outcome === false) outcome = await b.teams.create(store).catch(({ reason = false }) => reason);
    expect([outcome, await deleted, await b.teams.has(store)]).toEqual(['StoreDeleted', true, false]);
  }
});

it('takes ownership from a process that was presumed dead, without losing its writes', async () => {
  const { a, b, name } = await twoProcesses();
  using old = await a.teams.hold('s', { create: true });
  await until(async () => {
    await sql(server.url, `delete from memoir_processes where fleet = $1 and address like '%a'`, [name]);
    expect(await placeOf(b.teams, 's')).toBe('here');
  });
  await Promise.all([a.add('s', '1'), b.add('s', '2')]);
  await until(() => expect(old.signal.aborted).toBe(true));
  expect([await a.ids('s'), await placeOf(a.teams, 's')]).toEqual([['1', '2'], 'b']);
});

it('acknowledges no write to an open store that a restore of the database has removed', async () => {
  const { a, name } = await twoProcesses();
  await a.add('s', 'lost');
  const tables = ['memoir_stores', 'memoir_blocks', 'memoir_values'];
  await sql(server.url, tables.map((table) => `delete from ${table} where starts_with(log, '${name}')`).join(';'));
  await until(() => a.add('s', 'kept'));
  expect([await a.teams.has('s'), await a.ids('s')]).toEqual([true, ['kept']]);
  const logs = 'select distinct log from memoir_blocks where starts_with(log, $1)';
  expect(await sql(server.url, logs, [name])).toHaveLength(1);
});

it('goes on after a crash of the database', async () => {
  const { a, b } = await twoProcesses({ idleMs: 0 });
  await a.remind('closed', 't', 4000);
  await b.remind('open', 't', 4000);
  await server.restart();
  await until(() => expect(new Set([...a.delivered, ...b.delivered])).toEqual(new Set(['closed t', 'open t'])));
});
