import pg from 'pg';
import { expect, it, onTestFinished } from 'vitest';

import { PostgresServer } from '../support/databases/postgres-server.js';
import type { Price, Rows, Write } from './application.js';
import { startConnect, type Settings } from './connect.js';
import { buildRecipe, deployRecipe, PAGE, PATIENCE } from './deployment.js';

const TABLES = ['prices', 'totals'] as const;
const built = buildRecipe(TABLES);

const SINKS = {
  plain: {},
  unwrapped: { transforms: 'unwrap', 'transforms.unwrap.type': 'io.debezium.transforms.ExtractNewRecordState' },
};

/** Starts the sinks with the settings of the page. Returns a function that reads a table of their database. */
async function startSinks(broker: string): Promise<(table: string) => Promise<object[]>> {
  const postgres = await PostgresServer.start(['fsync=off']);
  onTestFinished(() => postgres.stop());
  const { host, username, password } = new URL(postgres.url);
  const connectors = Object.entries(SINKS).map(([name, transform]) => ({
    ...(JSON.parse(/```json\n([^`]*)/.exec(PAGE)![1]!) as Settings),
    ...transform,
    name,
    topics: TABLES.join(),
    'collection.name.format': `${name}_\${topic}`,
    'connection.url': `jdbc:postgresql://${host}/postgres`,
    'connection.username': username,
    'connection.password': password,
    'connection.pool.min_size': '1',
    'connection.pool.acquire_increment': '1',
  }));
  await startConnect(broker, connectors);

  const client = new pg.Client({ connectionString: postgres.url });
  client.setTypeParser(pg.types.builtins.INT8, (text) =>
    Number.isSafeInteger(Number(text)) ? Number(text) : BigInt(text),
  );
  client.setTypeParser(pg.types.builtins.BYTEA, (text) => new Uint8Array(Buffer.from(text.slice(2), 'hex')));
  await client.connect();
  onTestFinished(() => client.end());
  return async (table) => (await client.query<object>(`select * from ${table}`)).rows.map(withoutNulls);
}

const withoutNulls = (row: object) => Object.fromEntries(Object.entries(row).filter(([, value]) => value !== null));

const price = (i: number): Price => ({
  id: `p${i}`,
  amount: -i,
  shop: 2n ** 60n + BigInt(i),
  since: new Date(1_700_000_000_001 + i),
  note: `thé "${i}" 😀`,
  weight: i + 0.1,
  active: i < 8,
  image: Uint8Array.of(0, 255, 254, i),
  details: { tags: ['a', `${i}`] },
});

it('keeps PostgreSQL equal to the store through the JDBC sink, with and without ExtractNewRecordState', async () => {
  const { broker, start, write } = await deployRecipe(built);
  const read = await startSinks(broker.address);
  async function expectCopies(step: string, what: Write = {}): Promise<Rows> {
    const rows = await write(what);
    for (const sink of Object.keys(SINKS))
      for (const table of TABLES) {
        const options = { ...PATIENCE, message: `${sink}_${table} after ${step}` };
        await expect.poll(async () => new Set(await read(`${sink}_${table}`)), options).toEqual(new Set(rows[table]));
      }
    return rows;
  }

  const first = await start(1);
  await expectCopies('inserts', { put: Array.from({ length: 10 }, (_, i) => price(i)) });
  const before = await expectCopies('an update and a deletion', { put: [{ id: 'p0', amount: 5 }], remove: 'p1' });
  expect(await first.terminate()).toBe(0);

  const second = await start(2);
  const after = await expectCopies('a new field and a rebuild');
  expect(after.prices[0]).toMatchObject({ amount: 500, unit: 'cent' });
  expect(after.totals).toHaveLength(before.totals.length - 2);

  await expectCopies('the erasure of a row', { erase: 'p2' });
  await expectCopies('the erasure of a field', { eraseNote: 'p3' });

  // The broker gets no deletion, so the next process has only the key in the topic.
  const reconnect = broker.proxy.goDownAfter('"p10"');
  await write({ put: [price(10)] });
  await expect.poll(() => read('plain_prices'), PATIENCE).toContainEqual(expect.objectContaining({ id: 'p10' }));
  await write({ remove: 'p4', erase: 'p5' });
  await second.kill();
  reconnect();
  expect(await read('plain_prices')).toContainEqual(expect.objectContaining({ id: 'p5' }));
  await start(2);
  expect((await expectCopies('a kill')).prices).toHaveLength(7);
  await expectCopies('the return of a deleted row', { put: [price(4)] });
});
