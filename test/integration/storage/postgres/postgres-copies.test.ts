import { execFileSync } from 'node:child_process';

import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { openStore } from '../../../../src/entries/index.js';
import { postgresLog, type PostgresLogOptions } from '../../../../src/entries/log-postgres.js';
import { postgresLogs } from '../../../../src/entries/stores-postgres.js';
import { LogMaintenance } from '../../../../src/storage/postgres/maintenance/log-maintenance.js';
import { PostgresServer, sql } from '../../../support/databases/postgres-server.js';
import { events, mailsTo, tables } from '../../../support/effects/mail-effects.js';
import { openTeams } from '../../../support/stores/teams.js';

let server: PostgresServer;
const urlOf = (database: string, on = server): string => new URL(database, on.url).href;
const logIn = (url: string, options: Partial<PostgresLogOptions> = {}) =>
  postgresLog({ connectionString: url, name: 'log', writers: 'many', takeoverMs: 300, ...options });

// The database `live` has a mail that is due.
beforeAll(async () => {
  server = await PostgresServer.start();
  await sql(server.url, 'create database live');
  const down = mailsTo(() => Promise.reject(new Error('down')), { retry: { firstMs: 60_000 } });
  const store = await openStore({ tables, events, effects: [down], environment: 'test', log: logIn(urlOf('live')) });
  await store.transact((tx) => tx.emit('Opened', { id: 'due' }));
  await store.close();
});
afterAll(() => server.stop());

async function open(url: string, options: Partial<PostgresLogOptions> = {}) {
  const sent: string[] = [];
  const errors: string[] = [];
  const effects = [mailsTo((id) => void sent.push(id))];
  const onError = (error: unknown) => void errors.push(String(error));
  const store = await openStore({ tables, events, effects, environment: 'test', onError, log: logIn(url, options) });
  onTestFinished(() => store.close());
  const delivered = () => store.effects.idle().then(() => sent);
  return { store, errors, sent, delivered, isWaiting: store.stats().effects[0]!.state === 'waiting' };
}

async function restoreDump(database: string): Promise<string> {
  await sql(server.url, `create database ${database}`);
  execFileSync('psql', ['--quiet', urlOf(database)], { input: execFileSync('pg_dump', [urlOf('live')]) });
  return urlOf(database);
}

it('pauses effects in a restored dump for all processes, also if one without effects opens it first', async () => {
  const url = await restoreDump('dumped');
  await (await logIn(url).join()).close();
  const both = await Promise.all([open(url), open(url)]);
  for (const { delivered, errors, store, sent } of both) {
    await expect(delivered()).rejects.toMatchObject({ code: 'LineageChanged' });
    await expect.poll(() => errors.join()).toContain('store.effects.resume("mails"');
    await store.close();
    expect(sent).toEqual([]);
  }
  const later = await open(url);
  await later.store.effects.resume('mails', { from: 'earliest' });
  expect(await later.delivered()).toEqual(['due']);
  expect((await open(url)).isWaiting).toBe(false);
});

it('runs effects in a restored dump with `isCopy: false`, which is needed only on the first open', async () => {
  const url = await restoreDump('moved');
  expect(await (await open(url, { isCopy: false })).delivered()).toEqual(['due']);
  expect((await open(url)).isWaiting).toBe(false);
});

it('pauses effects in a database cloned from a template, but not with `isCopy: false` or on rename', async () => {
  for (const name of ['cloned', 'heir']) await sql(server.url, `create database ${name} template live`);
  const address = { connectionString: urlOf('cloned'), schema: 'public', name: 'log' };
  expect(await new LogMaintenance(address).hasNewTimeline()).toBe(true);
  expect((await open(urlOf('cloned'))).isWaiting).toBe(true);
  expect(await new LogMaintenance(address).hasNewTimeline()).toBe(false);

  const moved = await open(urlOf('heir'), { isCopy: false });
  expect(await moved.delivered()).toEqual(['due']);
  await moved.store.close();
  await sql(server.url, 'alter database heir rename to renamed');
  const { isWaiting, errors } = await open(urlOf('renamed'));
  expect([isWaiting, errors]).toEqual([false, []]);
});

it('pauses the effects of many stores in a database from a template', async () => {
  await sql(server.url, 'create database fleet');
  const original = await openTeams(postgresLogs({ connectionString: urlOf('fleet') }));
  await original.emit('a', 'first');
  await original.teams.close();
  await sql(server.url, 'create database fleet_copy template fleet');
  const copy = await openTeams(postgresLogs({ connectionString: urlOf('fleet_copy') }));
  await copy.emit('a', 'second');
  expect(await copy.teams.use('a', (store) => store.stats().effects[0]!.state)).toBe('waiting');
});

it('pauses effects once in each database from a template with `isCopy: true`', async () => {
  for (const [template, name] of Object.entries({ live: 'staging', staging: 'preview' })) {
    await sql(server.url, `create database ${name} template ${template}`);
    const both = await Promise.all([1, 2].map(() => open(urlOf(name), { isCopy: true })));
    const plain = await open(urlOf(name));
    for (const one of [...both, plain]) expect([one.isWaiting, one.store.lineage]).toEqual([true, plain.store.lineage]);
    await plain.store.effects.resume('mails', { from: 'latest' });
    const again = await open(urlOf(name), { isCopy: true });
    expect([again.isWaiting, again.errors]).toEqual([false, []]);
    for (const { store } of [...both, plain, again]) await store.close();
  }
});

it('treats a new log as a copy with `isCopy: true`, and refuses a string for the option', async () => {
  const first = await open(server.url, { isCopy: true });
  const second = await open(server.url, { isCopy: true });
  expect([first.isWaiting, second.errors.join()]).toEqual([true, expect.not.stringContaining('new lineage')]);
  expect(() => logIn(server.url, { isCopy: 'false' as never })).toThrow('isCopy must be true or false');
});

it('continues after a failover, where the effects of a copy keep waiting', async () => {
  await (await open(await restoreDump('waiting'))).store.close();
  const standby = await server.startStandby();
  onTestFinished(() => standby.stop());
  await sql(standby.url, 'select pg_promote()');
  expect(await (await open(urlOf('live', standby))).delivered()).toEqual(['due']);
  expect((await open(urlOf('waiting', standby))).isWaiting).toBe(true);
});
