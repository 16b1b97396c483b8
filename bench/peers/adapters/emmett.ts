// Emmett's SQLite store has no function that rebuilds a projection: see "Limitations" on its page of Emmett's manual.
// So this runs a background consumer from the first event. That page describes another version's API, and the calls
// here follow the source of @event-driven-io/emmett-sqlite 0.42.4.

import { createRequire } from 'node:module';
import { resolve } from 'node:path';

import type { ReadModel, Rebuilt, StoredEvent } from '../read-model.js';
import { openSqlite } from './better-sqlite3.js';

interface Connection {
  command(sql: string, values?: readonly unknown[]): Promise<unknown>;
  query(sql: string): Promise<unknown[]>;
}

interface Consumer {
  processor(options: object): unknown;
  start(): Promise<void>;
}

interface EventStore {
  appendToStream(stream: string, events: readonly StoredEvent[]): Promise<unknown>;
  consumer(options: object): Consumer;
}

/** The package is installed only in bench/peers, so the compiler does not find its types. */
interface Emmett {
  sqliteConnection(options: object): Connection;
  sqliteProjection(definition: object): unknown;
  SQLiteConnectionPool(options: object): unknown;
  getSQLiteEventStore(options: object): EventStore;
}

/** Events per stream, which are appended together. */
const STREAM_EVENTS = 500;

/** Opens a store with one connection. By default, it opens another for each call. */
export function openEmmett(fileName: string) {
  const emmett = createRequire(resolve('bench/peers/package.json'))('@event-driven-io/emmett-sqlite') as Emmett;
  const connection = emmett.sqliteConnection({ fileName });
  const pool = emmett.SQLiteConnectionPool({ fileName, connectionOptions: { singleton: true, connection } });
  return { emmett, connection, store: emmett.getSQLiteEventStore({ fileName, pool }) };
}

export async function writeEmmett(path: string, count: number, eventOf: (i: number) => StoredEvent): Promise<void> {
  const { connection, store } = openEmmett(path);
  // A new connection sets this too, but does not wait for it, and SQLite cannot change it within a transaction.
  await connection.query('pragma journal_mode = wal');
  for (let from = 0; from < count; from += STREAM_EVENTS) {
    const events = Array.from({ length: Math.min(STREAM_EVENTS, count - from) }, (_, i) => eventOf(from + i));
    await store.appendToStream(`events-${from}`, events);
  }
  await connection.query('pragma wal_checkpoint(truncate)');
}

/** @param count the number of events in the store */
export async function rebuildWithEmmett<Event extends StoredEvent, Row>(
  path: string,
  count: number,
  model: ReadModel<Event>,
): Promise<Rebuilt<Row>> {
  // Not on Emmett's connection, which starts with a pragma: SQLite refuses to drop a table while a statement runs.
  const database = openSqlite(path);
  database.exec([`drop table if exists ${model.table}`, ...model.schema, 'delete from emt_processors'].join(';'));
  database.close();
  const { emmett, connection, store } = openEmmett(path);
  const projection = emmett.sqliteProjection({
    name: model.table,
    canHandle: model.types,
    async handle(events: readonly Event[], context: { readonly connection: Connection }) {
      for (const event of events) await context.connection.command(model.upsert, model.valuesOf(event));
    },
  });
  // One batch is the fastest setting: the consumer commits and sleeps after each.
  const consumer = store.consumer({ pulling: { batchSize: count } });
  consumer.processor({
    processorId: model.table,
    startFrom: 'BEGINNING',
    stopAfter: ({ metadata }: { metadata: { globalPosition: bigint } }) => metadata.globalPosition === BigInt(count),
    projection,
  });
  const begin = performance.now();
  await consumer.start();
  const ms = performance.now() - begin;
  return { ms, rows: (await connection.query(`select * from ${model.table}`)) as Row[] };
}
