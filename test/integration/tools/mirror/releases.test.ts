import { join } from 'node:path';

import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { createStore, event, openStore, table, type EventSchemas } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { postgresLog } from '../../../../src/entries/log-postgres.js';
import { createDatabase } from '../../../support/databases/shared-postgres.js';
import { suiteFolder } from '../../../support/folders/temporary-folders.js';
import { mirrorSite } from '../../../support/mirror/mirror-site.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const databaseUrl = await createDatabase();
const dir = suiteFolder();

describe.each(['PostgreSQL', 'SQLite'])('a mirror in %s, across releases', (kind) => {
  const isPostgres = kind === 'PostgreSQL';
  const newSite = () => mirrorSite(isPostgres ? { url: databaseUrl } : { dir });
  const text = z.string().optional();
  const data = z.object({ email: text });
  const id = z.object({ id: z.string() });
  const users = table(id.extend(data.shape), { primaryKey: 'id' });
  const first = { tables: { users }, events: { Joined: data, Left: data } };
  const chosen = { tables: ['users'], events: ['Joined', 'Left'] } as const;
  const renamed = { fields: { mail: { aliases: ['email'] } } };
  const people = table(id.extend({ mail: text }), { primaryKey: 'id', aliases: ['users'], ...renamed });
  const EMAILS = 'select email from report union all select email from "Joined" union all select email from "Left"';

  /** A row under a view, and two events. */
  async function mirrored(isShared = false) {
    const site = newSite();
    const name = `log${crypto.randomUUID().slice(0, 8)}`;
    const options = () => ({
      environment: 'test',
      log: isShared ? postgresLog({ connectionString: databaseUrl, name }) : fileLog({ dir: join(dir, name) }),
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

  it.each([
    ['running', 'a folder'],
    ['stopped', 'a folder'],
    ['stopped', 'a shared log'],
  ])('deletes its events when the store restores its own snapshot (mirror %s, log in %s)', async (state, log) => {
    const { site, options } = await mirrored(log === 'a shared log');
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

  it("finds its tables without its `memoir_mirrors` row, and ignores a user's copy of a table", async () => {
    const { site, options } = await mirrored();
    await site.sql(`create table saved (${isPostgres ? 'like users including all' : 'id, email, _key'})`);
    await site.sql('insert into saved (id, email, _key) select id, email, _key from users');
    await site.sql('delete from memoir_mirrors');
    await using store = await openStore({ ...first, tables: { people }, ...options() });
    await site.once(store, { tables: ['people'] });
    expect(await site.sql(EMAILS)).toEqual(['row']);
    expect(await site.sql('select email from saved')).toEqual(['row']);
  });

  describe('with new fields and event types', () => {
    const older = { A: z.object({ a: text }) };
    const newer = { A: z.object({ a: text, b: text }), B: z.object({ b: text }) };
    const VALUES = 'select b from "A" union all select b from "B"';

    async function deployed() {
      const site = newSite();
      const path = join(dir, crypto.randomUUID());
      const open = <E extends EventSchemas>(events: E, drop: string[] = []) =>
        openStore({ tables: { users }, events, drop, environment: 'test', log: fileLog({ dir: path }) });
      async function deploy(events: EventSchemas, drop: string[] = []): Promise<void> {
        await using next = await open(events, drop);
        await site.once(next, { events: Object.keys(events) });
      }
      await deploy(older);
      await using store = await open(newer);
      for (const b of ['1.50', 'new']) {
        await store.transact((tx) => {
          tx.emit('A', { a: 'a', b });
          tx.emit('B', { b });
        });
        await site.once(store, { events: ['A', 'B'] });
      }
      return { site, deploy };
    }

    it('removes them at a rollback, and copies them again afterwards', async () => {
      const { site, deploy } = await deployed();
      await deploy(older);
      expect(await site.sql('select b from "B"')).toEqual([]);
      await expect(site.sql('select b from "A"')).rejects.toThrow(/column/);
      await deploy(newer);
      expect(await site.sql(VALUES)).toEqual(['1.50', '1.50', 'new', 'new']);
      expect(site.errors).toEqual([]);
    });

    it('copies those that were written while an older release had the mirror, also nested ones', async () => {
      const site = newSite();
      const log = () => postgresLog({ connectionString: databaseUrl, name: kind.toLowerCase(), writers: 'many' });
      await using old = await openStore({
        tables: { users },
        events: { ...older, C: z.object({ c: older.A }) },
        environment: 'test',
        log: log(),
      });
      await using next = await openStore({
        tables: { users },
        events: { ...newer, C: z.object({ c: newer.A }) },
        environment: 'test',
        log: log(),
      });
      for (const b of ['1', '2']) {
        await next.transact((tx) => [tx.emit('A', { b }), tx.emit('B', { b }), tx.emit('C', { c: { b } })]);
        await old.sync();
        await site.once(old, { events: ['A', 'C'] });
        await site.once(next, { events: ['A', 'B', 'C'] });
      }
      expect(await site.sql(`${VALUES} union all select c ->> 'b' from "C"`)).toEqual(['1', '1', '1', '2', '2', '2']);
    });

    it('gives a field the name of a dropped one', async () => {
      const { site, deploy } = await deployed();
      await deploy({ A: event(older.A, { fields: { a: { aliases: ['b'] } } }) }, ['A.a']);
      expect(await site.sql('select a from "A"')).toEqual(['1.50', 'new']);
    });

    it('renames the table of an event type that takes the name of a dropped type', async () => {
      const { site, deploy } = await deployed();
      await deploy({ B: newer.B }, ['A']);
      await deploy({ A: event(newer.B, { aliases: ['B'] }) });
      expect(await site.sql('select b from "A"')).toEqual(['1.50', 'new']);
    });

    it('migrates all events to a new type', async () => {
      const { site, deploy } = await deployed();
      await deploy({ B: event(z.object({ b: z.number() }), { migrate: { 2: () => ({ b: 7 }) } }) });
      expect(await site.sql('select b from "B"')).toEqual(['7', '7']);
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
