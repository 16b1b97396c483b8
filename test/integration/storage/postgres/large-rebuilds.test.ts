// `npm run test:long -- rebuilds` runs this with 64 MiB, and MEMOIR_MIB sets other sizes.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { openReplica, openStore } from 'memoir';
import { avro } from 'memoir/avro';
import { postgresLog } from 'memoir/log/postgres';
import { mirror } from 'memoir/mirror';
import pg from 'pg';
import { expect, it, onTestFinished } from 'vitest';

import { memoir, root } from '../../../../cli/test/support/memoir.js';
import { sql } from '../../../support/databases/postgres-server.js';
import { createDatabase } from '../../../support/databases/shared-postgres.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import {
  events,
  MIB,
  projections,
  rebuildBytesMax,
  tables,
  textOf,
  USERS,
} from '../../../support/stores/large-rebuild.js';
import { joining, letters } from '../../../support/stores/letters.js';

const LAST = { user: USERS, city: `City ${USERS}.`, text: textOf(USERS) };

it('a rebuild above the limit of transactions reaches every reader and copy, and can be erased from', async () => {
  const url = await createDatabase();
  const errors: unknown[] = [];
  const options = {
    tables,
    events,
    projections,
    onError: (error: unknown) => errors.push(error),
    environment: 'test',
  } as const;
  const logOf = (name: string, more = {}) => postgresLog({ connectionString: url, name, ...more });
  const pool = new pg.Pool({ connectionString: url });
  onTestFinished(() => pool.end());
  const empty = [letters('offers', 1, () => '')] as const;
  await using store = await openStore({ ...options, projections: empty, log: logOf('letters', { rebuildBytesMax }) });
  await store.transact(joining(1, USERS));
  await store.transact((tx) => tx.users.insert({ id: 1, email: 'ada@example.org' }));
  // By default, it would fold the rows itself.
  await using reader = await openStore({
    ...options,
    log: logOf('letters'),
    readOnly: true,
    projectionPast: 'recorded',
  });
  using replica = openReplica({ tables, events, projections });
  const copy = mirror(store, { postgres: pool, schema: 'reports', tables: ['offers'] });
  const texts = new Map<number, string | undefined>();
  store.changes({ name: 'search', initial: true, tables: ['offers'] }).subscribe((message) => {
    if (message.marker === 'reset') texts.clear();
    for (const { key, after } of message.changes) texts.set(key, after?.text);
    message.ack();
  });
  await copy.sync();

  const { offset } = await store.rebuild(projections[0]);
  const [[largest]] = (await pool.query({ text: 'select max(length(block)) from memoir_blocks', rowMode: 'array' }))
    .rows as [[number]];
  expect(largest).toBeGreaterThan(0.98 * MIB * 2 ** 20);
  await reader.waitFor({ lineage: store.lineage, offset });
  for await (const batch of store.follow({ from: 1 })) {
    replica.apply(batch);
    if (batch.offset === offset) break;
  }
  expect([reader.now().offers.get(USERS), replica.store.now().offers.get(USERS)]).toEqual([LAST, LAST]);
  await expect.poll(() => texts.get(USERS), { timeout: 60_000 }).toBe(LAST.text);
  await copy.sync();
  expect(await sql(url, `select 1 from reports.offers where text <> ''`)).toHaveLength(USERS);

  const tooLarge = store.transact(joining(USERS + 1, 9 * 256), { meta: { projection: 'offers' } });
  await expect(tooLarge).rejects.toMatchObject({ code: 'BatchTooLarge', limit: 2 ** 23 - 4096 });

  const backup = join(testFolder(), 'backup');
  expect(await memoir('backup', url, backup, '--log', 'letters')).toMatchObject({ code: 0 });
  expect(await memoir('restore', backup, url, '--log', 'restored')).toMatchObject({ code: 0 });
  // The batch of the erasure has each row as it was and as it becomes.
  const forErasure = { rebuildBytesMax: 2 * MIB * 2 ** 20 };
  await using restored = await openStore({ ...options, log: logOf('restored', forErasure) });
  expect([restored.head, restored.now().offers.get(USERS)]).toEqual([offset, LAST]);

  const withCity = () =>
    sql(url, `select 1 from memoir_blocks where log = 'restored' and position('City 1.' in block) > 0`);
  expect(await withCity()).toHaveLength(2);
  expect(await restored.erase({ table: 'users', key: 1 })).toMatchObject({
    kept: [],
    searched: [],
  });
  expect([await withCity(), restored.now().offers.get(1)?.city, errors]).toEqual([[], 'unknown', []]);
});

it('`memoir plan` measures a rebuild in the codec of the log, against the limit that the module exports', async () => {
  const url = await createDatabase();
  for (const [name, options] of Object.entries({ json: {}, avro: { codec: avro } })) {
    await using store = await openStore({
      tables,
      events,
      log: postgresLog({ connectionString: url, name, ...options }),
    });
    await store.transact(joining(1, 20));
  }
  const plan = (name: string, limit?: number) => {
    const path = join(testFolder(), 'release.mjs');
    const source = JSON.stringify(join(root, 'test/support/stores/letters.ts'));
    // This character takes six bytes in JSON, and one in Avro.
    const lines = [
      `import { letters } from ${source};`,
      `export { events, tables } from ${source};`,
      `export const projections = [letters('offers', 1, () => '\\x01'.repeat(75_000))];`,
      `export const rebuildBytesMax = ${limit};`,
    ];
    writeFileSync(path, lines.join('\n'));
    return memoir('plan', url, '--log', name, '--definitions', path);
  };
  expect(await plan('json')).toMatchObject({ code: 0 });
  expect(await plan('avro', 2 ** 23)).toMatchObject({ code: 0 });
  expect((await plan('json', 2 ** 23)).out).toContain('the changed rows of offers take');
});
