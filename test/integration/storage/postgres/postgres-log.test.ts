/** Stores on servers as operators set them up. */
import { execFile } from 'node:child_process';
import { readFileSync, renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { inspect, promisify } from 'node:util';

import * as t from 'io-ts';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { openStore, table } from '../../../../src/entries/index.js';
import { postgresLog, type PostgresLogOptions } from '../../../../src/entries/log-postgres.js';
import { freePorts } from '../../../support/databases/database-cluster.js';
import { LossyProxy } from '../../../support/databases/lossy-proxy.js';
import { PgBouncer, PostgresServer, sql } from '../../../support/databases/postgres-server.js';
import { root } from '../../../support/repository/repository.js';

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const REWOUND = expect.objectContaining({ code: 'LineageChanged', reason: 'LogRewound' });

let server: PostgresServer;
beforeAll(async () => void (server = await PostgresServer.start()), 120_000);
afterAll(() => server.stop());

async function open(name: string, options: Partial<PostgresLogOptions> = {}, more = {}) {
  const errors: unknown[] = [];
  const log = postgresLog({ connectionString: server.url, name, writers: 'many', ...options });
  const store = await openStore({ tables, log, ...more, onError: (error) => errors.push(error) });
  onTestFinished(() => store.close());
  const add = (id: string) => store.transact((tx) => tx.notes.insert({ id }));
  return { store, errors, add, ids: () => [...store.now().notes.scan()].map(({ id }) => id) };
}

const refusal = (pattern: RegExp) => ({ code: 'LogRefused', message: expect.stringMatching(pattern) });

describe('the tables', () => {
  it('are created once when three stores start at the same time', async () => {
    for (let round = 0; round < 4; round++) {
      const all = await Promise.all([1, 2, 3].map(() => open('log', { schema: `new_${round}` })));
      await Promise.all(all.map(({ add }, i) => add(`note ${i}`)));
      await all[0]!.store.sync();
      expect([all[0]!.ids().length, all.flatMap(({ errors }) => errors)]).toEqual([3, []]);
      await Promise.all(all.map(({ store }) => store.close()));
    }
  });

  it('take any text as the name of a schema and of a log', async () => {
    const [schema, name] = [`Bob's "Bücher"; -- $1 \\`, `it's 100% a_name; -- 日本語 \\`];
    const first = await open(name, { schema });
    await first.add('a');
    await first.store.erase({ table: 'notes', key: 'a' });
    await first.add('b');
    expect((await open(name, { schema })).ids()).toEqual(['b']);
    expect(await sql(server.url, `select distinct log from ${pg.escapeIdentifier(schema)}.memoir_blocks`)).toEqual([
      [name],
    ]);
  });

  it('can be made by an operator, with the SQL and the grants of the docs', async () => {
    await sql(server.url, "create role app login password 'app'");
    const app = { connectionString: server.urlOf('app', 'app'), schema: 'events' };
    await expect(open('log', app)).rejects.toMatchObject(refusal(/permission denied for database.*grant is missing/));
    const page = readFileSync(join(root, 'docs/storage/shared-log.md'), 'utf8');
    await sql(server.url, /```sql\n([^`]+)```/.exec(page)![1]!);
    const { store, add, errors } = await open('log', app);
    await add('a');
    await store.saveSnapshot();
    const preview = await store.erase({ table: 'notes', key: 'a' }, { dryRun: true });
    const { notReached } = await store.erase({ table: 'notes', key: 'a' });
    expect(preview.notReached).toEqual(notReached);
    expect(notReached.join()).toMatch(/dead rows.*"events".memoir_blocks.*WAL.*statement log.*backups/);
    await sql(server.url, 'revoke insert on events.memoir_blocks from app');
    await expect(add('b')).rejects.toMatchObject(refusal(/permission denied for table memoir_blocks.*INSERT/));
    await sql(server.url, 'grant insert on events.memoir_blocks to app');
    expect([(await add('b')).offset, errors]).toEqual([3, []]);
  });
});

describe('an error names', () => {
  it('a wrong password at once, without showing it, also behind PgBouncer', async () => {
    const bouncer = await PgBouncer.start(server);
    onTestFinished(() => bouncer.stop());
    for (const one of [server, bouncer]) {
      const options = { connectionString: one.urlOf('memoir', 'mistaken'), timeoutMs: 600_000 };
      const error = await open('log', options).catch((thrown: unknown) => thrown);
      expect(error).toMatchObject(refusal(/authentication failed/));
      expect(inspect(error)).not.toContain('mistaken');
    }
  });

  it('a database that does not exist, a server that does not listen, and a URL that is not valid', async () => {
    const at = (connectionString: string) => open('log', { connectionString, timeoutMs: 1000 });
    await expect(at(`${server.url}_other`)).rejects.toMatchObject(refusal(/does not exist.*create the database/));
    const [port] = await freePorts(1);
    await expect(at(`postgres://a:b@127.0.0.1:${port}/c`)).rejects.toMatchObject(refusal(/ECONNREFUSED/));
    const error = await at(server.urlOf('memoir', 'un/escaped')).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'OptionInvalid', path: 'connectionString' });
    expect(inspect(error)).not.toContain('escaped');
  });

  it.each(['missing.pem', '.'])('a certificate file that cannot be read, at once: %s', async (file) => {
    const connectionString = `${server.url}?sslmode=verify-full&sslrootcert=${join(server.dir, file)}`;
    await expect(open('log', { connectionString, timeoutMs: 3_600_000 })).rejects.toMatchObject(refusal(/sslrootcert/));
  });

  it('a full disk, after which the store goes on', async () => {
    const { add, ids } = await open('log', { schema: 'no_space' });
    // Large blocks go to a file that is still empty. Every write to /dev/full fails with ENOSPC.
    const toast =
      "select pg_relation_filepath(reltoastrelid) from pg_class where oid = 'no_space.memoir_blocks'::regclass";
    const file = join(server.data, (await sql(server.url, toast))[0]![0] as string);
    const reconnect = "select pg_terminate_backend(pid, 5000) from pg_stat_activity where application_name = 'memoir'";
    renameSync(file, `${file}.aside`);
    symlinkSync('/dev/full', file);
    await sql(server.url, reconnect);
    await add('small');
    const large = Array.from({ length: 300 }, () => crypto.randomUUID()).join();
    await expect(add(large)).rejects.toMatchObject(refusal(/No space left on device.*disk of the server is full/));
    renameSync(`${file}.aside`, file);
    await sql(server.url, reconnect);
    await add(large);
    expect(ids()).toEqual([large, 'small']);
  });
});

