import pg from 'pg';
import { onTestFinished } from 'vitest';

import { PostgresServer } from '../../support/databases/postgres-server.js';
import { startConnect, type Settings } from './connect.js';
import { PAGE } from './deployment.js';

const TRANSFORMS = {
  plain: {},
  unwrapped: { transforms: 'unwrap', 'transforms.unwrap.type': 'io.debezium.transforms.ExtractNewRecordState' },
};
export const SINKS = Object.keys(TRANSFORMS);

/** Starts the sinks with the settings of the page, each in a schema of its own. Returns a function to read a table. */
export async function startSinks(broker: string, topics: readonly string[]) {
  const postgres = await PostgresServer.start(['fsync=off']);
  onTestFinished(() => postgres.stop());
  const { host, username, password } = new URL(postgres.url);
  const connectors = Object.entries(TRANSFORMS).map(([name, transform]) => ({
    ...(JSON.parse(/```json\n([^`]*)/.exec(PAGE)![1]!) as Settings),
    ...transform,
    name,
    topics: topics.join(),
    'collection.name.format': `${name}.\${topic}`,
    'connection.url': `jdbc:postgresql://${host}/postgres`,
    'connection.username': username,
    'connection.password': password,
    'connection.pool.min_size': '1',
    'connection.pool.acquire_increment': '1',
  }));

  const client = new pg.Client({ connectionString: postgres.url });
  client.setTypeParser(pg.types.builtins.INT8, (text) =>
    Number.isSafeInteger(Number(text)) ? Number(text) : BigInt(text),
  );
  client.setTypeParser(pg.types.builtins.BYTEA, (text) => new Uint8Array(Buffer.from(text.slice(2), 'hex')));
  await client.connect();
  onTestFinished(() => client.end());
  for (const sink of SINKS) await client.query(`create schema ${sink}`);
  await startConnect(broker, connectors);
  return async (sink: string, table: string, columns = '*') =>
    (await client.query<object>(`select ${columns} from ${sink}."${table}"`)).rows.map(withoutNulls);
}

const withoutNulls = (row: object) => Object.fromEntries(Object.entries(row).filter(([, value]) => value !== null));
