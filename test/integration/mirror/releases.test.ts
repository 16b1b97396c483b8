import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as z from 'zod';

import { createStore, event, openStore, table } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { postgresLog } from '../../../src/entries/log-postgres.js';
import { PostgresServer } from '../../support/databases/postgres-server.js';
import { mirrorSite } from '../../support/mirror/mirror-site.js';

let server: PostgresServer;
let dir: string;
beforeAll(async () => {
  server = await PostgresServer.start();
  dir = await mkdtemp(join(tmpdir(), 'memoir-mirror-'));
}, 60_000);
afterAll(() => Promise.all([server.stop(), rm(dir, { recursive: true })]));

describe.each(['PostgreSQL', 'SQLite'])('a mirror in %s, across releases', (kind) => {
  const isPostgres = kind === 'PostgreSQL';
  const newSite = () => mirrorSite(isPostgres ? { url: server.url } : { dir });
  const text = z.string().optional();
  const data = z.object({ email: text });
  const id = z.object({ id: z.string() });
  const users = table(id.extend(data.shape), { primaryKey: 'id' });
  const first = { tables: { users }, events: { Joined: data, Left: data } };
  const chosen = { tables: ['users'], events: ['Joined', 'Left'] } as const;
  const renamed = { fields: { mail: { aliases: ['email'] } } };
  const people = table(id.extend({ mail: text }), { primaryKey: 'id', aliases: ['users'], ...renamed });
  const EMAILS = 'select email from report union all select email from "Joined" union all select email from "Left"';

  /** A row under a view, and two events that only the mirror has. */
  async function mirrored(isShared = false) {
    const site = newSite();
    const name = `log${crypto.randomUUID().slice(0, 8)}`;
    const options = () => ({
      keep: { batches: 2 },
      log: isShared ? postgresLog({ connectionString: server.url, name }) : fileLog({ dir: join(dir, name) }),
    });
    await using store = await openStore({ ...first, ...options() });
    await store.transact((tx) => chosen.events.map((type) => tx.emit(type, { email: type })));
    for (const email of ['a', 'b', 'c', 'row']) {
      await store.transact((tx) => tx.users.put({ id: 'ada', email }));
      await site.once(store, chosen);
    }
    await site.sql('create view report (email) as select email from users');
    return { site, options };
  }

  it('renames tables and columns back after a rollback', async () => {
    const { site, options } = await mirrored();
    const events = { Joined: event(z.object({ mail: text }), renamed), Gone: event(data, { aliases: ['Left'] }) };
    const next = await openStore({ tables: { people }, events, ...options() });
    await site.once(next, { tables: ['people'], events: ['Joined', 'Gone'] });
    await next.close();
    await using store = await openStore({ ...first, ...options() });
    await site.once(store, chosen);
    expect(await site.sql(EMAILS)).toEqual(['Joined', 'Left', 'row']);
  });

  it('removes what a release has dropped while it was stopped', async () => {
    const { site, options } = await mirrored();
    const next = await openStore({
      tables: { users: table(id, { primaryKey: 'id' }) },
      events: { Joined: z.object({}) },
      drop: ['users.email', 'Joined.email', 'Left'],
      ...options(),
    });
    await next.close();
    await using store = await openStore({ ...first, ...options() });
    await site.once(store, chosen);
    expect(await site.sql(EMAILS)).toEqual(['null', 'null']);
  });

  it.each(['running', 'stopped'])('deletes its events after a restore into itself, while %s', async (state) => {
    const { site, options } = await mirrored(state === 'stopped');
    const restored = await openStore({ ...first, ...options() });
    const copy = state === 'running' ? site.start(restored, chosen) : undefined;
    await copy?.sync();
    await restored.restore(await restored.snapshot().toBytes());
    await copy?.sync();
    await restored.close();
    await using store = await openStore({ ...first, ...options() });
    await site.once(store, chosen);
    expect(await site.sql(EMAILS)).toEqual(['row']);
  });

  it('finds its tables without its state, and leaves a copy alone', async () => {
    const { site, options } = await mirrored();
    await site.sql(`create table saved (${isPostgres ? 'like users including all' : 'id, email, _key'})`);
    await site.sql('insert into saved (id, email, _key) select id, email, _key from users');
    await site.sql('delete from memoir_mirrors');
    await using store = await openStore({ ...first, tables: { people }, ...options() });
    await site.once(store, { tables: ['people'] });
    expect(await site.sql(EMAILS)).toEqual(['row']);
    expect(await site.sql('select email from saved')).toEqual(['row']);
  });

  it('reports an index that does not fit a new type', async () => {
    const site = newSite();
    await site.once(createStore(first), chosen);
    await site.sql('create index by_email on users (lower(email))');
    const tables = { users: table(id.extend({ email: z.int() }), { primaryKey: 'id' }) };
    await site.once(createStore({ ...first, tables }), chosen);
    expect(site.errors).toMatchObject([{ code: 'SchemaIncompatible', table: 'users' }]);
  });
});