describe('a transaction whose connection is lost during the commit', () => {
  it.each([true, false])('is committed once (the server has got it: %s)', async (isForwarded) => {
    const proxy = await LossyProxy.start(server.url);
    const connectionString = server.url.replace(`:${server.port}/`, `:${proxy.port}/`);
    onTestFinished(() => proxy.stop());
    const { add, store } = await open(`lost-${isForwarded}`, { connectionString });
    const lost = proxy.lose('the note', isForwarded);
    expect((await add('the note')).offset).toBe(1);
    await lost;
    await store.close();
    expect((await open(`lost-${isForwarded}`)).store.head).toBe(1);
  });
});

it('survives a session that the server ends as soon as it has begun', async () => {
  const pool = new pg.Pool({ connectionString: server.url });
  onTestFinished(() => pool.end());
  const unheard: unknown[] = [];
  pool.once('connect', (client) => {
    const error = Object.assign(new Error('terminating connection'), { severity: 'FATAL', code: '57P01' });
    // As if both messages were in one packet: before any promise resolves.
    process.nextTick(() => {
      try {
        client.connection.emit('errorMessage', error);
      } catch (thrown) {
        unheard.push(thrown);
      }
    });
  });
  const { store, add, errors } = await open('ended at once', { connectionString: undefined, pool });
  expect([(await add('a')).offset, unheard, errors]).toEqual([1, [], []]);
  await store.close();
});

