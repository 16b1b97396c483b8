import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import * as t from 'io-ts';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import {
  bytes,
  createStore,
  date,
  openReplica,
  openStore,
  readSnapshot,
  table,
} from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { postgresLog } from '../../../../src/entries/log-postgres.js';
import { mirror } from '../../../../src/entries/mirror.js';
import { openSqliteFile } from '../../../support/mirror/sqlite-file.js';
import { PgBouncer, PostgresServer } from '../../../support/databases/postgres-server.js';
import { ALL, bank } from '../../../support/mirror/bank.js';
import { expectEqual, pay, storeWith } from '../../../support/mirror/bank-stores.js';
import { mirrorSite } from '../../../support/mirror/mirror-site.js';
import { TestProcesses } from '../../../support/processes/test-processes.js';
import { TestRandom } from '../../../support/random/test-random.js';

const ROUNDS = Number(process.env['MEMOIR_ROUNDS'] ?? 6);

let server: PostgresServer;
let processes: TestProcesses;
beforeAll(async () => {
  server = await PostgresServer.start();
  processes = await TestProcesses.open('test/support/processes/mirror-process.ts');
});
afterAll(() => Promise.all([server.stop(), processes.remove()]));

describe.each(['PostgreSQL', 'SQLite'])('a mirror in %s', (kind) => {
  const isPostgres = kind === 'PostgreSQL';
  const newSite = () => mirrorSite(isPostgres ? { url: server.url } : { dir: processes.dir });

  it('syncs automatically until the store closes, even if rows swap values of a unique SQL index', async () => {
    const site = newSite();
    const store = storeWith('ada', 'bob', 'cy');
    const copy = site.start(store, ALL);
    await copy.sync();
    await site.sql('create unique index by_email on users (email)');
    store.transact((tx) => {
      tx.users.update('ada', { email: 'bob@example.org' });
      tx.users.update('bob', { email: 'ada@example.org' });
      tx.users.delete('cy');
    });
    store.transact(pay('dan'), { meta: { actor: 'eve' } });
    await expect.poll(() => copy.position?.offset).toBe(5);
    await expectEqual(site, store);
    const last = `select _index, _stream, _position, _meta ->> 'actor' from "Paid" where _offset = 5`;
    expect(await site.sql(last)).toEqual(['0|till|4|eve']);
    store.close();
    await expect(copy.sync()).rejects.toMatchObject({ code: 'StoreClosed' });
    expect(site.errors).toEqual([]);
  });

  it('writes only the differences after a missed erasure', async () => {
    const site = newSite();
    const store = storeWith('ada', 'bob', 'ada');
    await site.once(store, ALL);
    await site.sql('alter table users add column note text');
    await site.sql("update users set note = 'untouched'");
    store.compact(2);
    await store.erase({ table: 'users', key: 'ada' });
    await site.once(store, ALL);
    expect(await site.sql('select id, note from users')).toEqual(['bob|untouched']);
    expect(await site.sql('select _offset, "by" from "Paid"')).toEqual(['2|bob@example.org', '3|erased']);
  });

  it('catches up even if the batches after its position were compacted', async () => {
    const site = newSite();
    const store = storeWith('ada');
    await site.once(store, ALL);
    for (const id of ['bob', 'cy']) store.transact(pay(id));
    store.compact(3);
    await site.once(store, ALL);
    expect(await site.sql('select id from users')).toEqual(['ada', 'bob', 'cy']);
    expect(await site.sql('select _offset from "Paid"')).toEqual(['3']);
    expect(site.errors).toEqual([]);
  });

  it('follows a restore, and fails with Conflict once a store with another log takes over', async () => {
    const site = newSite();
    const store = storeWith('ada', 'bob');
    const copy = site.start(store, ALL);
    await copy.sync();
    await store.restore(await storeWith('cy').snapshot().toBytes());
    await copy.sync();
    await expectEqual(site, store);
    const other = storeWith('dan');
    await site.once(other, ALL);
    await expect(copy.sync()).rejects.toMatchObject({ code: 'MirrorFailed' });
    await expectEqual(site, other);
  });

  it('notices a log that went back and grew again, but waits for a replica that lags', async () => {
    const site = newSite();
    await site.once(createStore({ ...bank, lineage: 'same' }), ALL);
    for (const [time, ids] of [['ada', 'bob'], ['cy'], ['dan', 'eve']].entries()) {
      const store = createStore({ ...bank, lineage: 'same', clock: () => time + 1 });
      for (const id of ids) store.transact(pay(id));
      await site.once(store, ALL);
      await site.once(openReplica({ ...bank, lineage: 'same' }).store, ALL);
      await expectEqual(site, store);
    }
  });

  it('is rewound when its replica restores an older snapshot of the same lineage', async () => {
    const site = newSite();
    using replica = openReplica(bank);
    const copy = site.start(replica.store, ALL);
    const source = storeWith('ada');
    const older = source.snapshot();
    source.transact(pay('bob'));
    for (const snapshot of [source.snapshot(), older]) {
      await replica.restore(await snapshot.toBytes());
      expect(replica.store.lineage).toBe(source.lineage);
      await copy.sync();
      await expectEqual(site, replica.store);
    }
  });

  it('follows renamed, added, removed and retyped fields under a view', async () => {
    const site = newSite();
    const old = table(
      z.object({ id: z.string(), name: z.string(), zip: z.int(), a: z.int(), b: z.int(), n: z.int() }),
      {
        primaryKey: 'id',
      },
    );
    const before = createStore({ tables: { jobs: old } });
    before.transact((tx) => tx.jobs.insert({ id: 'j', name: 'mail', zip: 7, a: 1, b: 2, n: 3 }));
    await site.once(before, { tables: ['jobs'] });
    await site.sql('create view report as select name, zip, a from jobs');
    const tasks = table(
      z.object({ id: z.string(), title: z.string(), zip: z.string(), n: z.number(), level: z.int() }),
      {
        primaryKey: 'id',
        aliases: ['jobs'],
        fields: { title: { aliases: ['name'] } },
      },
    );
    const after = createStore({ tables: { tasks } });
    after.transact((tx) => tx.tasks.insert({ id: 'j', title: 'post', zip: '007', n: 3.5, level: 1 }));
    await site.once(after, { tables: ['tasks'] });
    expect(await site.sql('select id, title, zip, n, level from tasks')).toEqual(['j|post|007|3.5|1']);
    expect(await site.sql('select * from report')).toEqual(['post|null|null']);
    await expect(site.sql('select b from tasks')).rejects.toThrow(/column/);
    expect(site.errors.map(({ code }) => code)).toEqual(['SchemaIncompatible', 'SchemaIncompatible']);
  });

  it('fills in the default of a new field, without a new batch', async () => {
    const site = newSite();
    const before = storeWith('ada');
    await site.once(before, ALL);
    const users = table(z.object({ id: z.string(), level: z.int() }), {
      primaryKey: 'id',
      fields: { level: { default: 4 } },
    });
    const snapshot = await readSnapshot(await before.snapshot().toBytes());
    const retired = ['users.email', 'users.cents'];
    await site.once(createStore({ ...bank, tables: { users }, retired, snapshot, lineage: before.lineage }), ALL);
    expect(await site.sql('select * from users')).toEqual(['ada|["ada"]|4']);
    expect(await site.sql('select _offset from "Paid"')).toEqual([]);
  });

  it('waits while another release runs the mirror, and takes over when that release stops', async () => {
    const site = newSite();
    const store = storeWith('ada');
    const old = site.start(store, { ...ALL, timeoutMs: isPostgres ? 2000 : 10 });
    await old.sync();
    await site.once(store, { tables: ['users'] });
    await old.sync();
    expect(await site.sql('select _offset from "Paid"')).toEqual([]);
    expect(site.errors).toMatchObject([{ code: 'MirrorFailed' }]);
    store.transact(pay('bob'));
    await old.sync();
    await expectEqual(site, store);
  });

  it('leaves tables alone that it has not made, and makes a dropped one again', async () => {
    const site = newSite();
    const store = storeWith('ada');
    const copy = site.start(store, ALL);
    await copy.sync();
    await expect(site.once(store, { ...ALL, name: 'other' })).rejects.toMatchObject({ code: 'SchemaIncompatible' });
    await site.sql('alter table users rename to former');
    await site.sql('create table users as select * from former');
    store.transact(pay('bob'));
    await expect(copy.sync()).rejects.toMatchObject({ code: 'SchemaIncompatible', table: 'users' });
    expect(await site.sql('select id from users')).toEqual(['ada']);
    await site.sql('drop table users');
    await copy.sync();
    await expectEqual(site, store);
  });

  it('takes any name', async () => {
    const site = newSite();
    const long = 'é'.repeat(40);
    const names = [
      'A',
      'a',
      'a_pkey',
      `${long}1`,
      `${long}2`,
      'n\0l',
      `"; drop --$1?'`,
      'xmin',
      '_key',
      'sqlite_x',
      'memoir_mirrors',
    ];
    const odd = table(t.strict(Object.fromEntries(names.map((name) => [name, t.string]))), { primaryKey: 'a' });
    const store = createStore({
      tables: Object.fromEntries(names.map((name) => [name, odd])),
      events: { a: t.strict({}) },
    });
    const row = Object.fromEntries(names.map((name, i) => [name, `v${i}`]));
    store.transact((tx) => names.map((name) => tx[name]!.insert(row)));
    await site.once(store, { tables: names, events: ['a'], name: `'"`, prefix: '' });
    const [state] = await site.sql('select state from memoir_mirrors');
    const { tables } = JSON.parse(state!) as { tables: { name: string }[] };
    expect(tables).toHaveLength(names.length + 1);
    for (const { name } of tables.slice(0, -1))
      expect(await site.sql(`select * from ${pg.escapeIdentifier(name)}`)).toEqual([
        `${Object.values(row).join('|')}|["v1"]`,
      ]);
    expect(await site.sql('select a from a')).toEqual(['v1']);
  });

  const noise = new TestRandom(1);
  const longKey = Array.from({ length: 3000 }, () => noise.below(1e9).toString(36)).join('');
  it.each<[string, t.Mixed, unknown[], string[], string[]?]>([
    ['texts', t.string, ["'); --\\", 'a\0b', ''], ["'); --\\", 'a\uFFFDb', '']],
    ['booleans', t.union([t.boolean, t.null]), [true, false, null], ['t', 'f', 'null'], ['1', '0', 'null']],
    [
      'numbers',
      t.number,
      [1e308, 5e-324, -Infinity, NaN],
      ['1e+308', '5e-324', '-Infinity', 'NaN'],
      ['1e+308', '5e-324', '-Infinity', 'null'],
    ],
    [
      'integers',
      t.Int,
      [Number.MIN_SAFE_INTEGER, 1e300],
      ['-9007199254740991', 'null'],
      ['-9007199254740991', '1e+300'],
    ],
    ['bigints', t.bigint, [2n ** 63n - 1n, -(2n ** 64n)], ['9223372036854775807', '-18446744073709551616']],
    ['bytes', bytes, [Uint8Array.of(65, 66), new Uint8Array()], ['\\x4142', '\\x'], ['AB', '']],
    [
      'dates',
      date,
      [new Date(8.64e15), new Date(-8.64e15), new Date('0000-02-29T00:00:00.001Z')],
      ['275760-09-13 00:00:00+00', '-infinity', '0001-02-29 00:00:00.001+00 BC'],
      ['~ +275760-09-13T00:00:00.000Z', '-728179 -271821-04-20T00:00:00.000Z', '0000-02-29T00:00:00.001Z'],
    ],
    [
      'nested values',
      t.array(t.unknown),
      [['\0'], [NaN], [5n], [new Date(0)]],
      ['["\uFFFD"]', '["NaN"]', '["5"]', '["1970-01-01T00:00:00.000Z"]'],
    ],
  ])(
    'stores edge-case %s, under long primary keys that differ only in NUL versus U+FFFD',
    async (_, codec, values, inPostgres, inSqlite = inPostgres) => {
      const site = newSite();
      const store = createStore({ tables: { odd: table(t.strict({ id: t.string, v: codec }), { primaryKey: 'id' }) } });
      await site.once(store, { tables: ['odd'] });
      store.transact((tx) =>
        values.map((v, i) => tx.odd.insert({ id: longKey + '\0'.repeat(i).padEnd(4, '\uFFFD'), v })),
      );
      // First from a batch, then by a comparison.
      for (const prefix of ['', 'x']) {
        await site.once(store, { tables: ['odd'], prefix });
        expect(await site.sql(`select v from ${prefix}odd`)).toEqual((isPostgres ? inPostgres : inSqlite).toSorted());
      }
    },
  );

  it('is run by two stores of a shared log at once, through an erasure', async () => {
    const site = newSite();
    const open = () =>
      openStore({
        ...bank,
        environment: 'test',
        log: postgresLog({ connectionString: server.url, name: kind.toLowerCase(), writers: 'many' }),
      });
    await using one = await open();
    await using two = await open();
    const copies = [one, two].map((store) => site.start(store, ALL));
    for (let i = 0; i < 20; i++) {
      await (i % 3 === 0 ? one : two).transact(pay(`user-${i % 7}`, i));
      if (i === 12) await one.erase({ table: 'users', key: 'user-6' });
      await Promise.all(copies.map((copy) => copy.sync()));
    }
    await one.sync();
    await expectEqual(site, one);
    expect(site.errors).toEqual([]);
  });

  it(`shows the state at its position after each of ${ROUNDS} kills`, { timeout: ROUNDS * 20_000 }, async () => {
    const site = newSite();
    const random = new TestRandom(7);
    for (let round = 1; round <= ROUNDS; round++) {
      const child = processes.start(kind, round, ...site.args);
      await child.until(() => child.lines.length > 2);
      await sleep(random.below(150));
      await child.kill();
      if (isPostgres) await server.until("not exists (select from pg_locks where locktype = 'advisory')");
      const log = fileLog({ dir: join(processes.dir, kind) });
      await using store = await openStore({ ...bank, environment: 'test', log });
      const position = Number(await site.sql('select position from memoir_mirrors'));
      expect(position).toBeGreaterThanOrEqual(child.have);
      // A later erasure has changed the past of the store.
      if (store.lastErasure <= position) await expectEqual(site, store, position);
      await site.once(store, ALL);
      await expectEqual(site, store);
    }
  });
});

