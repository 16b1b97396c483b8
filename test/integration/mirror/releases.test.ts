import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as z from 'zod';

import { createStore, event, openStore, table, type EventSchemas } from '../../../src/entries/index.js';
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

  describe('with events that it cannot write again', () => {
    const older = { A: z.object({ a: text }) };
    const newer = { A: z.object({ a: text, b: text }), B: z.object({ b: text }) };
    const VALUES = 'select b from "A" union all select b from "B"';

    /** The log has lost the events with '1.50', and still has those with 'new'. */
    async function deployed() {
      const site = newSite();
      const path = join(dir, crypto.randomUUID());
      const open = <E extends EventSchemas>(events: E, drop: string[] = []) =>
        openStore({ tables: { users }, events, drop, keep: { batches: 2 }, log: fileLog({ dir: path }) });
      async function deploy(events: EventSchemas, drop: string[] = []): Promise<void> {
        await using next = await open(events, drop);
        await site.once(next, { events: Object.keys(events) });
      }
      await deploy(older);
      await using store = await open(newer);
      for (const b of ['1.50', '', '', '', 'new']) {
        await store.transact((tx) => {
          tx.users.put({ id: 'ada', email: String(store.head) });
          if (b === '') return;
          tx.emit('A', { a: 'a', b });
          tx.emit('B', { b });
        });
        await site.once(store, { events: ['A', 'B'] });
      }
      return { site, open, deploy };
    }

    it('keeps fields and event types through a rollback', async () => {
      const { site, deploy } = await deployed();
      for (const events of [older, newer]) {
        await deploy(events);
        expect(await site.sql(VALUES)).toEqual(['1.50', '1.50', 'new', 'new']);
      }
      expect(site.errors).toEqual([]);
    });

    it.each(['an erasure', 'a restore', 'a drop'])('lets %s reach what it has kept', async (cause) => {
      const { site, open, deploy } = await deployed();
      await site.sql('create view report as select b from "A"');
      await deploy(older);
      expect(await site.sql(VALUES)).toHaveLength(4);
      await using store = await open(older, cause === 'a drop' ? ['A.b', 'B'] : []);
      if (cause === 'an erasure') await store.erase({ table: 'users', key: 'ada' });
      if (cause === 'a restore') await store.restore(await store.snapshot().toBytes());
      await site.once(store, { events: ['A'] });
      expect(await site.sql(`select b from (${VALUES}) v where b is not null`)).toEqual([]);
    });

    it('lets the drop of a field reach an event type that it no longer mirrors', async () => {
      const { site, open, deploy } = await deployed();
      await deploy({ B: newer.B });
      await using store = await open({ ...newer, ...older }, ['A.b']);
      await site.once(store, { events: ['B'] });
      expect(await site.sql('select a from "A"')).toEqual(['a', 'a']);
      await expect(site.sql('select b from "A"')).rejects.toThrow(/column/);
    });

    it('gives a field the name of a dropped one', async () => {
      const { site, deploy } = await deployed();
      await deploy({ A: event(older.A, { fields: { a: { aliases: ['b'] } } }) }, ['A.a']);
      expect(await site.sql('select a from "A"')).toEqual(['1.50', 'new']);
    });

    it('gives an event type the name of a dropped one', async () => {
      const { site, deploy } = await deployed();
      await deploy({ B: newer.B }, ['A']);
      await deploy({ A: event(newer.B, { aliases: ['B'] }) });
      expect(await site.sql('select b from "A"')).toEqual(['1.50', 'new']);
    });

    it('sets values aside that do not fit a new type', async () => {
      const { site, deploy } = await deployed();
      await deploy({ B: event(z.object({ b: z.number() }), { migrate: { 2: () => ({ b: 7 }) } }) });
      const aside = /_b_\w+/.exec(site.errors[0]!.message)![0];
      expect(await site.sql(`select b, ${aside} from "B"`)).toEqual(['7|null', 'null|1.50']);
    });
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