it('works with a pool in binary mode, which stays in that mode', async () => {
  const pool = new pg.Pool({ connectionString: server.url, max: 1, binary: true } as pg.PoolConfig);
  onTestFinished(() => pool.end());
  const options = { connectionString: undefined, pool };
  await (await open('binary', options)).add('a');
  expect((await open('binary', options)).ids()).toEqual(['a']);
  expect((await pool.query('select $1::int', [1])).fields[0]!.format).toBe('binary');
});

it('reports nothing when closing interrupts the removal of a heartbeat', async () => {
  const options = { schema: 'closing', connectionString: server.url, name: 'log' };
  const former = await postgresLog(options).join();
  await former.claim();
  await former.sendHeartbeat();
  onTestFinished(() => former.close());
  await sql(
    server.url,
    `create function closing.stall() returns trigger language plpgsql as 'begin perform pg_sleep(2); return null; end';
    create constraint trigger stall after delete on closing.memoir_values initially deferred
      for each row execute function closing.stall()`,
  );
  const errors: unknown[] = [];
  const log = await postgresLog(options).join((error) => errors.push(error));
  await log.claim();
  await server.until("exists (select from pg_stat_activity where wait_event = 'PgSleep')");
  await log.close();
  await sql(server.url, "select pg_terminate_backend(pid) from pg_stat_activity where wait_event = 'PgSleep'");
  expect(errors).toEqual([]);
});

it('leaves the pool of the program open, and no connection of its own', async () => {
  const pool = new pg.Pool({ connectionString: server.url, application_name: 'program' });
  const { store, add } = await open('pool', { connectionString: undefined, pool });
  await add('a');
  await server.until(
    "exists (select from pg_stat_activity where application_name = 'program' and query like 'listen %')",
  );
  await store.close();
  expect([(await pool.query('select 1 as one')).rows, pool.listenerCount('error')]).toEqual([[{ one: 1 }], 0]);
  await pool.end();
  await server.until("not exists (select from pg_stat_activity where application_name in ('program', 'memoir'))");
});

it('retains the whole history by default, with checkpoints that every process leaves in place', async () => {
  const { store, errors } = await open('history');
  for (let id = 1; id <= 5; id++) {
    await store.transact((tx) => tx.notes.insert({ id: `note ${id}` }));
    for (let i = 0; i < 46; i++)
      await store.transact((tx) => tx.notes.put({ id: `${i}` }), { meta: { text: 'x'.repeat(60_000) } });
    await store.transact((tx) =>
      [...tx.notes.scan()].forEach((row) => row.id.startsWith('note') || tx.notes.delete(row.id)),
    );
    await store.saveSnapshot();
  }
  const checkpoints = async () =>
    (await sql(server.url, "select name from memoir_values where log = 'history' and name like 'large/snapshots/%'"))
      .length;
  const before = await checkpoints();
  const other = await open('history', {}, { keep: { batches: 5 }, retain: 'all' });
  await other.store.saveSnapshot();
  expect([before > 3, await checkpoints()]).toEqual([true, before]);
  expect([other.store.retainedFrom, other.store.stats().log.batches < other.store.head]).toEqual([1, true]);
  const idsAt = async (offset: number) => {
    using view = await other.store.asOf(offset);
    return [...view.notes.scan()].map(({ id }) => id);
  };
  expect([await idsAt(1), await idsAt(96)]).toEqual([['note 1'], ['note 1', 'note 2']]);
  await store.erase({ table: 'notes', key: 'note 1' });
  await other.store.sync();
  expect([await idsAt(1), await idsAt(96), errors, other.errors]).toEqual([[], ['note 2'], [], []]);
});