describe('a mirror', () => {
  it('works through PgBouncer, with a pool of one connection and binary results', async () => {
    const bouncer = await PgBouncer.start(server);
    onTestFinished(() => bouncer.stop());
    const postgres = new pg.Pool({ connectionString: bouncer.url, max: 1, binary: true } as pg.PoolConfig);
    onTestFinished(() => postgres.end());
    const site = mirrorSite({ url: server.url });
    const store = storeWith('ada');
    await site.once(store, { ...ALL, postgres });
    store.transact(pay('bob'));
    await site.once(store, { ...ALL, postgres });
    await expectEqual(site, store);
  });

  it('pins no history while PostgreSQL hangs or is down, and then catches up automatically', async () => {
    const site = mirrorSite({ url: server.url });
    const store = storeWith('ada');
    const copy = site.start(store, { ...ALL, timeoutMs: 500 });
    await expect.poll(() => copy.position?.offset).toBe(1);
    server.signal('SIGSTOP');
    store.transact(pay('bob'));
    await expect(copy.sync()).rejects.toThrow(/within 500 ms/);
    await server.kill();
    await expect(copy.sync()).rejects.toMatchObject({ code: 'MirrorFailed', reason: 'MirrorFailed' });
    expect(store.holders()).toEqual([]);
    await server.restart();
    await expect.poll(() => copy.failure).toBeUndefined();
    await expectEqual(site, store);
  });

  it.each([
    [{ tables: ['user'] }, /"user" is not among the tables/],
    [{ tables: [], events: [] }, /give the names/],
    [{ sqlite: undefined }, /either/],
    [{ sqlite: undefined, postgres: 'postgres://' }, /must be a Pool/],
    [{ schema: 'a' }, /no schemas/],
    [{ name: '\0' }, /name must be/],
    [{ expireEvents: 1 }, /expireEvents must be/],
    [{ expireEvents: undefined }, /limits its history.*named consumer/],
    [{ timeoutMs: 0 }, /timeoutMs/],
    [{ table: [] }, /no option/],
  ])('refuses %o', (options, message) => {
    expect(() =>
      mirror(createStore({ ...bank, keep: { batches: 10 } }), {
        sqlite: openSqliteFile(),
        ...ALL,
        expireEvents: true,
        ...(options as object),
      }),
    ).toThrow(message);
  });
});