it('renews the lineage after a dump was restored', async () => {
  const first = await open('log', { schema: 'dumped' });
  await first.add('kept');
  const { stdout } = await promisify(execFile)('pg_dump', ['--schema=dumped', '--clean', '--inserts', server.url]);
  await first.add('lost');
  await first.store.close();
  await sql(server.url, stdout.replaceAll(/^\\.*$/gm, '')); // without the commands for psql
  const second = await open('log', { schema: 'dumped' });
  expect([second.ids(), second.errors]).toEqual([['kept'], [REWOUND]]);
  expect(second.store.lineage).not.toBe(first.store.lineage);
});

describe('with a standby', () => {
  let standby: PostgresServer;
  beforeAll(async () => void (standby = await server.startStandby()), 120_000);
  afterAll(() => standby.stop());

  const durability = async () => {
    const log = await postgresLog({ connectionString: server.url, name: 'durability' }).join();
    await log.close();
    return log.caps.durability;
  };

  it('is refused there at once', async () => {
    await expect(open('log', { connectionString: standby.url, timeoutMs: 600_000 })).rejects.toMatchObject(
      refusal(/hot standby.*connect to the primary/),
    );
  });

  it('has the durability that the settings give', async () => {
    const found = [await durability()];
    for (const [name, value] of [
      ['synchronous_standby_names', 'standby'],
      ['synchronous_commit', 'local'],
      ['synchronous_commit', 'off'],
      ['fsync', 'off'],
    ] as const) {
      await server.set(name, value);
      found.push(await durability());
    }
    await server.set('fsync', 'on');
    await server.set('synchronous_commit', 'on');
    await server.set('synchronous_standby_names', '');
    expect(found).toEqual(['fsync', 'quorum', 'fsync', 'quorum', 'os']);
  });

  it('does not acknowledge a commit that waits for a synchronous standby, even if its session is ended', async () => {
    const { add, store } = await open('waiting');
    await add('first');
    await server.set('synchronous_standby_names', 'absent');
    let isSettled = false;
    const adding = add('second').finally(() => (isSettled = true));
    const waiting = "from pg_stat_activity where wait_event = 'SyncRep' and query like 'with added%'";
    for (let i = 0; i < 2; i++) {
      await server.until(`exists (select ${waiting})`);
      await sql(server.url, `select pg_terminate_backend(pid, 5000) ${waiting}`);
    }
    expect(isSettled).toBe(false);
    await server.set('synchronous_standby_names', '');
    expect([(await adding).offset, store.head]).toEqual([2, 2]);
  });

  it('notices a failover that has lost acknowledged transactions', async () => {
    const all = [await open('survivor'), await open('nobody'), await open('regrown'), await open('intact')] as const;
    const [survivor, nobody, regrown, intact] = all;
    for (const { add } of all) await add('kept');
    const lineages = all.map(({ store }) => store.lineage);
    await standby.detachFrom(server);
    for (const { add } of [survivor, nobody, regrown]) await add('lost');
    await Promise.all([nobody.store.close(), regrown.store.close()]);
    // A log that follows nothing learns of the failover only when it appends.
    const sleeper = await postgresLog({ connectionString: server.url, name: 'regrown' }).join();
    onTestFinished(() => sleeper.close());
    await standby.takeOverFrom(server);

    for (const { store, ids, errors } of [survivor, intact]) {
      await store.sync();
      expect([ids(), errors.at(-1)]).toEqual([['kept'], REWOUND]);
    }
    const [again, other] = [await open('nobody'), await open('regrown')];
    expect([again.ids(), again.errors]).toEqual([['kept'], [REWOUND]]);
    expect(await sql(server.url, "select max(index)::int from memoir_blocks where log = 'regrown'")).toEqual([
      [sleeper.newest!.index],
    ]);
    await expect(sleeper.appendMarker()).rejects.toMatchObject({ code: 'Conflict' });
    expect(sleeper.isOutdated).toBe(true);
    for (const [i, { store, add }] of [survivor, again, other, intact].entries()) {
      expect((await add('next')).offset).toBe(2);
      const position = { offset: 2, lineage: lineages[i]! };
      await expect(store.waitFor(position)).rejects.toMatchObject({ code: 'LineageChanged' });
    }
  });
});
